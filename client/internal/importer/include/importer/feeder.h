/* Sends the events of an import, many in flight, and counts the answers. It never waits: its owner
 * polls the client, and sends only while there is room. One thread. */
#ifndef IMPORTER_FEEDER_H
#define IMPORTER_FEEDER_H

#include <base/clock.h>
#include <base/emit.h>
#include <importer/balances.h>
#include <importer/effects.h>
#include <importer/lookup_queue.h>
#include <importer/parcel.h>
#include <importer/table.h>
#include <importer/twins.h>
#include <importer/waves.h>
#include <importer/window.h>
#include <proto/doubt.h>

struct feeder_plan {
    struct oneid_client *client; /* without restrictions */
    size_t in_flight;            /* 0: it adapts, and the client has WINDOW_MOST + 1 places */
    size_t n_routers;            /* of the client, if the owner asks feeder_may_send; else 0 */
    uint32_t deadline_ms;        /* of the client */
    bool keeps_texts;            /* for `refuse` */
    bool wants_effects;          /* only for an owner who may read people's data */
    bool may_not_read;           /* the owner is not told the doubts of shards */
    bool seeks_twins; /* at the end, by effects; only for an owner from whom nothing is hidden */
    void *ctx;
    /* `text` is the line; empty if it must not be stored. */
    void (*refuse)(void *ctx, uint64_t line, const struct complaint *c, struct bytes text);
    /* Tells of a cell whose row comes in without it. */
    void (*leave_out)(void *ctx, uint64_t line, const struct complaint *c);
    /* May be NULL. Gives the losses of a line's file, for a row that the cluster has not taken. */
    struct reconciled_losses *(*losses_of)(void *ctx, uint64_t line);
    /* These two may be NULL. The client for one event, in place of `client`. */
    struct oneid_client *(*writer)(void *ctx);
    /* A line is settled, or has failed. It must not close the feeder. */
    void (*on_room)(void *ctx);
    /* The same for a line of feeder_send_parcel with a tag. */
    void (*on_settled)(void *ctx, void *tag);
    /* May be NULL. Tells of the answer to a line's own event, before its sequel. */
    void (*on_answer)(void *ctx, uint64_t line, const struct oneid_result *r);
    /* May be NULL. Tells of a line's set of doubts, before it is settled. */
    void (*on_doubts)(void *ctx, uint64_t line, uint32_t doubts);
    /* May be NULL. Tells of a refund whose order this person lacks so far. */
    void (*on_unmatched)(void *ctx, uint64_t line, uint64_t one_id);
    effects_line_cb emit_line; /* NULL: a line is its number */
    /* The import's name in the cluster's list; it must outlive the feeder. NULL: no undo. */
    const char *file;
    /* May be NULL. The cluster has answered the beginning: with an import, without, or a failure.
     */
    void (*on_begun)(void *ctx);
    bool skips_erased; /* no line of an erased person is refused; all count in `erased` */
    bool is_backfill;
    /* May be NULL. Tells of a balance that has counted neither now nor before. */
    void (*withhold)(void *ctx, const struct balances_withheld *w);
};

/* The import's entry for an undo (docs/reference/undo.md). */
struct feeder_import {
    uint32_t id; /* 0: none, or not yet */
    struct oneid_date last_day;
    bool has_begun, has_ended; /* its request was made */
    bool is_complete;
    bool is_waiting;       /* for the answer to one of them */
    bool is_unlisted;      /* the beginning got no answer, so it goes on without an id */
    struct pending *first; /* the first line waits for the id */
};

/* Zero it to start. The owner only reads it. */
struct feeder {
    struct feeder_plan plan;
    struct pending *pool, *free_pending;
    size_t n_pending, n_pooled;
    struct window window;
    struct waves waves;
    struct arena arena; /* of the line that was unpacked last */
    bool is_sending_due;
    uint64_t sent, accepted, duplicates, rejected, refused_links, ignored, left_out;
    uint64_t uncertain;             /* accepted lines that may be duplicates: an answer was lost */
    uint64_t short_spends;          /* among the rejected lines */
    struct effects_tally erased;    /* rows of a list that are left out, and not rejected */
    struct effects_tally unmatched; /* refunds that found no order that counts */
    struct effects_tally unlinked;  /* rows with a link that a limit has refused */
    struct effects_tally doubts[DOUBTS];
    uint64_t opt_outs; /* rows that are refused or left out, and whose noes count */
    struct sequels sequels;
    struct effects effects;
    struct balances balances;
    struct twins twins;
    struct feeder_import import;
    struct lookup_queue lookups; /* its write in flight counts in `n_pending` */
    uint64_t unpaid, refunds_not_made, records, unsplit; /* an order of several rows is one */
    uint64_t rows, rows_left_out;                        /* of tables; see feeder_count_rows */
    uint64_t further_rows;   /* of these: all but the first of each order */
    enum oneid_code failure; /* not ONEID_OK: the import must stop */
    uint64_t open_line;      /* the first failed line */
    char why[320];           /* room for a code and an error's message */
};

/* Has a namespace's limit refused a link, as it does one between two members? */
bool feeder_meets_limit(const struct oneid_outcome *out);

/* False: out of memory. */
bool feeder_open(struct feeder *f, const struct feeder_plan *plan);
/* No line may be pending. */
void feeder_close(struct feeder *f);

/* `schema` NULL: it cannot be read. */
void feeder_know_schema(struct feeder *f, const struct schema *schema);
/* True: call feeder_know_schema before this event is sent. Never for a small import. */
bool feeder_needs_schema(const struct feeder *f, const struct oneid_event *e);

/* The first line begins the import, unless this has. False: `on_begun` is not called.
 * Until they are answered, this and the next count in `n_pending`, and leave no room. */
bool feeder_begin_import(struct feeder *f);
/* Settles twins, and tells the cluster's list how many rows the file has. A failure of these is
 * none of the import. */
void feeder_end_import(struct feeder *f, bool is_complete);

bool feeder_has_room(const struct feeder *f);
/* There is room, and the event need not wait for earlier ones, or for a larger batch. */
bool feeder_may_send(const struct feeder *f, const struct oneid_event *e);
/* These two need room. */
void feeder_send_row(struct feeder *f, const struct csv_row *row, const struct table_event *e);
/* False: the line is refused or has failed already, and `on_settled` is not called. */
bool feeder_send_parcel(struct feeder *f, uint64_t line, const struct parcel *parcel, void *tag);
/* For a row that is sent as a parcel: counts it, tells of its cells, and fills its names. False: it
 * is not sent. */
bool feeder_note_row(struct feeder *f, uint64_t line, const struct table_event *e);
/* Of each row that a table gives, with the others of its order. `e` NULL: it is refused. */
void feeder_count_rows(struct feeder *f, const struct csv_row *row, const struct table_event *e);
/* Of a line that could not be read. */
void feeder_refuse(struct feeder *f, uint64_t line, const struct complaint *c, struct bytes text);
/* The line's outcome is unknown. Only the first reason is kept. */
void feeder_fail(struct feeder *f, uint64_t line, enum oneid_code code, const char *text);
/* The same, without the code's text before the reason. */
void feeder_stop(struct feeder *f, uint64_t line, enum oneid_code code, const char *why);
/* For an owner who sends the failed lines again. No line may be pending. */
void feeder_forget_failure(struct feeder *f);

struct feeder_summary {
    uint64_t lines;
    msec_t busy_ms;
    bool is_table, is_complete;
};
/* Events a second; a whole number. */
double feeder_rate(const struct feeder *f, msec_t busy_ms);
/* These three write into an object that is open. */
void feeder_emit_import(struct emit *e, const struct feeder *f);
void feeder_emit_counts(struct emit *e, const struct feeder *f, struct feeder_summary summary);
void feeder_emit_refusal(struct emit *e, uint64_t line, const struct complaint *c,
                         struct bytes text);

#endif
