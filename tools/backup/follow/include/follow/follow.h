/* The archiver as a core: no socket, file, clock or thread (docs/internals/backup.md).
 *
 *   CLAIMING ─▶ LOOKING ─▶ FOLLOWING ─▶ ENDING ─▶ RELEASING ─▶ DONE
 *       ▲                      │
 *       └───── RESTARTING ◀────┘ another generation, or another writer had the archive
 *
 * A split adds a shard in any phase. After any events, the shell calls follow_step, sends the
 * messages and starts the jobs. Times are monotonic, but for restorable ones. One owner, one
 * thread. */
#ifndef FOLLOW_FOLLOW_H
#define FOLLOW_FOLLOW_H

#include <archive/archive.h>
#include <cluster/map.h>

struct follow_options {
    const struct cluster_map *map;       /* copied: the newest that is known */
    const struct cluster_config *config; /* kept: more nodes to ask for the map; may be NULL */
    uint64_t archive;                    /* archive_id */
    uint64_t place;                      /* archive_place */
    uint64_t seed;                       /* differs in each process */
    bool is_following;                   /* else it ends at the first cut after one base */
    msec_t every_ms, copy_every_ms;      /* between rounds, and between bases */
    msec_t keep_ms;                      /* 0: it never prunes */
    struct log *log;                     /* kept; may be NULL */
};

/* The shell fills the fields behind "→", and `error`. */
enum follow_job_kind {
    FOLLOW_GET_ENDS,  /* archive_get_ends: round.generation, round.n_shards → ends */
    FOLLOW_PUT_ROUND, /* round → is_put_off */
    FOLLOW_LIST,      /* archive_list → spans, n_spans; the core frees them */
    /* Fetches a state of `shard` from `node` that holds `at_least`, and stores it
     * → base->copies[shard], and base->rules if the copy's are newer. */
    FOLLOW_COPY,
    FOLLOW_PUT_BASE, /* base */
    FOLLOW_PRUNE     /* since_ms */
};

/* The first two kinds have one lane, the others another. A lane has one job at a time. */
enum { FOLLOW_LANES = 2 };

/* It belongs to the shell until follow_job_done, and may be used on another thread. */
struct follow_job {
    enum follow_job_kind kind;
    unsigned lane;
    struct archive_round round;
    struct archive_point *ends;
    struct archive_span *spans;
    size_t n_spans;
    struct archive_base *base;
    shard_id shard;
    node_id node;
    uint64_t at_least;
    msec_t since_ms;
    bool is_put_off;     /* archive_prepare_round took this job; the round needs another */
    atomic_bool is_void; /* the core may set it: the result will not be used */
    struct error error;
};

struct follow_status {
    bool is_ready;        /* it follows all logs */
    bool is_done;         /* no job is out, and nothing more will happen */
    msec_t restorable_ms; /* 0: none yet */
    msec_t replaced_ms;   /* the newest time of an older archive at this place; 0: there was none */
    struct error delay;   /* of a job that will be repeated; ERR_OK: none has failed */
    struct error error;   /* why it ends; ERR_OK: finished, or stopped while it followed */
};

struct follow;

/* Aborts when memory runs out. */
struct follow *follow_open(const struct follow_options *o);
/* No job may be running. Accepts NULL. */
void follow_close(struct follow *f);

/* A whole message from that node. */
void follow_receive(struct follow *f, msec_t now, node_id from, struct bytes message);
/* A hint that the requests to that node will get no answer. */
void follow_node_lost(struct follow *f, msec_t now, node_id node, const struct error *why);
void follow_job_done(struct follow *f, msec_t now, struct follow_job *job);
/* Asks for a last round, and then the end. May be repeated. */
void follow_stop(struct follow *f, msec_t now);

/* Returns when the next step is due without events. */
msec_t follow_step(struct follow *f, msec_t now);
/* The message may get lost. It is borrowed until the next step. False: there are no more. */
bool follow_next_message(struct follow *f, node_id *to, struct bytes *message);
/* NULL: there are no more. */
struct follow_job *follow_next_job(struct follow *f);

/* Borrowed; it changes with follow_receive. */
const struct cluster_map *follow_map(const struct follow *f);
struct follow_status follow_get_status(const struct follow *f);

#endif
