/* A node process: the shell around core/node.h. It owns the sockets, threads, clocks and files.
 *
 *   sockets ─▶ loop ─▶ node_step ─┬─▶ sockets
 *               ▲                 ├─▶ log_writer ─┐
 *               │                 └─▶ workers ────┤
 *               └──── finished jobs, answers ─────┘
 */
#ifndef HOST_HOST_H
#define HOST_HOST_H

#include <base/logger.h>
#include <cluster/config.h>

struct host;

/* Opens the node's folder, recovers its shards and starts to serve. `config` and `log` are kept.
 * Errors say what to do: another process holds the folder, the port is in use, damaged files ...
 * ERR_SHUTDOWN: SIGTERM or SIGINT, which the caller has blocked, came first. A failure after the
 * threads have started logs `start_failed` and ends the process with status 1. */
enum error_code host_open(const struct cluster_config *config, node_id id, struct log *log,
                          struct host **out, struct error *err);
/* Tells the service manager, if there is one, whether the node serves. Call it repeatedly. */
void host_report(struct host *h);
/* Drains, checkpoints and ends all threads. */
void host_close(struct host *h);

#endif
