/* Checks an application's event against the schema and prepares it for the ingest saga: names
 * become ids, identities are normalised and ordered, traits, tags and counters become facts.
 *
 * A part that cannot be stored refuses the event, unless nothing is lost with it, as with a blank
 * value. In the events of SDKs and public sources, and in all before RULES_ONE_MODEL, such parts
 * are left out and reported one by one, unless the rules are strict or the event has a One-ID. An
 * invalid spend always refuses the event. So does an invalid counter or amount, unless the rules
 * ignore it or the event has `keeps_rest`. Such an event also counts without money in an unknown
 * currency, without an invalid key of a new record, and at last without its whole behaviour.
 *
 * A version of a record that lacks a figure of its own never replaces a complete one. A line's
 * figure is the record's own only if the record has no amount.
 *
 * Pure except for the process's time zone. One thread for each call. */
#ifndef PREPARE_PREPARE_H
#define PREPARE_PREPARE_H

#include <base/arena.h>
#include <base/clock.h>
#include <base/error.h>
#include <proto/request.h>
#include <merge/saga.h>

/* How far in the future an event may be. A later time comes from a broken clock, and would override
 * all later events. */
enum { EVENT_FUTURE_MAX_MS = MSEC_PER_DAY };

/* Reports which part was left out, and why, with names but never values. Borrowed for the call. */
typedef void (*prepare_ignored_cb)(void *ctx, struct bytes source, const char *what);

struct coupon_kinds;
struct hashers;
struct judged_rows;

struct prepare_rules {
    const struct schema *schema;
    const struct hashers *hashers; /* of the schema (hashes.h); NULL: it has none */
    struct coupon_kinds *kinds;    /* proto/coupon_kinds.h; NULL: there are none */
    struct judged_rows *rows;      /* proto/judged_rows.h; NULL: there are none */
    bool is_strict;
    bool refuses_loss;       /* the cluster has RULES_ONE_MODEL */
    bool bars_coupons;       /* the sender's key may neither give nor use one */
    bool is_confined;        /* its caller has a scope */
    bool bars_grant;         /* it may give no level or card */
    bool compares_cells;     /* the shards remember what lists have said (proto/said.h) */
    bool ignores_unreadable; /* counters and amounts */
    msec_t earliest_ms;      /* older events are refused */
    msec_t now_ms;           /* the cluster's time */
    msec_t client_ms;        /* the client's clock when it sent the event; 0: unknown */
    int64_t receipt_us;      /* `now_ms` in microseconds, made greater for each event; 0: not so */
    prepare_ignored_cb on_ignored;
    void *ctx;
    bool makes_patches; /* see struct version; needs RULES_ONE_MODEL */
};

/* Prepares an event that passed request_check. Fills `out` (hints stay NULL) and sets `*n_ignored`
 * to the number of parts left out. The result lives in `arena` or borrows from `e`. ERR_INVALID,
 * ERR_UNKNOWN_NAME, ERR_TOO_LARGE, ERR_NO_IDENTITY and ERR_NOMEM refuse the whole event; the text
 * names the wrong part and what was expected, never its value. Blocked and malformed identities
 * become skips, as long as one usable identity remains. ERR_UNAVAILABLE as in hashes.h. */
enum error_code prepare_event(const struct event_message *e, const struct prepare_rules *rules,
                              struct arena *arena, struct saga_ingest *out, uint32_t *n_ignored,
                              struct error *err);
/* Sets `shared_ids` and `shared_noes` of a prepared event. False: no memory. */
bool prepare_shared_no(const struct schema *schema, struct arena *arena, struct saga_ingest *in);

/* For an event that prepare_event has refused: prepares its identities and its withdrawals of
 * consent alone, in a scope of their own. False: it has none, or names nobody. */
bool prepare_withdrawal(const struct event_message *e, const struct prepare_rules *rules,
                        struct arena *arena, struct saga_ingest *out);

/* An error's text for the list of refusals: without the time that it quotes. The result is `text`,
 * or lives in `room`. */
struct bytes prepare_without_values(struct bytes text, char *room, size_t size);

/* When the event happened. ERR_INVALID: the text says how the time was understood. */
enum error_code prepare_time(const struct event_message *e, const struct prepare_rules *rules,
                             msec_t *out, struct error *err);

/* Copies a prepared event's data into one block of `arena`, for a saga that outlives the message.
 * Returns the hints array for the caller to fill. NULL: no memory; `in` is unchanged. */
one_id *prepare_keep(struct saga_ingest *in, struct arena *arena);

/* Prepares one identity of a request. ERR_UNKNOWN_NAME, ERR_INVALID (blocked, malformed),
 * ERR_NOMEM. */
enum error_code prepare_identity(const struct named_identity *i, const struct schema *schema,
                                 struct arena *arena, struct identity *out, struct error *err);

#endif
