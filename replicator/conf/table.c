/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * table.c: defines each option.  The plugins, duetproxy, VOLUME.conf, `duetctl
 * check` and --help use this table.  After a change, run `make docs` to update
 * the synopsis of the man pages.  check-options checks that the man pages
 * describe each option.
 */
#include "table.h"

#define KIB UINT64_C (1024)
#define MIB (1024 * KIB)
#define GIB (1024 * MIB)

enum { MINUTE_MS = 60000, HOUR_MS = 60 * MINUTE_MS };

#define MEMBER(type, member) \
  offsetof (struct type, member), sizeof (((struct type *) NULL)->member)
#define NODE(member)  MEMBER (node_options, member)
#define PROXY(member) MEMBER (proxy_options, member)

static const struct conf_option node_options[] = {
  { "file", TYPE_PATH, NODE (config.file), .example = "/var/lib/duet/disk.img",
    .help = "(required) Data file or block device" },
  { "listen", TYPE_LISTEN, NODE (config.listen), .example = "192.0.2.1:7100",
    .help = "(required) Address at which the peer reaches this node" },
  { "peer", TYPE_ADDRESS, NODE (config.peer), .example = "192.0.2.2:7100",
    .help = "(required) The peer's listen= address; none: one copy" },
  { "tls-psk", TYPE_PATH, NODE (config.tls.psk),
    .example = "/etc/duet/disk.psk",
    .help = "TLS for the link, with pre-shared keys" },
  { "tls-ca", TYPE_PATH, NODE (config.tls.ca), .example = "/etc/duet/ca.pem",
    .help = "TLS for the link, with certificates by this authority" },
  { "tls-cert", TYPE_PATH, NODE (config.tls.cert),
    .example = "/etc/duet/cert.pem", .help = "This node's certificate" },
  { "tls-key", TYPE_PATH, NODE (config.tls.key), .example = "/etc/duet/key.pem",
    .help = "The key of that certificate" },
  { "tls-name", TYPE_TEXT, NODE (config.tls.name),
    .example = "beta.example.org", .placeholder = "NAME",
    .help = "Name in the peer's certificate (default: peer='s host)" },
  { "insecure", TYPE_YES_NO, NODE (config.insecure),
    .help = "No TLS, although other machines can reach the link" },
  { "size", TYPE_SIZE, NODE (config.size), .min = 1, .example = "256G",
    .help = "Volume size (default: that of the data, else 256G)" },
  { "existing", TYPE_YES_NO, NODE (config.existing),
    .help = "Begin a new volume with the data on the disk" },
  { "moved", TYPE_YES_NO, NODE (config.moved),
    .help = "The data has been moved to another disk" },
  { "meta", TYPE_PATH, NODE (config.meta),
    .example = "/var/lib/duet/disk.img.duet",
    .help = "Metadata file (default: FILENAME.duet)" },
  { "control", TYPE_PATH, NODE (control), .example = "/run/duet/disk/control",
    .placeholder = "SOCKET", .help = "Unix socket for duetctl(1)" },
  { "http", TYPE_LISTEN, NODE (http.address), .example = "127.0.0.1:7180",
    .help = "Serve metrics, status and health over HTTP" },
  { "http-expose", TYPE_YES_NO, NODE (http.expose), .needs = "http",
    .help = "Other machines can reach the address of http=" },
  { "takeover", TYPE_WORD, NODE (config.core.takeover),
    .words = { [TAKEOVER_PROXY] = "proxy",
               [TAKEOVER_ANY] = "any",
               [TAKEOVER_MANUAL] = "manual" },
    .help = "Which clients can make a backup primary" },
  { "clients", TYPE_WORD, NODE (config.core.clients),
    .words = { [CLIENTS_ANY] = "any", [CLIENTS_ONE] = "one" },
    .help = "one: a writer locks out older clients" },
  { "primary", TYPE_WORD, NODE (config.core.primary),
    .words = { [PRIMARY_ANY] = "any", [PRIMARY_HOLDER] = "holder" },
    .help = "holder: the primary follows the writer" },
  { "primary-delay", TYPE_MS, NODE (config.core.primary_delay_ms), .min = 10,
    .max = HOUR_MS, .initial = "2s", .needs = "primary=holder",
    .help = "How long it waits before it follows" },
  { "overruled", TYPE_WORD, NODE (config.core.overruled),
    .words = { [OVERRULED_KEEP] = "keep", [OVERRULED_RESYNC] = "resync" },
    .help = "If take --fence overruled this copy" },
  { "overruled-keep", TYPE_SECONDS, NODE (config.core.overruled_keep_ms),
    .max = UINT64_C (365) * 24 * HOUR_MS, .initial = "7d",
    .needs = "overruled=resync", .help = "How long a snapshot keeps it" },
  { "when-full", TYPE_WORD, NODE (config.when_full),
    .words = { [SNAPSHOT_FULL_DROP] = "drop-snapshots",
               [SNAPSHOT_FULL_KEEP] = "keep-snapshots" },
    .help = "If the disk is full" },
  { "region", TYPE_SIZE, NODE (config.region_size), .min = 256 * KIB,
    .max = GIB, .power_of_two = true, .example = "4M",
    .help = "Unit of the map of changed regions (default: 4M)" },
  { "beat", TYPE_MS, NODE (config.core.heartbeat_ms), .min = 1,
    .max = MINUTE_MS, .initial = "200ms", .help = "Heartbeat interval" },
  { "dead", TYPE_MS, NODE (config.core.dead_ms), .min = 1,
    .max = 10 * MINUTE_MS, .initial = "1s",
    .help = "Close the link after this time of silence" },
  { "resync-rate", TYPE_SIZE, NODE (config.core.resync_rate), .min = 1,
    .example = "100M", .help = "Bytes per second at most (default: no limit)" },
  { "resync-queue", TYPE_PATH, NODE (config.resync_queue),
    .example = "/run/duet-resync/queue",
    .help = "Nodes with the same file share one budget for resyncs" },
  { "durability", TYPE_WORD, NODE (config.core.durability),
    .words = { [DURABILITY_WRITE] = "write", [DURABILITY_FLUSH] = "flush" },
    .help = "When acknowledged writes are durable" },
  { "flush-after", TYPE_SIZE, NODE (config.core.flush_bytes), .min = 1,
    .initial = "32M", .needs = "durability=flush",
    .help = "Limit for bytes that are not durable yet" },
  { "flush-every", TYPE_SECONDS, NODE (config.core.flush_ms), .min = 1000,
    .max = HOUR_MS, .initial = "5s", .needs = "durability=flush",
    .help = "Longest time until a write is durable" },
  { "arbiter", TYPE_WORD, NODE (config.core.arbiter),
    .words = { [ARBITER_CLIENT] = "client", [ARBITER_ETCD] = "etcd" },
    .help = "Decides which node takes over" },
  { "etcd", TYPE_TEXT, NODE (config.arbiter.etcd.urls),
    .example = "https://192.0.2.3:2379", .placeholder = "URL[,URL...]",
    .needs = "arbiter=etcd", .help = "Members of the etcd cluster" },
  { "etcd-prefix", TYPE_TEXT, NODE (config.arbiter.prefix), .initial = "/duet/",
    .needs = "arbiter=etcd", .help = "First part of the key's name in etcd" },
  { "etcd-user", TYPE_TEXT, NODE (config.arbiter.etcd.user), .example = "duet",
    .placeholder = "NAME", .needs = "arbiter=etcd",
    .help = "User to log in to etcd" },
  { "etcd-password-file", TYPE_PATH, NODE (config.arbiter.etcd.password_file),
    .example = "/etc/duet/etcd.password", .needs = "arbiter=etcd",
    .help = "File with the password of that user in its first line" },
  { "etcd-ca", TYPE_PATH, NODE (config.arbiter.etcd.ca),
    .example = "/etc/duet/etcd-ca.pem", .needs = "arbiter=etcd",
    .help = "Authority of etcd's certificates (default: the system's)" },
  { "etcd-cert", TYPE_PATH, NODE (config.arbiter.etcd.cert),
    .example = "/etc/duet/etcd-cert.pem", .needs = "arbiter=etcd",
    .help = "This node's certificate for etcd" },
  { "etcd-key", TYPE_PATH, NODE (config.arbiter.etcd.cert_key),
    .example = "/etc/duet/etcd-key.pem", .needs = "arbiter=etcd",
    .help = "The key of that certificate" },
  { "lease", TYPE_MS, NODE (config.core.lease_ms), .min = 1,
    .max = 10 * MINUTE_MS, .initial = "1s", .needs = "arbiter=etcd",
    .help = "How long a primary serves without a backup" },
  { "grace", TYPE_MS, NODE (config.core.grace_ms), .min = 1, .max = 700000,
    .example = "1052ms", .needs = "arbiter=etcd",
    .help = "How long a backup waits (default: lease + 5 % + 2 ms)" },
};

static const struct conf_option proxy_options[] = {
  { "node", TYPE_LIST, PROXY (config.uris), .example = "nbd://192.0.2.3:10809",
    .placeholder = "URI",
    .help = "(required) A node, as nbd://HOST[:PORT]; give each node" },
  { "connections", TYPE_NUMBER, PROXY (config.connections), .min = 1,
    .max = PROXY_CONNECTIONS_MAX, .initial = "16",
    .help = "Connections to a node, 1 to 16" },
  { "state", TYPE_PATH, PROXY (config.state_path),
    .example = "/var/lib/duetproxy/disk.state",
    .help = "Remember the volume's state across restarts (recommended)" },
  { "timeout", TYPE_MS, PROXY (config.timeout_ms), .min = 10, .max = HOUR_MS,
    .initial = "1s", .help = "Look for another node after this time" },
  { "give-up", TYPE_SECONDS, PROXY (config.give_up_ms),
    .max = UINT64_C (365) * 24 * HOUR_MS, .example = "60s",
    .help = "Fail a request with EIO after this time (default: never)" },
  { "http", TYPE_LISTEN, PROXY (http.address), .example = "127.0.0.1:7181",
    .help = "Serve metrics, status and health over HTTP" },
  { "http-expose", TYPE_YES_NO, PROXY (http.expose), .needs = "http",
    .help = "Other machines can reach the address of http=" },
};

static const struct conf_option file_options[] = {
  { "node", TYPE_LIST, .example = "alpha 192.0.2.1" },
  { "pool", TYPE_LIST, .example = "slow /srv/slow" },
  { "in-pool", TYPE_TEXT, .example = "slow" },
  { "link-port", TYPE_PORT, .initial = "7100" },
  { "nbd-port", TYPE_PORT, .initial = "10809" },
  { "nbd-tls-psk", TYPE_PATH, .example = "/etc/duet/disk.nbd.psk" },
  { "nbd-tls-certificates", TYPE_PATH, .example = "/etc/duet/pki" },
  { "nbdkit", TYPE_LIST, .example = "--threads=32" },
};

#define TABLE(list) list, sizeof (list) / sizeof (list)[0]

const struct option_table node_table = { "", sizeof (struct node_options),
                                         TABLE (node_options) };
const struct option_table proxy_table = { "proxy-",
                                          sizeof (struct proxy_options),
                                          TABLE (proxy_options) };
const struct option_table file_table = { "", 0, TABLE (file_options) };
