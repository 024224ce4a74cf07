/* The list of what was refused or ignored: for each source and reason a count, with its first and
 * last time. Reasons have names, never values.
 *
 * Routers and gateways count in an outbox, and report to shard 0, which keeps the cluster's list.
 * The list is bounded. A row that must make room adds its count to the *rest* of its source, so
 * the sums stay exact. Replicas must agree on that row: a change here needs new rules.
 *
 * No I/O; one thread. Aborts when memory runs out. */
#ifndef PROTO_IGNORED_H
#define PROTO_IGNORED_H

#include <base/clock.h>
#include <base/coded.h>
#include <proto/generated.h>

#include <oneid/v1/status.pb-c.h>

enum {
    IGNORED_WHAT_MAX = 160, /* bytes; a longer reason is cut */
    IGNORED_SOURCES = 256,
    IGNORED_ROWS = 1024, /* without the rests */
    IGNORED_ROWS_OF_SOURCE = 256,
    IGNORED_SENDERS = 256,
    IGNORED_PACKED_MAX = 384 << 10,
    IGNORED_KEEP_DAYS = 30,  /* since a row was last seen */
    IGNORED_REPORT_MS = 1000 /* between two reports of a process */
};

/* Begins the reason of an HTTP request that has failed as a whole; one such reason. */
#define IGNORED_REQUEST "refused request: "
#define IGNORED_NO_PATH CODED(no_such_path, "there is no such path")

/* Zero it. */
struct ignored {
    struct buf sources;
    size_t n_rows;
};

void ignored_free(struct ignored *g);
/* An empty `what` counts for the source's rest. */
void ignored_note(struct ignored *g, struct bytes source, struct bytes what, uint64_t count,
                  msec_t now_ms);
/* Counts "refused: " and the reason. */
void ignored_note_refusal(struct ignored *g, struct bytes source, struct bytes reason,
                          msec_t now_ms);
void ignored_add(struct ignored *g, const Oneid__V1__StatusIgnored *row);
void ignored_merge(struct ignored *g, const struct ignored *from);
/* All rows and rests, without senders. They live in `arena`, and borrow from `g`. */
Oneid__V1__IgnoredList ignored_rows(const struct ignored *g, struct arena *arena);
/* As generated_unpack; it also checks the numbers of rows and senders. */
Oneid__V1__IgnoredList *ignored_unpack(struct bytes packed, struct arena *arena, struct error *err);
/* Writes the senders to remember after a report of `sender`, the newest first, and returns their
 * number. 0: that report has counted before. */
size_t ignored_admit_sender(Oneid__V1__IgnoredSender *const *known, size_t n_known,
                            Oneid__V1__IgnoredSender *sender,
                            Oneid__V1__IgnoredSender *out[IGNORED_SENDERS]);

/* A process's counts that shard 0 has not confirmed. Zero it. */
struct ignored_outbox {
    struct ignored open; /* count here */
    struct buf report;   /* a packed IgnoredList: send it until it is confirmed. Empty: none */
    uint64_t sender;     /* set it before the first seal: random, so another in each process */
    uint64_t number;     /* of the latest report */
};

static inline bool ignored_is_empty(const struct ignored *g)
{
    return g->sources.len == 0;
}
/* Moves the open counts into the next report. The last one must be confirmed. */
void ignored_seal(struct ignored_outbox *o);
void ignored_confirm(struct ignored_outbox *o);
void ignored_outbox_free(struct ignored_outbox *o);

#endif
