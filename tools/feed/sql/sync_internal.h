/* The state that the procedure (sync.c) shares with its steps (sync_*.c). */
#ifndef FEED_SQL_SYNC_INTERNAL_H
#define FEED_SQL_SYNC_INTERNAL_H

#include "handover.h"
#include "sync.h"

#include <client/sent_rows.h>

/* One key of the current page. */
struct sync_task {
    struct sync_row *out;
    Oneid__V1__SentRow *entry; /* as it was read, and then as it is written */
    struct difference_base base;
    struct difference d;
    uint64_t lacks_order; /* the One-ID that has taken its refund without the order; 0: none */
    const char *left_out; /* why the row is sent without one of its cells; may be NULL */
    Oneid__V1__SentAction action;
    bool writes;        /* the next write of the list has `action` for it */
    bool sends;         /* the entry has announced the messages of `d` */
    bool sends_no;      /* the row is refused or left out, but its opt-outs count */
    bool reads_row;     /* its own message is made from the row */
    bool has_counted;   /* its own message */
    bool has_names;     /* its `name_of` cells went to a look-up table */
    bool is_stopped;    /* its own message is refused, so its bookings are not sent */
    bool is_blocked;    /* a former record cannot be removed, so nothing else is sent */
    bool is_erased;     /* a barrier has refused it */
    bool is_spared;     /* its closing waits, because its person has an open row */
    bool has_sent_noes; /* it was spared, and the noes of that version have arrived */
    bool is_repeated;   /* its own message, after its member has been opened alone */
    bool is_filtered;   /* the database has the row, but the query's WHERE leaves it out */
    bool is_contested;  /* another member has one of its identities */
};

struct sync {
    struct oneid_client *client;
    struct feeder feeder;
    struct handover handover;
    struct buf flights; /* the messages of one round, by their lines in the feeder */

    /* Of the current page. */
    uint32_t query;
    struct query_file *file; /* NULL in sync_remove */
    const struct schema *schema;
    bool is_loading; /* the first full pass after a new or changed file */
    struct query_page page;
    struct sync_task *tasks; /* in the caller's order, so that old orders are sent first */
    size_t n_tasks;
    struct arena arena;
    struct sync_result result;
    struct arena scratch; /* of one message */

    /* sync_load has two pages. The other one trades places with the members above. */
    struct sync_other {
        struct query_page page;
        struct sync_task *tasks;
        size_t n_tasks;
        struct arena arena;
        struct sync_result result;
    } other;
    bool is_flying; /* sync_send_first has run for one of them, and sync_send_rest has not */
};

/* Fills `base` from the entry. False: that is malformed. */
bool sync_unpack_base(struct sync *s, struct sync_task *t, struct error *err);
/* NULL: it has neither. */
Oneid__V1__SentPart *sync_pack_part(struct sync *s, const sql_sent *sent, uint64_t person);
/* Changes nothing of the entry but its flags and its hash. */
void sync_mark(struct sync_task *t, uint32_t flags, uint64_t hash);
/* With `keep_deleted`, sets `is_filtered` for the page's missing rows. */
enum error_code sync_find_filtered(struct sync *s, const struct sync_query *q, struct error *err);
/* Sets the task's outcome, its next entry, and whether it sends. */
enum error_code sync_decide(struct sync *s, struct sync_task *t, const struct sync_options *o,
                            struct error *err);
enum error_code sync_spare_open_people(struct sync *s, struct error *err);
/* Makes it a loss if the row that was just read would only free identities. */
enum error_code sync_judge_drop(struct sync *s, struct sync_task *t, bool waits, struct error *err);
/* For a changed row of an erased member who has returned: sends only its noes and its closing. */
enum error_code sync_reach_returned(struct sync *s, struct sync_task *t, struct error *err);
/* Before sync_send_rest: frees the identities that the rows have dropped. */
enum error_code sync_drop_identities(struct sync *s, struct error *err);
/* After sync_send_rest: links the identities of rows that arrive closed. */
enum error_code sync_link_closed(struct sync *s, struct error *err);
/* After sync_send_rest: moves identities to and from the row's member. */
enum error_code sync_settle_identities(struct sync *s, struct sync_task *t, struct error *err);
enum error_code sync_follow_merges(struct sync *s, struct error *err);
/* Aborts when memory is out. */
void sync_open_feeder(struct sync *s);
/* Before sync_send_first: makes later passes send the twins of these rows and the refunds of moved
 * orders, and writes the entries of archived rows. */
enum error_code sync_mark_others(struct sync *s, const struct sync_options *o, struct error *err);
/* After sync_send_rest: if another profile has the receipt of a refund that `lacks_order`, the next
 * write of its entry hands it on to the receipt. */
enum error_code sync_follow_receipt(struct sync *s, struct sync_task *t, struct error *err);
/* Does the row's receipt lead to a walk-in? */
enum error_code sync_finds_walk_in(struct sync *s, const struct sync_task *t, bool *out,
                                   struct error *err);
/* Send the messages of the tasks with `sends` or `sends_no`, and note the answers in them. The
 * first returns while the rows' own messages are in flight. */
void sync_send_first(struct sync *s);
enum error_code sync_send_rest(struct sync *s, struct error *err);
/* After sync_send_rest: gives a row that was only missing its consents back. */
enum error_code sync_return_consents(struct sync *s, const struct sync_task *t, struct error *err);
/* For a closed row: lifts the closing if its person has an open row under another identity. Frees
 * `profile`, which is oneid_get's answer for the row's member. */
enum error_code sync_reopen_merged(struct sync *s, const struct sync_task *t,
                                   struct oneid_result *profile, bool *is_open, struct error *err);

static inline bool sync_has_flag(const struct sync_task *t, uint32_t flags)
{
    return (t->entry->flags & flags) != 0;
}

static inline void sync_set_action(struct sync_task *t, Oneid__V1__SentAction action)
{
    t->writes = true;
    t->action = action;
}

/* Is `name` that consent, or one of its channels? */
static inline bool sync_is_within(const char *name, const char *consent)
{
    const size_t len = strlen(consent);
    return strncmp(name, consent, len) == 0 && (name[len] == '\0' || name[len] == '.');
}

static inline bool sync_is_dry(const struct sync_options *o)
{
    return o->is_dry || o->is_preview;
}

static inline ProtobufCBinaryData sync_pack(const sql_sent *sent, struct arena *arena)
{
    uint8_t *data = difference_alloc(arena, protobuf_c_message_get_packed_size(&sent->base), 1);
    return (ProtobufCBinaryData){protobuf_c_message_pack(&sent->base, data), data};
}

static inline struct difference_stamp sync_stamp(const struct sync *s, const struct sync_task *t)
{
    return (struct difference_stamp){s->query, t->out->name, t->entry->revision};
}

#endif
