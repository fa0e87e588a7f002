/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * line.c: messages over ssh.  A message is the byte 1, the lengths of its JSON
 * text and of its payload (u32, little endian), the text, and the payload as a
 * zstd frame.
 *
 * A thread sends the byte 0 between messages, as a heartbeat.  So each side
 * notices a dead line within SILENCE_MS, even while the other side waits for a
 * slow disk.  sshd alone would notice it only after hours.
 */
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <zstd.h>

#include "base/fileio.h"
#include "format/little-endian.h"
#include "format/zeros.h"
#include "line.h"

enum {
  HEARTBEAT_MS = 2000,
  GUARD_MS = 1000,
  SILENCE_MS = 20000,
  LOGIN_MS = 120000, /* the user may have to type a password */
  /* Limit for one message.  The pair keeps old data while it waits. */
  MESSAGE_MS = 15 * 60 * 1000,
  EXIT_MS = 2000, /* time for ssh to exit */
  HEAD = 9,
  TEXT_MAX = 4 * 1024 * 1024,
  PACKED_MAX = ZSTD_COMPRESSBOUND (LINE_PAYLOAD),
  PACKED_LEVEL = 3,
  SLICES_PER_S = 20, /* with a rate limit */
};

struct line {
  const char *host;
  int in, out;
  pid_t ssh;    /* 0: the other side has connected */
  int messages; /* a file with the error output of ssh, or -1 */
  bool is_lost;
  bool has_begun; /* before the first message, a login script may print text */
  uint64_t silent_ms; /* when the other side counts as dead */
  uint64_t until_ms;  /* the limit of the current message */
  uint64_t rate, due_us;
  bool (*must_end) (void *opaque);
  void *opaque;
  uint64_t guard_ms;       /* when "must_end" is called next */
  pthread_mutex_t sending; /* held for a whole message */
  pthread_t heart;
  int stop[2]; /* a pipe that ends the thread */
  uint8_t packed[PACKED_MAX], payload[LINE_PAYLOAD];
  char text[TEXT_MAX];
};

static void *
send_heartbeats (void *opaque)
{
  struct line *line = opaque;
  struct pollfd stop = { .fd = line->stop[0], .events = POLLIN };

  while (poll (&stop, 1, HEARTBEAT_MS) <= 0)
    if (pthread_mutex_trylock (&line->sending) == 0) {
      /* If the pipe is full, the other side has bytes to read anyway. */
      (void) !write (line->out, "", 1);
      pthread_mutex_unlock (&line->sending);
    }
  return NULL;
}

/* A handler, unlike SIG_IGN, is not inherited by the programs that run. */
static void
on_broken_pipe (int number)
{
  (void) number;
}

static struct line *
line_new (const char *host, int in, int out)
{
  struct line *line = calloc (1, sizeof *line);

  if (line == NULL || pipe2 (line->stop, O_CLOEXEC) == -1)
    abort ();
  sigaction (SIGPIPE, &(struct sigaction){ .sa_handler = on_broken_pipe },
             NULL);
  fcntl (in, F_SETFL, O_NONBLOCK);
  fcntl (out, F_SETFL, O_NONBLOCK);
  line->host = host;
  line->in = in;
  line->out = out;
  line->messages = -1;
  line->silent_ms = clock_ms () + SILENCE_MS;
  pthread_mutex_init (&line->sending, NULL);
  if (pthread_create (&line->heart, NULL, send_heartbeats, line) != 0)
    abort ();
  return line;
}

struct line *
line_connect (const char *const *options, const char *host, enum request_id id,
              const char *name)
{
  bool is_quiet = options != NULL;
  int ends[2], messages = is_quiet ? memfd_create ("ssh", MFD_CLOEXEC) : -1;
  struct line *line;
  pid_t ssh;

  if (socketpair (AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == -1)
    abort ();
  ssh = remote_start (is_quiet ? options : WORDS ("-T"), host,
                      request_words (id, SUBJECT (name)), ends[1], messages);
  close (ends[1]);
  line = line_new (host, ends[0], fcntl (ends[0], F_DUPFD_CLOEXEC, 0));
  line->ssh = ssh > 0 ? ssh : 0;
  line->messages = messages;
  if (!is_quiet)
    line->silent_ms = clock_ms () + LOGIN_MS;
  return line;
}

struct line *
line_accept (void)
{
  int in = fcntl (STDIN_FILENO, F_DUPFD_CLOEXEC, 0);
  int out = fcntl (STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);

  if (freopen ("/dev/null", "r", stdin) == NULL)
    abort ();
  dup2 (STDERR_FILENO, STDOUT_FILENO);
  return line_new ("the other site", in, out);
}

/* Lets ssh deliver the last message, unless the line is dead. */
static void
end_ssh (struct line *line)
{
  uint64_t until_ms = clock_ms () + (line->is_lost ? EXIT_MS : SILENCE_MS);

  shutdown (line->out, SHUT_WR);
  while (line->ssh != 0 && waitpid (line->ssh, NULL, WNOHANG) == 0) {
    if (clock_ms () >= until_ms)
      kill (line->ssh, SIGKILL);
    run_sleep_ms (5);
  }
  line->ssh = 0;
}

void
line_close (struct line **at)
{
  struct line *line = *at;

  close (line->stop[1]);
  pthread_join (line->heart, NULL);
  end_ssh (line);
  close (line->stop[0]);
  close (line->in);
  close (line->out);
  if (line->messages != -1)
    close (line->messages);
  pthread_mutex_destroy (&line->sending);
  free (line);
}

void
line_set_rate (struct line *line, uint64_t rate)
{
  line->rate = rate;
}

void
line_set_guard (struct line *line, bool (*must_end) (void *opaque),
                void *opaque)
{
  line->must_end = must_end;
  line->opaque = opaque;
}

bool
line_has_begun (const struct line *line)
{
  return line->has_begun;
}

bool
line_is_lost (const struct line *line)
{
  return line->is_lost;
}

static bool
lose (struct line *line, const char *why)
{
  char said[300] = "";

  line->is_lost = true;
  end_ssh (line);
  if (line->messages != -1)
    fileio_read_up_to (line->messages, said, sizeof said - 1, 0);
  said[strcspn (said, "\r")] = '\0'; /* ssh ends its own lines with CR LF */
  textfile_make_printable (said);
  return fail_with (false, "no connection to %s: %s", line->host,
                    said[0] != '\0' ? said : why);
}

bool
line_refuse (struct line *line, const char *what)
{
  line->is_lost = true;
  return fail_with (
    false,
    "%s has sent %s.  Check that both sites have the same version of duet.",
    line->host, what);
}

/* ------------------------------------------------------------------ bytes */

static bool
may_continue (struct line *line)
{
  if (clock_ms () >= line->until_ms)
    return lose (line, "it makes no progress.");
  if (clock_ms () >= line->guard_ms) {
    line->guard_ms = clock_ms () + GUARD_MS;
    watchdog_restart ();
    line->is_lost |= line->must_end != NULL && line->must_end (line->opaque);
  }
  return !line->is_lost;
}

/* Reads the bytes that have arrived, and adds their number to *DONE. */
static bool
read_some (struct line *line, uint8_t *buffer, size_t length, size_t *done)
{
  ssize_t count = read (line->in, buffer + *done, length - *done);

  if (count == -1 && (errno == EAGAIN || errno == EINTR))
    return true;
  if (count <= 0)
    return lose (line, "it has closed the connection.");
  line->silent_ms = clock_ms () + SILENCE_MS;
  *done += (size_t) count;
  return true;
}

/* Waits until bytes arrive, or until there is room if WRITES is true. */
static bool
await (struct line *line, bool writes)
{
  struct pollfd polled[] = { { line->in, POLLIN, 0 },
                             { line->out, POLLOUT, 0 } };

  if (clock_ms () >= line->silent_ms)
    return lose (line, "it does not answer.");
  poll (polled, writes ? 2 : 1, GUARD_MS);
  return true;
}

static bool
read_all (struct line *line, void *buffer, size_t length)
{
  for (size_t done = 0; done < length;)
    if (!read_some (line, buffer, length, &done) || !may_continue (line) ||
        (done < length && !await (line, false)))
      return false;
  return true;
}

/* The sides take turns, so only heartbeats arrive while this side sends. */
static bool
skip_heartbeats (struct line *line)
{
  uint8_t bytes[256] = { 0 };

  return read_some (line, bytes, sizeof bytes, &(size_t){ 0 }) &&
    (is_zeros (bytes, sizeof bytes) ||
     line_refuse (line, "a message out of turn"));
}

/* Waits until the rate limit allows more bytes after these COUNT bytes. */
static void
pace (struct line *line, size_t count)
{
  uint64_t now_us = clock_us (), slice_us = 1000000 / SLICES_PER_S;

  if (line->due_us + slice_us < now_us)
    line->due_us = now_us - slice_us;
  line->due_us += count * 1000000 / line->rate;
  if (line->due_us > now_us)
    run_sleep_ms ((line->due_us - now_us) / 1000);
}

static bool
write_all (struct line *line, const void *buffer, size_t length)
{
  size_t slice = line->rate != 0 ? line->rate / SLICES_PER_S + 1 : length;

  for (size_t done = 0; done < length;) {
    ssize_t count = write (line->out, (const uint8_t *) buffer + done,
                           least (length - done, slice));

    if (count == -1 && errno != EAGAIN && errno != EINTR)
      return lose (line, "it has closed the connection.");
    if (count == -1 && (!skip_heartbeats (line) || !await (line, true)))
      return false;
    if (!may_continue (line))
      return false;
    if (count > 0 && line->rate != 0)
      pace (line, (size_t) count);
    done += count > 0 ? (size_t) count : 0;
  }
  return true;
}

/* --------------------------------------------------------------- messages */

bool
line_send (struct line *line, struct schema_ref message,
           const struct line_payload *payload)
{
  CLEANUP_FREE char *text = schema_dump (message);
  uint8_t head[HEAD] = { 1 };
  size_t packed = 0;
  bool sent;

  if (payload != NULL && payload->length > 0)
    packed = ZSTD_compress (line->packed, PACKED_MAX, payload->bytes,
                            payload->length, PACKED_LEVEL);
  if (text == NULL || ZSTD_isError (packed))
    abort ();
  put_u32 (head + 1, (uint32_t) strlen (text));
  put_u32 (head + 5, (uint32_t) packed);
  line->until_ms = clock_ms () + MESSAGE_MS;
  pthread_mutex_lock (&line->sending);
  sent = !line->is_lost && write_all (line, head, HEAD) &&
    write_all (line, text, strlen (text)) &&
    write_all (line, line->packed, packed);
  pthread_mutex_unlock (&line->sending);
  return sent;
}

static bool
read_head (struct line *line, uint8_t head[HEAD])
{
  do
    if (line->is_lost || !read_all (line, head, 1))
      return false;
  while (line->has_begun ? head[0] == 0 : head[0] != 1);
  line->has_begun = true;
  if (head[0] == 1 && !read_all (line, head + 1, HEAD - 1))
    return false;
  return (head[0] == 1 && get_u32 (head + 1) <= TEXT_MAX &&
          get_u32 (head + 5) <= PACKED_MAX) ||
    line_refuse (line, "unexpected bytes");
}

bool
line_receive (struct line *line, struct schema_ref message,
              struct line_payload *payload)
{
  AUTO (message_error, error) = {};
  uint8_t head[HEAD];

  schema_read (message, NULL);
  line->until_ms = clock_ms () + MESSAGE_MS;
  if (!read_head (line, head) ||
      !read_all (line, line->text, get_u32 (head + 1)) ||
      !read_all (line, line->packed, get_u32 (head + 5)))
    return false;
  size_t length = ZSTD_decompress (line->payload, LINE_PAYLOAD, line->packed,
                                   get_u32 (head + 5));

  if (ZSTD_isError (length) ||
      !schema_load (message, AS (message_error, &error), line->text,
                    get_u32 (head + 1)))
    return line_refuse (line, "a damaged message");
  if (payload != NULL)
    *payload = (struct line_payload){ line->payload, length };
  if (error.text == NULL)
    return true;
  schema_read (message, NULL);
  lists_set_text (&error.text, error.text); /* makes it printable */
  return fail_with (false, "%s", error.text);
}

bool
line_call (struct line *line, const struct message_request *request,
           struct schema_ref answer)
{
  line_send (line, AS (message_request, request), NULL);
  /* After a failure the line is lost, so this only empties the answer. */
  return line_receive (line, answer, NULL);
}

bool
line_send_error (struct line *line, const char *text)
{
  return line_send (line, AS (message_error, &(struct message_error){ text }),
                    NULL);
}

bool
line_send_handshake (struct line *line, enum round_mode mode)
{
  const struct message_hello hello = { ROUND_PROTOCOL, mode };

  return line_send (line, AS (message_hello, &hello), NULL);
}

enum round_mode
line_receive_handshake (struct line *line)
{
  struct message_hello hello = {};

  if (!line_receive (line, AS (message_hello, &hello), NULL))
    return ROUND_MODES;
  if (hello.protocol == ROUND_PROTOCOL && hello.mode < ROUND_MODES)
    return (enum round_mode) hello.mode;
  line_refuse (line, "an unknown handshake");
  return ROUND_MODES;
}
