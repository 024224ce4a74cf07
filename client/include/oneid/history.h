/* liboneid: a person's history (docs/reference/orders.md#history). oneid.h has the conventions.
 * Times are ms since 1970 UTC. */
#ifndef ONEID_HISTORY_H
#define ONEID_HISTORY_H

#include <oneid/oneid.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Fields that are 0 have their defaults. */
struct oneid_history_query {
    size_t size;               /* sizeof(struct oneid_history_query) */
    const char *const *events; /* only these, at most 64; all that have a history */
    size_t n_events;
    const char *const *excluded; /* never these, at most 64 */
    size_t n_excluded;
    uint32_t limit; /* items, at most 1,000; 20 */
    /* Also shows the person's last event of each name if the history lacks it, with its time and
     * fields only. Then any name may be asked for: one that is unknown or hidden matches nothing.
     */
    bool with_last;
    const char *cursor; /* oneid_result_cursor of the page before; the newest items */
};

enum oneid_history_state {
    ONEID_HISTORY_OTHER, /* a state of a later server */
    ONEID_HISTORY_STANDS,
    ONEID_HISTORY_VOID,
    ONEID_HISTORY_REFUNDED, /* as a whole */
    ONEID_HISTORY_AWAITED   /* only refunds have come */
};

struct oneid_history_refund {
    struct oneid_str id;
    int64_t ts_ms;
    double amount;    /* what it is worth */
    bool is_exchange; /* then `amount` is negative if the customer paid more */
};

/* An event, or a record as it is now. Fields, lines and counters are net of refunds. A record that
 * is void or refunded has those from before, which count no more. */
struct oneid_history_item {
    const char *event;
    struct oneid_str key; /* empty: a plain event. Otherwise it is also the first of the fields */
    int64_t ts_ms;
    struct oneid_str source;
    enum oneid_history_state state;
    bool is_corrected;  /* it has had other content */
    int64_t updated_ms; /* of the newest version, or of the void; 0 for a plain event */
    const struct oneid_value *fields; /* ONEID_REAL and ONEID_TEXT */
    size_t n_fields;
    const struct oneid_line *lines;
    size_t n_lines;
    const struct oneid_value *counters, *spends; /* ONEID_INTEGER */
    size_t n_counters, n_spends;
    const struct oneid_history_refund *const *refunds; /* oldest first */
    size_t n_refunds;
    const char *currency; /* from which its money was converted; NULL: it was not */
    double rate;          /* one unit of that, in the page's currency */
};

struct oneid_history_page {
    const struct oneid_history_item *const *items; /* newest first */
    size_t n_items;
    const char *currency; /* of all money; NULL: the schema names none */
};

/* Gets a page of the history of `id`, or of `one_id` if `id` is NULL. `query` may be NULL. Large
 * items make a page shorter than the limit, so go on until oneid_result_cursor is "".
 * ONEID_ERR_NOT_FOUND. */
ONEID_CALL struct oneid_call *oneid_history(struct oneid_client *c, const struct oneid_identity *id,
                                            uint64_t one_id,
                                            const struct oneid_history_query *query,
                                            uint32_t deadline_ms);
ONEID_API const struct oneid_history_page *oneid_result_history(const struct oneid_result *r);

#ifdef __cplusplus
}
#endif

#endif
