/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * main.c: duetproxy, the failover proxy.  Its options have the same letters as
 * those of nbdkit.
 */
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#include "http/http.h"
#include "client.h"
#include "conf/exposure.h"
#include "reread-conf.h"
#include "base/fileio.h"
#include "guard.h"
#include "listen.h"
#include "base/notice.h"
#include "base/process.h"
#include "conf/parameters.h"
#include "proxy/http.h"
#include "proxy/tls-files.h"
#include "reload.h"
#include "upgrade.h"
#include "version.h"

enum {
  MESSAGE = 1024,
  DRAIN_MS = 300, /* time to finish requests at shutdown */
  /* Further time for writes that were answered early; below TimeoutStopSec=. */
  BACKLOG_WAIT_MS = 60000,
  EXIT_USAGE = 2,
  EXIT_IDLE = 79, /* duetproxy@.service does not restart the proxy */
};

static const char usage[] =
  "duetproxy [OPTION]... node=URI [node=URI]... [KEY=VALUE]...\n\n"
  "Serves a volume of two duet nodes over NBD, whichever is primary.\n\n"
  "  -U, --unix=PATH            listen at this unix socket\n"
  "  -p, --port=PORT            listen at this TCP port (default: 10809)\n"
  "  -i, --ipaddr=ADDRESS       at this address only (default: all)\n"
  "  -f, --foreground           do not go into the background\n"
  "  -P, --pidfile=FILE         write the process id there when ready\n"
  "  -r, --readonly             refuse writes\n"
  "      --tls=off|on|require     TLS for clients who ask for it, or for all\n"
  "      --tls-certificates=FOLDER, --tls-psk=FILE   its keys\n"
  "      --tls-verify-peer      clients need a certificate, too\n"
  "      --exit-with-parent     exit when the parent does\n"
  "      --check                check the command line, and exit\n"
  "      --reload=PID           make that duetproxy reload its configuration\n"
  "                             and program, and exit\n"
  "  -v, --verbose              log more details\n"
  "  -V, --version\n"
  "  -h, --help\n\n";

static struct {
  const char *socket, *port, *address, *pid_file;
  bool foreground, read_only, with_parent, check, verbose;
  enum nbd_tls tls;
  struct tls_files keys;
} command;

static struct proxy_options options;
static struct proxy *proxy;
static struct http *http;
static struct listeners listeners;
static struct clients clients;
static struct tls_context *keys;
/* The error message if the HTTP server failed to start after a live upgrade. */
static char without_http[MESSAGE];
static char exposure[EXPOSURE_TEXT]; /* a warning for the log, or "" */
static bool ending;                  /* shutting down; used only by the loop */
static _Atomic uint32_t backlog;     /* proxy_backlog after the last round */
static sem_t ended; /* posted when all clients have disconnected */
/* The loop sends SIGIO to the main thread when it changes this. */
static atomic_bool disk_hangs;
static atomic_bool is_dismissed; /* the same; the proxy has agreed to exit */

/* ------------------------------------------------------------ command line */

/* Parses the option for TLS.  If there are keys, TLS is required by default. */
static void
read_tls (const char *word)
{
  static const char *const words[] = { "off", "on", "require" };
  bool has_keys = command.keys.certificates != NULL || command.keys.psk != NULL;
  unsigned tls = has_keys ? NBD_TLS_REQUIRE : NBD_TLS_OFF;

  if (word != NULL)
    for (tls = 0; tls < 3 && strcmp (word, words[tls]) != 0; tls++)
      ;
  if (tls == 3)
    fprintf (stderr, "--tls=%s: write off, on or require\n", word);
  else if (tls != NBD_TLS_OFF && !has_keys)
    fputs ("--tls needs --tls-certificates or --tls-psk\n", stderr);
  else {
    command.tls = (enum nbd_tls) tls;
    return;
  }
  exit (EXIT_USAGE);
}

static void
print_help (void)
{
  char parameters[OPTIONS_HELP];

  options_print_help (&proxy_table, parameters);
  printf ("%s%s\n", usage, parameters);
}

static void
read_options (int argc, char **argv)
{
  enum { WITH_PARENT = 256, CHECK, RELOAD, TLS, CERTIFICATES, PSK, VERIFY };
  static const struct option names[] = {
    { "unix", required_argument, NULL, 'U' },
    { "port", required_argument, NULL, 'p' },
    { "ipaddr", required_argument, NULL, 'i' },
    { "ip-addr", required_argument, NULL, 'i' },
    { "foreground", no_argument, NULL, 'f' },
    { "no-fork", no_argument, NULL, 'f' },
    { "pidfile", required_argument, NULL, 'P' },
    { "pid-file", required_argument, NULL, 'P' },
    { "readonly", no_argument, NULL, 'r' },
    { "read-only", no_argument, NULL, 'r' },
    { "exit-with-parent", no_argument, NULL, WITH_PARENT },
    { "tls", required_argument, NULL, TLS },
    { "tls-certificates", required_argument, NULL, CERTIFICATES },
    { "tls-psk", required_argument, NULL, PSK },
    { "tls-verify-peer", no_argument, NULL, VERIFY },
    { "check", no_argument, NULL, CHECK },
    { "reload", required_argument, NULL, RELOAD },
    { "verbose", no_argument, NULL, 'v' },
    { "version", no_argument, NULL, 'V' },
    { "help", no_argument, NULL, 'h' },
    { NULL, 0, NULL, 0 },
  };
  const char *tls = NULL;
  int letter;

  while ((letter = getopt_long (argc, argv, "U:p:i:fP:rvVh", names, NULL)) !=
         -1)
    switch (letter) {
    case 'U': command.socket = optarg; break;
    case 'p': command.port = optarg; break;
    case 'i': command.address = optarg; break;
    case 'f': command.foreground = true; break;
    case 'P': command.pid_file = fileio_absolute_path (optarg); break;
    case 'r': command.read_only = true; break;
    case WITH_PARENT: command.with_parent = true; break;
    case CHECK: command.check = true; break;
    case RELOAD: exit (reload_proxy (optarg));
    case TLS: tls = optarg; break;
    case CERTIFICATES: command.keys.certificates = optarg; break;
    case PSK: command.keys.psk = optarg; break;
    case VERIFY: command.keys.verify_peer = true; break;
    case 'v': command.verbose = true; break;
    case 'V': printf ("duetproxy %s\n", duet_version); exit (EXIT_SUCCESS);
    case 'h': print_help (); exit (EXIT_SUCCESS);
    default: fputs ("see duetproxy --help\n", stderr); exit (EXIT_USAGE);
    }
  read_tls (tls);
}

static int
read_parameters (char **words)
{
  char *equals;
  int result;

  for (; *words != NULL; words++) {
    equals = strchr (*words, '=');
    if (equals == NULL) {
      notice_error ("%s: not KEY=VALUE; see duetproxy --help", *words);
      return -1;
    }
    *equals = '\0';
    result = parameters_set_proxy (&options, *words, equals + 1);
    *equals = '=';
    if (result == -1)
      return -1;
  }
  if (command.with_parent && !command.foreground) {
    notice_error ("--exit-with-parent needs -f");
    return -1;
  }
  return parameters_complete_proxy (&options) == 0
    ? tls_files_check_nodes (&options.config)
    : -1;
}

/* ------------------------------------------------------------------- start */

static int
open_sockets (void)
{
  struct handover *inherited = upgrade_inherited ();

  if (inherited != NULL)
    return listen_load (&listeners, inherited);
  if (listen_activated (&listeners) == -1)
    return -1;
  if (listeners.count > 0) {
    if (command.socket == NULL && command.port == NULL)
      return 0;
    notice_error ("systemd has opened the socket: -U and -p cannot be used");
    return -1;
  }
  if (command.socket != NULL && listen_unix (&listeners, command.socket) == -1)
    return -1;
  if (command.port == NULL && command.socket != NULL)
    return 0;
  return listen_tcp (&listeners, command.address,
                     command.port != NULL ? command.port : "10809");
}

/* Refuses a port that other machines can use without a key.  A live upgrade
 * only warns, because a refusal would end the connections of the clients.
 */
static int
check_exposure (void)
{
  bool is_allowed = options.insecure || upgrade_inherited () != NULL;

  if (command.tls == NBD_TLS_REQUIRE &&
      (command.keys.psk != NULL || command.keys.verify_peer))
    return 0;
  for (size_t i = 0; i < listeners.count; i++) {
    struct sockaddr_storage address;
    socklen_t length = sizeof address;

    if (getsockname (listeners.sockets[i].fd, (void *) &address, &length) ==
          0 &&
        exposure_of_listener ((void *) &address, is_allowed, exposure))
      return is_allowed ? 0 : parameters_refuse (&proxy_table, NULL, exposure);
  }
  return 0;
}

/* Reads the TLS keys for client connections. */
static int
read_keys (void)
{
  char error[MESSAGE];

  if (command.tls == NBD_TLS_OFF)
    return 0;
  keys = tls_files_load (&command.keys, false, error, sizeof error);
  if (keys != NULL)
    return 0;
  notice_error ("%s", error);
  return -1;
}

static void
on_round (void *opaque)
{
  (void) opaque;
  if (disk_hangs != proxy_disk_hangs (proxy)) {
    disk_hangs = !disk_hangs;
    kill (getpid (), SIGIO);
  }
  upgrade_step ();
  clients_grow (&clients);
  clients_end_dead (&clients);
  clients_flush (&clients);
  /* From now on, new clients wait in systemd's socket for the next proxy. */
  if (clients_allow_exit (&clients)) {
    listen_stop (&listeners);
    is_dismissed = true;
    kill (getpid (), SIGIO);
  }
  clients_flush (&clients);
  listen_step (&listeners);
  backlog = proxy_backlog (proxy);
  if (ending && clients.count == 0 && backlog == 0 &&
      proxy_has_reported_writer (proxy)) {
    ending = false;
    sem_post (&ended);
  }
}

/* Performs the setup steps that can fail.  They run before the fork, so that
 * the user sees their errors.
 */
static int
get_ready (void)
{
  char error[MESSAGE];

  process_prepare ();
  if (open_sockets () == -1 || check_exposure () == -1)
    return -1;
  proxy = proxy_new (&options.config, error, sizeof error);
  if (proxy != NULL && options.http.address != NULL)
    http = proxy_http_new (proxy, options.http.address, options.http.expose,
                           error, sizeof error);
  if (proxy != NULL && options.http.address != NULL && http == NULL &&
      upgrade_inherited () != NULL) {
    /* After an upgrade, an error of the HTTP server must not end the
     * connections of clients.
     */
    snprintf (without_http, sizeof without_http,
              "the new process serves its clients, but not http=: %.900s",
              error);
    notice_error ("%s", without_http);
  }
  else if (proxy == NULL || (options.http.address != NULL && http == NULL)) {
    notice_error ("%s", error);
    return -1;
  }
  upgrade_ready (proxy, &listeners, &clients);
  clients_init (&clients, proxy, command.read_only);
  clients.snapshots_only = options.snapshots_only;
  clients.may_exit = command.socket == NULL;
  clients.tls = command.tls;
  clients.keys = keys;
  proxy_on_round (proxy, on_round, NULL);
  if (listen_start (&listeners, &clients) == 0)
    return 0;
  notice_error ("cannot watch the sockets: %m");
  return -1;
}

/* Becomes a daemon.  After a live upgrade, the process does not fork again. */
static int
go_into_background (void)
{
  pid_t child = upgrade_inherited () != NULL ? 0 : fork ();
  int nothing;

  if (child == -1) {
    notice_error ("fork: %m");
    return -1;
  }
  if (child > 0)
    _exit (EXIT_SUCCESS);
  setsid ();
  nothing = open ("/dev/null", O_RDWR | O_CLOEXEC);
  if (chdir ("/") == -1 || nothing == -1) {
    notice_error ("/dev/null: %m");
    return -1;
  }
  dup2 (nothing, STDIN_FILENO);
  dup2 (nothing, STDOUT_FILENO);
  if (!command.verbose) {
    dup2 (nothing, STDERR_FILENO);
  }
  close (nothing);
  return 0;
}

static int
write_pid_file (const char *path)
{
  FILE *file = fopen (path, "we");

  if (file != NULL && fprintf (file, "%ld\n", (long) getpid ()) > 0 &&
      fclose (file) == 0)
    return 0;
  notice_error ("%s: %m", path);
  return -1;
}

/* --------------------------------------------------------------------- end */

static void
hang_up (struct proxy_task *task)
{
  (void) task;
  listen_stop (&listeners);
  clients_hang_up (&clients);
  ending = true;
}

static bool
wait_ended (void)
{
  struct timespec until;

  clock_gettime (CLOCK_MONOTONIC, &until);
  until.tv_nsec += DRAIN_MS * 1000000L;
  until.tv_sec += until.tv_nsec / 1000000000;
  until.tv_nsec %= 1000000000;
  while (sem_clockwait (&ended, CLOCK_MONOTONIC, &until) == -1)
    if (errno != EINTR)
      return false;
  return true;
}

static bool
wait_drained (void)
{
  for (int waited_ms = 0; waited_ms < BACKLOG_WAIT_MS; waited_ms += DRAIN_MS) {
    bool had_backlog = backlog > 0;

    if (wait_ended ())
      return true;
    if (!had_backlog && backlog == 0)
      return false;
  }
  notice_error ("%u answered writes are not stored yet: start the proxy again "
                "before this host is rebooted",
                (unsigned) backlog);
  return false;
}

static void
finish (int status)
{
  static struct proxy_task task = { .run = hang_up };

  if (http != NULL)
    http_stop (http);
  proxy_post (proxy, &task);
  if (!wait_drained ()) {
    proxy_end_requests (proxy);
    wait_ended ();
  }
  bool has_stopped = proxy_stop (proxy);

  clients_free (&clients);
  tls_files_free (keys);
  http_free (http);
  proxy_free (proxy);
  options_free (&proxy_table, &options);
  if (!has_stopped || !guard_stop ())
    guard_prepare_exit (status);
  /* The exit handlers of a sanitizer would wait for all threads. */
  if (!has_stopped)
    _exit (status);
}

static void
follow_disk (void)
{
  if (!disk_hangs)
    guard_stop ();
  else if (!guard_start ())
    notice_error ("the disk of this host's copy does not answer, and no second "
                  "process can be started (%m): a restart of this proxy may "
                  "wait for that disk");
}

/* Returns the exit status, when the proxy must end. */
static int
handle_signals (void)
{
  for (;;) {
    int number = guard_wait_for_signal ();

    if (is_dismissed)
      return EXIT_IDLE;
    if (number == SIGUSR2) {
      upgrade_run ();
      if (!command.foreground && chdir ("/") == -1)
        notice_error ("/: %m");
    }
    else if (number != SIGIO)
      return EXIT_SUCCESS;
    follow_disk ();
  }
}

int
main (int argc, char **argv)
{
  sigset_t signals;

  reread_conf (argv);
  upgrade_init (argv);
  read_options (argc, argv);
  /* A daemon that was started by a live upgrade has no standard error to log
   * to.
   */
  if (command.foreground || upgrade_inherited () == NULL)
    notice_before_fork ();
  if (command.verbose)
    notice_set_verbose ();
  if (command.with_parent)
    prctl (PR_SET_PDEATHSIG, SIGTERM);
  sem_init (&ended, 0, 0);
  sigemptyset (&signals);
  sigaddset (&signals, SIGTERM);
  sigaddset (&signals, SIGINT);
  sigaddset (&signals, SIGQUIT);
  sigaddset (&signals, SIGHUP);
  sigaddset (&signals, SIGUSR2);
  sigaddset (&signals, SIGIO);
  sigprocmask (SIG_BLOCK, &signals, NULL);
  guard_init (&signals);
  signal (SIGPIPE, SIG_IGN);
  if (read_parameters (argv + optind) == -1)
    return EXIT_FAILURE;
  if (read_keys () == -1)
    return EXIT_FAILURE;
  if (command.check)
    return EXIT_SUCCESS;
  if (get_ready () == -1 ||
      (!command.foreground && go_into_background () == -1))
    return EXIT_FAILURE;
  upgrade_take_clients ();
  if (exposure[0] != '\0')
    notice ("duetproxy", exposure);
  if (proxy_start (proxy) == -1 || (http != NULL && http_start (http) == -1)) {
    notice_error ("cannot start a thread: %m");
    return EXIT_FAILURE;
  }
  if (command.pid_file != NULL && write_pid_file (command.pid_file) == -1)
    return EXIT_FAILURE;
  process_report_ready ();
  if (upgrade_inherited () != NULL)
    reload_report (without_http[0] != '\0' ? without_http : NULL);
  int status = handle_signals ();

  finish (status);
  return status;
}
