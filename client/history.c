/* A person's history (history.h). */
#include "client.h"
#include "profile.h"

#include <proto/history.h>

ASSERT_ENDS_WITH(struct oneid_history_query, cursor);

static enum oneid_history_state state_of(enum history_state state)
{
    switch (state) {
    case HISTORY_STANDS:
        return ONEID_HISTORY_STANDS;
    case HISTORY_VOID:
        return ONEID_HISTORY_VOID;
    case HISTORY_REFUNDED:
        return ONEID_HISTORY_REFUNDED;
    case HISTORY_AWAITED:
        return ONEID_HISTORY_AWAITED;
    }
    return ONEID_HISTORY_OTHER;
}

static const struct oneid_line *lines_of(struct builder *b, const struct line_message *from,
                                         size_t n)
{
    struct oneid_line *to = builder_array(b, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++) {
        to[i].n_fields = values_keep_known(from[i].fields, from[i].n_fields);
        to[i].fields = builder_values(b, from[i].fields, to[i].n_fields);
    }
    return to;
}

static const struct oneid_history_refund *const *
refunds_of(struct builder *b, const struct history_refund *from, size_t n)
{
    struct oneid_history_refund *to = builder_array(b, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++)
        to[i] = (struct oneid_history_refund){builder_str(b, from[i].id), from[i].ts,
                                              from[i].amount, from[i].is_exchange};
    return POINTERS_TO(b, to, n);
}

static struct oneid_history_item item_of(struct builder *b, const struct history_item *from)
{
    struct oneid_history_item to = {
        .event = builder_text(b, from->event),
        .key = builder_str(b, from->key),
        .ts_ms = from->ts,
        .source = builder_str(b, from->source),
        .state = state_of(from->state),
        .is_corrected = from->corrected,
        .updated_ms = from->updated,
        .n_fields = values_keep_known(from->fields, from->n_fields),
        .lines = lines_of(b, from->lines, from->n_lines),
        .n_lines = from->n_lines,
        .n_counters = values_keep_known(from->counters, from->n_counters),
        .n_spends = values_keep_known(from->spends, from->n_spends),
        .refunds = refunds_of(b, from->refunds, from->n_refunds),
        .n_refunds = from->n_refunds,
        .currency = from->currency.len ? builder_text(b, from->currency) : NULL,
        .rate = from->rate};
    to.fields = builder_values(b, from->fields, to.n_fields);
    to.counters = builder_values(b, from->counters, to.n_counters);
    to.spends = builder_values(b, from->spends, to.n_spends);
    return to;
}

enum error_code history_unpack(struct builder *b, struct bytes packed, struct arena *scratch,
                               struct oneid_history_page *out, const char **cursor)
{
    struct history_page page;
    enum error_code rc = history_decode(packed, scratch, &page, NULL);
    if (rc != ERR_OK)
        return rc;
    struct oneid_history_item *items = builder_array(b, page.n_items, sizeof *items);
    for (size_t i = 0; items && i < page.n_items; i++)
        items[i] = item_of(b, &page.items[i]);
    *out = (struct oneid_history_page){
        .items = POINTERS_TO(b, items, page.n_items),
        .n_items = page.n_items,
        .currency = page.currency.len ? builder_text(b, page.currency) : NULL};
    *cursor = builder_text(b, page.cursor);
    return ERR_OK;
}

static enum error_code read_history(struct oneid_result *out, const struct response *r,
                                    struct arena *scratch)
{
    if (r->aspect != ASPECT_HISTORY)
        return ERR_MALFORMED;
    return history_unpack(&out->memory, r->view, scratch, &out->history, &out->cursor);
}

static const struct result_type HISTORY = {PART_HISTORY, read_history};

struct oneid_call *oneid_history(struct oneid_client *c, const struct oneid_identity *id,
                                 uint64_t person, const struct oneid_history_query *query,
                                 uint32_t deadline_ms)
{
    struct input in = {0};
    struct oneid_history_query q = {0};
    if (query)
        input_sized(&in, "query", query, SIZE_THROUGH(struct oneid_history_query, cursor), &q,
                    sizeof q);
    struct step s = {.request = {.type = REQUEST_HISTORY,
                                 .profile = id ? 0 : person,
                                 .events = input_texts(&in, "events", q.events, q.n_events),
                                 .n_events = q.n_events,
                                 .excluded = input_texts(&in, "excluded", q.excluded, q.n_excluded),
                                 .n_excluded = q.n_excluded,
                                 .cursor = bytes_of_str(q.cursor),
                                 .limit = q.limit,
                                 .with_last = q.with_last},
                     .type = &HISTORY};
    if (id)
        s.request.id = input_identity(&in, id);
    return client_start(c, &in, &s, deadline_ms);
}

const struct oneid_history_page *oneid_result_history(const struct oneid_result *r)
{
    return result_has(r, PART_HISTORY) ? &r->history : NULL;
}
