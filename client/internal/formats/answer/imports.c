#include <formats/imports.h>

#include <base/decimal.h>
#include <client/campaigns.h>
#include <formats/statement.h>

#include <inttypes.h>
#include <string.h>

enum { ID_DIGITS_MAX = 10 };

bool imports_parse_id(struct bytes text, uint32_t *id)
{
    uint64_t n = 0;
    if (text.len > ID_DIGITS_MAX)
        return false;
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < '0' || text.data[i] > '9')
            return false;
        n = n * 10 + (uint64_t)(text.data[i] - '0');
    }
    *id = (uint32_t)n;
    return n > 0 && n <= UINT32_MAX;
}

void imports_emit_id(struct emit *e, const char *key, uint32_t id)
{
    char text[ID_DIGITS_MAX + 1];
    (void)snprintf(text, sizeof text, "%" PRIu32, id);
    emit_string(e, key, text);
}

static void emit_entry(struct emit *e, const struct oneid_import *import)
{
    imports_emit_id(e, "id", import->id);
    emit_string(e, "state", oneid_import_state_name(import->state));
    emit_integer(e, "began", import->began_ms);
    emit_string(e, "sender", import->sender);
    emit_string(e, "file", import->file);
    if (import->has_ended) {
        emit_unsigned(e, "rows", import->rows);
        emit_bool(e, "complete", import->is_complete);
    } else {
        emit_null(e, "rows");
        emit_null(e, "complete");
    }
    emit_string(e, "undo_until", statement_date(import->last_day).text);
    if (import->undone_ms) {
        emit_string(e, "undone_by", import->undone_by);
        emit_integer(e, "undone", import->undone_ms);
    } else {
        emit_null(e, "undone_by");
        emit_null(e, "undone");
    }
}

void imports_emit_one(struct emit *e, const char *key, const struct oneid_import *import)
{
    emit_object(e, key);
    emit_entry(e, import);
    if (import->state == ONEID_IMPORT_UNDOING)
        emit_unsigned(e, "people_left", import->people_left);
    emit_end(e);
}

void imports_emit_list(struct emit *e, const struct oneid_imports *list)
{
    emit_object(e, NULL);
    emit_array(e, "imports");
    for (size_t i = 0; i < list->n_imports; i++) {
        emit_object(e, NULL);
        emit_entry(e, list->imports[i]);
        emit_end(e);
    }
    emit_end(e);
    emit_end(e);
}

/* --- the preview --- */

bool imports_next_event(const struct oneid_undo_preview *p, struct imports_event *event)
{
    size_t i = event->end;
    if (i == p->n_amounts || !p->amounts[i]->event)
        return false;
    *event = (struct imports_event){.name = p->amounts[i]->event, .first = i};
    for (; i < p->n_amounts && p->amounts[i]->event; i++) {
        if (strcmp(p->amounts[i]->event, event->name) != 0)
            break;
        if (!p->amounts[i]->field)
            event->count = p->amounts[i]->amount;
    }
    event->end = i;
    return true;
}

static void emit_event(struct emit *e, const struct oneid_undo_preview *p,
                       const struct imports_event *event)
{
    emit_object(e, NULL);
    emit_string(e, "event", event->name);
    emit_integer(e, "count", event->count);
    emit_object(e, "sums");
    for (size_t i = event->first; i < event->end; i++) {
        char text[DECIMAL_TEXT_MAX];
        (void)decimal_format(p->amounts[i]->amount, text);
        if (p->amounts[i]->field)
            emit_digits(e, p->amounts[i]->field, bytes_of_str(text));
    }
    emit_end(e);
    emit_end(e);
}

static void emit_amounts(struct emit *e, const struct oneid_undo_preview *p)
{
    emit_array(e, "events");
    for (struct imports_event event = {0}; imports_next_event(p, &event);)
        emit_event(e, p, &event);
    emit_end(e);
    emit_object(e, "counters");
    for (size_t i = 0; i < p->n_amounts; i++) {
        if (p->amounts[i]->counter)
            emit_integer(e, p->amounts[i]->counter, p->amounts[i]->amount);
    }
    emit_end(e);
}

struct oneid_call *imports_ask_campaigns(struct oneid_client *c)
{
    const Oneid__V1__CampaignQuery q = {GENERATED(campaign_query), .state = CAMPAIGN_RUNNING,
                                        .limit = IMPORTS_CAMPAIGNS_NAMED};
    return campaigns_list(c, &q, 0);
}

void imports_take_campaigns(const struct oneid_result *r, struct imports_campaigns *out)
{
    const Oneid__V1__CampaignPage *page = campaigns_of(r);
    *out = (struct imports_campaigns){.count = page ? page->running : 0};
    for (size_t i = 0; page && i < page->n_campaigns && i < IMPORTS_CAMPAIGNS_NAMED; i++)
        (void)snprintf(out->names[out->n_named++], sizeof *out->names, "%s",
                       page->campaigns[i]->name);
}

static void emit_campaigns(struct emit *e, const struct imports_campaigns *c)
{
    if (c->count == 0)
        return;
    emit_object(e, "campaigns");
    emit_unsigned(e, "count", c->count);
    emit_array(e, "first");
    for (size_t i = 0; i < c->n_named; i++)
        emit_string(e, NULL, c->names[i]);
    emit_end(e);
    emit_end(e);
}

void imports_emit_preview(struct emit *e, const char *key, const struct oneid_undo_preview *p,
                          const struct imports_campaigns *campaigns)
{
    emit_object(e, key);
    emit_unsigned(e, "people", p->people);
    emit_unsigned(e, "people_gone", p->people_gone);
    emit_unsigned(e, "people_parted", p->people_parted);
    emit_unsigned(e, "people_changed", p->people_changed);
    emit_unsigned(e, "identities", p->identities);
    emit_unsigned(e, "links", p->links);
    if (p->lost_withdrawals > 0)
        emit_unsigned(e, "lost_withdrawals", p->lost_withdrawals);
    if (p->with_gifts > 0) {
        emit_object(e, "gifts");
        emit_unsigned(e, "people", p->with_gifts);
        emit_integer(e, "points", p->gift_points);
        emit_end(e);
    }
    if (p->changed_orders > 0)
        emit_unsigned(e, "changed_orders", p->changed_orders);
    if (p->with_exits > 0)
        emit_unsigned(e, "exits", p->with_exits);
    emit_campaigns(e, campaigns);
    if (p->mismatched_coupons > 0) {
        emit_object(e, "mismatched_coupons");
        emit_unsigned(e, "count", p->mismatched_coupons);
        emit_strings(e, "first", p->first_mismatched, p->n_first_mismatched);
        emit_end(e);
    }
    emit_amounts(e, p);
    emit_unsigned(e, "copies", p->copies);
    emit_array(e, "copying_imports");
    for (size_t i = 0; i < p->n_copying_imports; i++)
        imports_emit_id(e, NULL, p->copying_imports[i]);
    emit_end(e);
    emit_object(e, "stays");
    emit_unsigned(e, "spends", p->with_spends);
    emit_unsigned(e, "refused_links", p->with_refused_links);
    emit_unsigned(e, "operators", p->with_operators);
    emit_unsigned(e, "writes", p->with_writes);
    emit_unsigned(e, "limits", p->with_limits);
    emit_unsigned(e, "overdrawn", p->overdrawn);
    emit_end(e);
    emit_end(e);
}
