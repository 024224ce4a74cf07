/* An event as an application writes it, checked against the schema and made ready for the ingest
 * saga: names become ids, identities are normalised and ordered, traits, tags and counters become
 * facts.
 *
 * Parts that do not fit the schema are left out and told one by one: the rest of the event counts.
 * Where the rules are strict they refuse it. A spend that does not fit always refuses it.
 *
 * Pure but for the process's time zone. One thread for each call. */
#ifndef PREPARE_PREPARE_H
#define PREPARE_PREPARE_H

#include <base/arena.h>
#include <base/clock.h>
#include <base/error.h>
#include <proto/request.h>
#include <merge/saga.h>

/* What an event may say of the future: more is a broken clock, and would win over all that comes.
 */
enum { EVENT_FUTURE_MAX_MS = MSEC_PER_DAY };

/* Says which part was left out, and why; names, never values. Borrowed for the call. */
typedef void (*prepare_ignored_cb)(void *ctx, struct bytes source, const char *what);

struct prepare_rules {
    const struct schema *schema;
    bool is_strict;
    msec_t earliest_ms; /* no event is older */
    msec_t now_ms;      /* the cluster's time */
    msec_t client_ms;   /* the client's clock when it sent the event; 0: it did not say */
    prepare_ignored_cb on_ignored;
    void *ctx;
};

/* Of an event that request_check has taken.
 * Fills `out` (hints are left NULL), and `*n_ignored` with the number of parts that were left out.
 * All of it lives in `arena` or borrows from `e`. Refuses the event as a whole with a text that
 * says which part is wrong and what was expected, without its value: ERR_INVALID, ERR_UNKNOWN_NAME,
 * ERR_TOO_LARGE, ERR_NO_IDENTITY, ERR_NOMEM. Blocked and ill-formed identity values do not refuse
 * it as long as another identity is left: they become skips. */
enum error_code prepare_event(const struct event_message *e, const struct prepare_rules *rules,
                              struct arena *arena, struct saga_ingest *out, uint32_t *n_ignored,
                              struct error *err);

/* When the event happened. ERR_INVALID: the text says how the time was understood. */
enum error_code prepare_time(const struct event_message *e, const struct prepare_rules *rules,
                             msec_t *out, struct error *err);

/* Moves all that a prepared event points to into one piece of `arena`, for a saga that outlives the
 * message, with room for its hints, which are returned to be filled. NULL: no memory, `in` is left
 * as it was. */
one_id *prepare_keep(struct saga_ingest *in, struct arena *arena);

/* One identity of a question. ERR_UNKNOWN_NAME, ERR_INVALID (blocked, ill-formed), ERR_NOMEM. */
enum error_code prepare_identity(const struct named_identity *i, const struct schema *schema,
                                 struct arena *arena, struct identity *out, struct error *err);

#endif
