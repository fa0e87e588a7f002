/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * conf.h: reads /etc/duet/VOLUME.conf, for duet-start, the node and duetctl.
 * duet.conf(5) describes the file.  A file with link-port= and without node=
 * inherits the nodes, and each setting that it lacks, from pair.conf.
 *
 *   conf.c       splits the file into lines, nodes and parameters
 *   nodes.c      reads the "node=" lines, and finds this machine in them
 *   keys.c       looks up a key in the option tables, and checks its value
 *   inherit.h    which settings a volume takes from pair.conf
 */
#ifndef DUET_CONF_H
#define DUET_CONF_H

#include <dirent.h>
#include <stddef.h>

#include "table.h"
#include "base/values.h"

/* The default folder for the state files of proxies. */
#define PROXY_FOLDER "/var/lib/duetproxy"

/* With this etcd-prefix=, pair.conf describes a cluster. */
#define CLUSTER_PREFIX "/duet/cluster-1/"

enum {
  CONF_NODES = 2,
  CONF_HOSTS = 8, /* node= lines in the pair.conf of a cluster */
  CONF_LINES_MAX = 1024,
  CONF_ERROR = 1024,
  CONF_HOST = 256,
  CONF_VOLUME = 256, /* size of a volume's name, with its zero byte */
};

struct conf_node {
  const char *name;
  /* One address for each path, with commas in between: see paths_split.  An
   * IPv6 address has no brackets.
   */
  const char *address;
  unsigned line;
};

/* A parsed KEY=VALUE line.  Surrounding blanks, quotes and any comment have
 * been stripped.
 */
struct conf_line {
  const char *key, *value; /* the key is in lower case */
  const char *path;        /* VOLUME.conf, or pair.conf if it is inherited */
  unsigned line;
  const struct option_table *table; /* which program reads the key */
  /* NULL for an unknown key, which may belong to a filter of nbdkit. */
  const struct conf_option *option;
};

struct volume_conf {
  char *path;
  struct conf_node nodes[CONF_HOSTS];
  int node_count; /* 2; 1 for a volume with one copy; more only in pair.conf */
  /* From placement=: the key of the volume in the record of its cluster, or 0,
   * and a number that grows with each change of its hosts.
   */
  uint64_t key, serial;
  unsigned link_port, nbd_port;
  /* All lines in the order of the file, and then the inherited ones. */
  struct conf_line *lines;
  size_t count;
  struct volume_conf *pair; /* pair.conf; NULL: the file inherits nothing */
  char *text; /* the buffer that the keys, values and node names point into */
};

/* Parses the contents of a configuration file.  PATH is used only in messages.
 * On failure, returns NULL and writes a message to ERROR that gives the file,
 * the line, the bad value and a valid example.
 */
struct volume_conf *conf_parse (const char *path, const void *bytes,
                                size_t size, char error[CONF_ERROR]);
/* Like conf_parse.  The file TEXT can inherit from PAIR_TEXT, which stands for
 * the pair.conf in the folder of PATH.
 */
struct volume_conf *conf_parse_in_pair (const char *path, const char *text,
                                        const char *pair_text,
                                        char error[CONF_ERROR]);
struct volume_conf *conf_read (const char *path, char error[CONF_ERROR]);
void conf_free (struct volume_conf *conf);

/* Returns the line that sets KEY, or NULL if there is none.  Meant for keys
 * that cannot be repeated.  CONF may be NULL, also for conf_value.
 */
const struct conf_line *conf_find (const struct volume_conf *conf,
                                   const char *key);
/* Returns the value of KEY, or NULL if there is none. */
const char *conf_value (const struct volume_conf *conf, const char *key);
/* Is KEY, an option with the values yes and no, set to yes? */
bool conf_is_yes (const struct volume_conf *conf, const char *key);
/* Is CONF the pair.conf of a cluster, or does it inherit from one?  CONF may be
 * NULL, also for conf_is_elsewhere.
 */
bool conf_is_cluster (const struct volume_conf *conf);
/* Is CONF a volume of a cluster that has no copy on this host? */
bool conf_is_elsewhere (const struct volume_conf *conf);

/* Returns true if the volume uses a filter of nbdkit. */
bool conf_has_filter (const struct volume_conf *conf);

/* Returns the configuration folder: DUET_CONF_DIR or /etc/duet. */
const char *conf_folder (void);
/* Returns the file with the password of this host's status pages.  It is beside
 * the folder, because it belongs to the installation and to no volume.  The
 * first call must come before other threads use this function.
 */
const char *conf_password_file (void);
/* Returns the path of VOLUME's configuration file.  The caller frees the path.
 * Returns NULL if VOLUME is not a valid name, or if there is no memory.
 */
char *conf_path (const char *volume);
/* Finds the next file NAME.conf in FOLDER, and copies NAME to VOLUME.  The
 * shared file pair.conf is not skipped.  Returns false if there are no more
 * files.
 */
bool conf_next (DIR *folder, char volume[CONF_VOLUME]);

/* Is NAME a valid volume name?  It must begin with a letter or a digit, and may
 * also contain "_", "." and "-".
 */
bool conf_is_volume (const char *name);

/* ----------------------------------------------------------------- nodes */

/* Reads "HOSTNAME ADDRESS[,ADDRESS...]" from LINE into node number WHICH.
 * Changes the text of LINE.  Returns -1 with a message in WRONG after an error.
 */
int conf_take_node (struct volume_conf *conf, unsigned which,
                    const struct conf_line *line, char wrong[CONF_ERROR / 2]);

/* Returns the index of this machine in conf->nodes, or -1 if it is not listed.
 * The name to look for is $DUET_NODE, or else the host name; it is copied to
 * HOST.
 */
int conf_this_node (const struct volume_conf *conf, char host[CONF_HOST]);

/* ------------------------------------------------------------------ keys */

/* Looks up line->key, and sets line->table and line->option. */
void conf_identify (struct conf_line *line);
/* Finds the key that is most similar to KEY.  Returns false if none is similar.
 */
bool conf_suggest (const char *key, char meant[OPTION_ERROR]);
/* Checks the syntax of the value in LINE.  Its range is checked later, by the
 * node or the proxy.  If this returns false, WHY says what is wrong.
 */
bool conf_is_well_formed (const struct conf_line *line, char why[OPTION_ERROR]);
/* Does LINE have the absolute path of a key, a certificate or a password? */
bool conf_is_key_file (const struct conf_line *line);
/* Returns the value of LINE in canonical form: "256G" for "256 GB", "1000" for
 * "1s".  PLAIN is memory for the result.
 */
const char *conf_plain_value (const struct conf_line *line,
                              char plain[VALUES_TEXT]);

#endif /* DUET_CONF_H */
