/* Refused links, shared keys and the list of docs/reference/ignored.md as JSON, for oneidctl and
 * the gateway. Each `_emit` of these writes a whole answer. */
#ifndef FORMATS_REFUSED_H
#define FORMATS_REFUSED_H

#include <base/emit.h>
#include <formats/shared_keys.h>
#include <oneid/admin.h>

/* `r` gives the cursor, and tells whether the page is partial. */
void refused_emit_links(struct emit *e, const struct oneid_result *r,
                        const struct oneid_refused_links *page);
/* The first `n` of the sorted keys. */
void refused_emit_keys(struct emit *e, const struct shared_keys *keys, size_t n, bool is_partial);

/* --- the other people of refused links: name, ask, take, settle and sift each, emit --- */

/* A shard that is down delays a person's page only by the deadline. */
enum { OTHERS_IDS_MAX = 64, OTHERS_MAX = 20, OTHERS_DEADLINE_MS = 2000 };

struct other {
    struct oneid_identity id;  /* the refused one; `ns` NULL: it is hidden */
    struct oneid_identity key; /* finds the other person */
    struct oneid_identity own; /* the link's end that was asked for */
    bool is_holder;            /* the other person has `id`; otherwise that person has given it */
    const char *reason;
    int64_t at_ms;
    uint64_t one_id; /* 0: nobody to show */
};

struct others {
    struct oneid_identity ids[OTHERS_IDS_MAX]; /* those to ask for */
    size_t n_ids;
    struct other list[OTHERS_MAX];
    size_t n;
    bool is_partial;
};

/* Borrows a few identities of each namespace, so that a thousand orders hide no phone. */
void others_name(struct others *o, const struct oneid_graph *g);
/* Needs at least one identity, and a key without permissions. */
struct oneid_call *others_ask(struct oneid_client *c, const struct others *o);
/* Borrows from the result of others_ask. It leaves out shared devices. */
void others_take(struct others *o, const struct oneid_result *r);
/* `r` resolves the key of `other`. The person `self`, and one who is listed already, are not shown.
 */
void others_settle(struct others *o, struct other *other, const struct oneid_result *r,
                   uint64_t self);
/* `r` answers oneid_ask_why of `own` and `key`. People whom an operator has parted are not shown.
 */
void others_sift(struct other *other, const struct oneid_result *r);
/* Writes the keys `refused` and `refused_partial` into an open object, if they say something. */
void others_emit(struct emit *e, const struct others *o);

struct ignored_rows {
    struct oneid_ignored *rows; /* the owner frees them; their texts are borrowed */
    size_t n;
    uint64_t others;
};

/* Aborts when out of memory. */
struct ignored_rows ignored_rows_of(const struct oneid_ignored_list *list);
/* The highest count first. */
void ignored_rows_sort(struct ignored_rows *l);
void ignored_rows_emit(struct emit *e, const struct ignored_rows *l, bool is_partial);

#endif
