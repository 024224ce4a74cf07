/* The data that all threads of a node's shell share, and their way back to the loops. Any thread
 * may call between process_open and process_close. */
#ifndef PROCESS_PROCESS_H
#define PROCESS_PROCESS_H

#include "mailbox.h"
#include "state_slot.h"
#include <core/turn/board.h>
#include <store/store.h>

/* Marks the peers that are the router inside the process. A server's ids never reach it. */
#define PROCESS_INNER_PEER (UINT64_C(1) << 63)

struct process_metrics {
    struct latency query, log_write, checkpoint;
    metric queries_failed, checkpoints_failed, log_bytes, loop_commits, stand_ins;
    metric disk_free, disk_total; /* as last read */
    metric folds, folds_failed, read_ahead, fetched_bytes;
};

struct process {
    /* The owner sets these; they are constant while threads run. */
    const struct cluster_config *config;
    const struct cluster_map *slots; /* cluster_map_init of `config`, or the restore's first map */
    node_id node;
    uint16_t n_loops;
    uint64_t memory_bytes;     /* the node's budget */
    struct log *log;           /* may be NULL */
    bool is_restarted;         /* by itself, after a fault: no file is trusted */
    char folder[512];          /* <data>/node-<id> */
    struct board *board;       /* may be set after process_open */
    struct table_copy *tables; /* likewise; process_close closes it */

    struct net *net;
    struct mailbox loops[CLUSTER_LOOPS_MAX];
    struct mailbox router;     /* ANSWERs to the router inside; not open without one */
    struct state_slot *states; /* by shard */
    msec_t started_ms;         /* monotonic */
    _Atomic bool is_ready;     /* node_is_ready has held */
    _Atomic bool is_stopping;  /* the process was told to end */
    struct process_metrics metrics;
    struct store_room table_room; /* of all shards' row tables */

    /* The newest schema that a shard of this node has had; 0: none yet. */
    pthread_mutex_t schema_lock; /* of the number */
    uint32_t schema_number;
    _Atomic uint64_t schema_digest;
};

/* The owner has set its fields and zeroed the rest. Close it after a failure, too. */
enum error_code process_open(struct process *p, struct error *err);
/* Closes the states and the net. Accepts a zeroed process. */
void process_close(struct process *p);

/* Gives a finished job or an ANSWER to the loop `m->loop`. An ANSWER is dropped if too many wait.
 */
void process_post(struct process *p, struct mail *m);
/* The same for a list without ANSWERs, with one wake-up for each loop. */
void process_post_all(struct process *p, struct mails *list);
/* Takes the ANSWERs to the router inside out of effects.network, and gives them to it. */
void process_answer_inside(struct process *p, struct mails *network);
/* Gives the rest of effects.network to loop 0. Messages are dropped if too many wait. */
void process_send_all(struct process *p, struct mails *network);
/* Answers with a SHARD_REPLY of `n` replies. Takes `message`, begun with envelope_begin. */
void process_reply(struct process *p, const struct mail *request, struct buf *message, size_t n);
void process_refuse(struct process *p, const struct mail *request, enum error_code code,
                    const char *text);
/* The ANSWER that process_reply would post. */
struct mail *process_make_reply(struct process *p, const struct mail *request, struct buf *message,
                                size_t n);
/* Counts and logs a query that has ended. Returns its nanoseconds. */
uint64_t process_note_query(struct process *p, shard_id shard, enum error_code code,
                            usec_t began_us);

/* False: the shard is not here, or on its way in or out. */
bool process_has_shard(const struct process *p, shard_id shard);
/* state_slot_hold for a request. NULL: `err` has the refusal. */
struct state *process_hold_state(struct process *p, shard_id shard, struct error *err);
/* An unqueued link that accepts only the keys of `node`. */
enum error_code process_link(struct process *p, node_id node, const char *endpoint,
                             struct link **out, struct error *err);
/* For state_options.on_schema: the process counts days in the newest schema's time zone. */
void process_note_schema(void *process, const struct schema_version *v);

/* Logs the error and ends the process, because going on would lose data or answer wrongly. */
_Noreturn void process_fatal(const struct process *p, const char *event, shard_id shard,
                             const struct error *err);

#endif
