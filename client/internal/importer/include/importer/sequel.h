/* The messages that follow a row's own event: the parts that count once by rules of their own.
 * Each has its own message id, so an interrupted import can be run again (docs/csv.md). */
#ifndef IMPORTER_SEQUEL_H
#define IMPORTER_SEQUEL_H

#include <importer/reconciliation.h>
#include <base/bytes.h>
#include <base/decimal.h>
#include <cluster/schema.h>
#include <oneid/oneid.h>

/* Of one row. */
struct sequel_plan {
    const struct oneid_value *balances; /* their names must outlive the sequel */
    size_t n_balances;
    const char *as_of; /* their time, which must outlive the sequel; NULL: that of the row */
    size_t n_expiring; /* these two are as in struct csv_event */
    struct oneid_str last_day;
    /* A person gets each of their elements from one list only. Names are as for balances. */
    const struct oneid_value *sets;
    size_t n_sets;
    /* Of the mapping, if the row's message id stays when that is corrected; else 0. */
    uint64_t mapping;
    uint64_t row;       /* names it under every mapping, if it has a time; else 0 */
    bool frees_receipt; /* a removal. Its last identity is the receipt, whose next rows must wait */
    bool counts;        /* the row has a plain event or a counter */
    bool adds;          /* it has a counter, and a message id that `event` or `key` would change */
    bool has_seq;       /* its `seq` is the key of events, not a declared field */
    bool has_words;     /* it has consents, or is a list's row with tags */
    bool is_opt_out;    /* the row is refused or left out, and the event has only its noes */
    bool may_reuse_id;  /* a ledger's change under the table's own id: see reuse.h */
    bool is_insert;     /* and the database has inserted it */
    struct oneid_value refunded; /* these four are as in struct csv_event */
    struct oneid_str refunded_at;
    const decimal_t *returned;
    size_t n_returned;
    const char *key; /* the name of the event's key, with `refunded`; it must outlive the sequel */
    const char *scopes[RECORD_KEY_PARTS_MAX - 1]; /* and of its other parts, or NULL */
    uint64_t restating; /* salts the id under which its tags and consents follow; 0: they do not */
    /* The row hold that has this version's cells; `hold_revision` 0: none. */
    uint64_t hold_id, hold_check, hold_revision;
    struct bytes number_eraser;    /* as in struct envelope_held */
    struct reconciled_share share; /* of the file's totals */
    int64_t sent_us;               /* the stamp of the refund; 0: the client stamps it */
};

/* Of one import. */
struct sequels {
    struct oneid_client *client; /* for look-ups, which must see all of a person */
    /* The client for one event. `ctx` is that of sequel_plan. */
    struct oneid_client *(*writer)(void *ctx);
    /* Called once for each sequel_run. `r`: an answer that is not ONEID_OK, or NULL. `code` is not
     * ONEID_OK if a call could not be made. */
    void (*on_end)(void *ctx, const struct oneid_result *r, enum oneid_code code);
    /* Of a refund, or of the row's traits when they follow, if the row has asked for its own. */
    void (*on_effect)(void *ctx, const struct oneid_effect *e);
    /* Of a message that has some (proto/doubt.h). */
    void (*on_doubts)(void *ctx, const struct oneid_outcome *out);
    /* Of a balance that has never counted, because its identity has had another person's. */
    void (*on_withheld)(void *ctx, uint64_t one_id, const struct oneid_value *balance);
    uint64_t balances_opened, balances_kept;
    uint64_t balances_opened_before; /* among the kept ones */
    uint64_t tags_withheld;          /* or elements: the person has lost them in another way */
    uint64_t consents_withheld;      /* a yes that has not lifted a no */
    uint64_t counted; /* duplicates with an event or a counter, which no mapping changes */
    uint64_t added;   /* rows that have added to a counter, under an id of their cells */
    uint64_t ignored, refused;
};

/* Zero it to start. It serves one row after another. */
struct sequel {
    struct sequels *all;
    void *ctx;
    struct buf balances; /* struct oneid_value */
    struct buf elements; /* of sets: each is its text, and then a struct listed */
    uint64_t mapping, row_name;
    uint32_t rank; /* of the mapping among those that the row has come with */
    struct oneid_value refunded;
    char refunded_at[sizeof "2024-01-31T06:00:00.000000000+08:00"];
    struct buf returned; /* decimal_t */
    const char *key, *scopes[RECORD_KEY_PARTS_MAX - 1];
    size_t n_expiring;
    char last_day[sizeof "2024-01-31"];
    uint64_t restating;
    bool checks_words; /* a look-up is to tell whether the row's yes has counted */
    char as_of[64];    /* empty: none */
    int64_t sent_us;
    bool counts, adds, has_seq, has_words, lacks_element;
    bool owes_values;           /* the row's traits and tags are still to follow */
    bool meets_erased;          /* a balance was refused as that of an erased person */
    bool tests_balances;        /* by a look-up, and not at the shard */
    struct oneid_value balance; /* the one that is being opened */
    struct oneid_result *row, *profile;
};

/* Copies the plan. */
void sequel_plan(struct sequel *s, struct sequels *all, const struct sequel_plan *plan, void *ctx);
/* `r`: the answer to the row's event, with ONEID_OK. */
void sequel_run(struct sequel *s, const struct oneid_result *r);
void sequel_close(struct sequel *s);

#endif
