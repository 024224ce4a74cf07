/* Keeps the router's copy of the columns that earning rules and coupons test. While there are any,
 * a round reads the changes from shard 0 each second. A further column makes a whole new copy.
 *
 * Most points stay as they were judged, so an event first waits for a round if it may be ahead of
 * the copy: if a value is missing, or if it begins an import. Nothing waits while shard 0 is
 * silent, and only imports wait for a long round. An event is then judged by the copy as it is, or
 * gets ERR_BUSY if that lacks a column. */
#ifndef ROUTE_TABLE_SYNC_H
#define ROUTE_TABLE_SYNC_H

#include "kind_sync.h"

#include <lookup/draft.h>
#include <proto/judged_rows.h>

enum { TABLE_SYNC_IMPORTS = 16 };

struct table_sync {
    struct gathers *gathers;
    const struct kind_sync *kind_sync;
    struct judged_rows rows;
    uint64_t n_copies;    /* that `rows` has had */
    uint32_t seen_schema; /* the columns of this schema, and of so many changes of kinds, */
    uint64_t seen_kinds;  /* are wanted */
    uint32_t imports[TABLE_SYNC_IMPORTS]; /* the copy is newer than the beginnings of these */
    size_t n_imports;                     /* ever */

    struct lookup_draft *draft; /* of the next copy; NULL between two versions */
    size_t n_asked;             /* of the columns in `rows` */
    uint32_t generation;
    uint64_t after; /* the draft, or else the copy, has the changes up to this one */
    uint64_t begun; /* as in the last reply */

    struct waiters singles, importing;
    uint64_t n_rounds; /* that have begun */
    struct ref task;   /* of the last round */
    struct asks asks;
    struct buf content;
    msec_t round_ms;  /* when a round is due without a waiting event */
    msec_t silent_ms; /* when shard 0 counts as silent, unless it answers */
    msec_t long_ms;   /* when the round counts as long */
    bool is_silent, is_long;
};

void table_sync_init(struct table_sync *s, const struct kind_sync *kind_sync);
/* After tasks_close. Accepts a zeroed one. */
void table_sync_close(struct table_sync *s);

/* Call it before an event is prepared with `rows`. */
void table_sync_begin(struct table_sync *s, const struct task *t, const struct request *q);
/* Call it afterwards. True: as with kind_sync_defer. */
bool table_sync_defer(struct table_sync *s, struct task *t, const struct request *q);

/* Begins a round if one is due. */
void table_sync_tick(struct table_sync *s);
msec_t table_sync_wake_ms(const struct table_sync *s);

#endif
