/* Lifts the feed's own withdrawal once a missing row is back, or a closed member is merged with an
 * open one. Passes on the noes of erased rows (docs/internals/sql-rows.md). */
#include "sync_internal.h"

#include <base/order.h>
#include <formats/value.h>
#include <oneid/consent.h>

#include <inttypes.h>
#include <stdio.h>

/* Is it stored under another identity in the namespace of `member`, which may be NULL? */
static bool is_of_other(const struct oneid_consent_statement *said,
                        const struct oneid_identity *member)
{
    return member && said->id.ns && strcmp(said->id.ns, member->ns) == 0 &&
           !is_same_str(said->id.value, member->value);
}

/* The time of the feed's last withdrawal, if nothing else stands against the yes. Otherwise 0. A
 * closed row's withdrawal counts as the feed's only for another member, `merged`, and its yeses do
 * not count for that one. */
static msec_t find_withdrawal(const struct oneid_consents *all, const char *name,
                              struct oneid_str source, const struct oneid_identity *merged)
{
    msec_t own_ms = 0, no_ms = INT64_MIN, yes_ms = INT64_MIN + 1;
    for (size_t i = 0; i < all->n_statements; i++) {
        const struct oneid_consent_statement *said = all->statements[i];
        if (!sync_is_within(name, said->name) &&
            (said->is_given || !sync_is_within(said->name, name)))
            continue;
        if (said->is_given) {
            if (said->at_ms && said->at_ms <= said->received_ms && !is_of_other(said, merged) &&
                !is_same_str(said->proof, oneid_str_of(SENT_PROOF_RETURNED)))
                yes_ms = max_i64(yes_ms, said->at_ms);
        } else if (is_same_str(said->source, source) &&
                   (is_same_str(said->proof, oneid_str_of(SENT_PROOF_MISSING)) ||
                    (is_same_str(said->proof, oneid_str_of(SENT_PROOF_CLOSED)) &&
                     is_of_other(said, merged)))) {
            own_ms = max_i64(own_ms, said->at_ms);
        } else {
            no_ms = max_i64(no_ms, said->at_ms ? said->at_ms : said->last_received_ms);
        }
    }
    return no_ms < yes_ms && yes_ms <= own_ms ? own_ms : 0;
}

static struct oneid_consent lift(const char *name, msec_t withdrawn_ms, struct arena *arena)
{
    char *at = difference_alloc(arena, DECIMAL_TEXT_MAX, 1);
    (void)snprintf(at, DECIMAL_TEXT_MAX, "%" PRId64, withdrawn_ms + 1);
    return (struct oneid_consent){difference_text(arena, oneid_str_of(name)), true,
                                  oneid_str_of(at), oneid_str_of(SENT_PROOF_RETURNED)};
}

void sync_lift_missing(const struct schema *s, const struct oneid_consents *all,
                       struct arena *arena, struct oneid_event *e)
{
    struct oneid_consent *yeses = difference_alloc(arena, s->n_consents + 1, sizeof *yeses);
    e->consents = yeses;
    for (const struct schema_consent *k = s->consents; all && k != s->consents + s->n_consents;
         k++) {
        const msec_t ms = k->n_channels ? 0 : find_withdrawal(all, k->name, e->source, NULL);
        if (ms)
            yeses[e->n_consents++] = lift(k->name, ms, arena);
    }
}

enum error_code sync_return_consents(struct sync *s, const struct sync_task *t, struct error *err)
{
    const sql_sent *own = t->d.own;
    if (!t->sends || !t->reads_row || t->is_stopped || t->is_erased || difference_is_closed(own) ||
        !difference_has_changed(own, DIFFERENCE_CELL_CLOSED))
        return ERR_OK;
    const struct csv_event *row = query_row_read(s->file, t->out->row, &(struct complaint){0});
    if (!row || row->event.n_consents == 0)
        return ERR_OK;
    const struct oneid_identity member = {own->ns, oneid_str_of(own->identity)};
    struct oneid_consent *yeses = difference_alloc(&s->arena, row->event.n_consents, sizeof *yeses);
    struct oneid_event e = {.size = sizeof e,
                            .ids = &member,
                            .n_ids = 1,
                            .source = oneid_str_of(own->source),
                            .message_id = difference_message_id(sync_stamp(s, t), "back",
                                                                t->entry->revision, &s->arena),
                            .consents = yeses,
                            .spares_erased = true};
    struct oneid_result *r = oneid_wait(oneid_get_consents(s->client, &member, 0, 0));
    const struct oneid_consents *all = oneid_result_consents(r);
    for (size_t i = 0; all && i < row->event.n_consents; i++) {
        const struct oneid_consent *c = &row->event.consents[i];
        const msec_t withdrawn_ms = c->is_given ? find_withdrawal(all, c->name, e.source, NULL) : 0;
        if (withdrawn_ms)
            yeses[e.n_consents++] = lift(c->name, withdrawn_ms, &s->arena);
    }
    if (handover_end(r, err) != ERR_OK)
        return err->code;
    return e.n_consents ? handover_end(oneid_wait(oneid_ingest(s->client, &e, 0)), err) : ERR_OK;
}

/* The event lies under the open member, so an unlink closes the other one again. It is dated just
 * after the closed row's revision. A deleted row's closing may rank lower, but the closed row then
 * closes again, from the new revision that it gets when it is spared. */
static enum error_code reopen(struct sync *s, const struct sync_task *t,
                              const struct oneid_identity *member, struct error *err)
{
    const struct oneid_str tag = oneid_str_of("closed");
    struct oneid_consent *yeses = difference_alloc(&s->arena, s->schema->n_consents, sizeof *yeses);
    struct oneid_event e = difference_event_for(t->base.sent, &s->arena);
    e.message_id =
        difference_message_id(sync_stamp(s, t), "open", (uint64_t)clock_wall_us(), &s->arena);
    e.ts_ms = (int64_t)(t->entry->revision / 1000) + 2;
    e.ids = member;
    e.tags_remove = &tag;
    e.n_tags_remove = 1;
    e.consents = yeses;
    struct oneid_result *r = oneid_wait(oneid_get_consents(s->client, member, 0, 0));
    const struct oneid_consents *all = oneid_result_consents(r);
    for (size_t k = 0; all && k < s->schema->n_consents; k++) {
        const char *name = s->schema->consents[k].name;
        bool has_yes = false;
        for (size_t i = 0; i < all->n_statements; i++)
            has_yes |= all->statements[i]->is_given &&
                       sync_is_within(name, all->statements[i]->name) &&
                       !is_of_other(all->statements[i], member);
        const msec_t withdrawn_ms = has_yes ? find_withdrawal(all, name, e.source, member) : 0;
        if (withdrawn_ms)
            yeses[e.n_consents++] = lift(name, withdrawn_ms, &s->arena);
    }
    return handover_end(r, err) ? err->code
                                : handover_end(oneid_wait(oneid_ingest(s->client, &e, 0)), err);
}

enum error_code sync_reopen_merged(struct sync *s, const struct sync_task *t,
                                   struct oneid_result *profile, bool *is_open, struct error *err)
{
    const struct oneid_identity *own = difference_event_for(t->base.sent, &s->arena).ids;
    const struct oneid_profile *p = oneid_result_profile(profile);
    enum error_code rc = ERR_OK;
    for (size_t i = 0; p && i < p->n_ids && rc == ERR_OK; i++) {
        const struct oneid_identity *id = &p->ids[i];
        bool has_row = false;
        if (strcmp(id->ns, own->ns) == 0 && !is_same_str(id->value, own->value))
            rc = handover_has_open_row(
                &s->handover, s->query,
                difference_digest(s->schema, id, &s->arena, &(struct bytes){0}), SENT_FLAG(MISSING),
                &has_row, err);
        if (has_row)
            rc = reopen(s, t, id, err);
        *is_open |= has_row;
    }
    return handover_end(profile, err) ? err->code : rc;
}

/* The entry has no cells, so each version says its noes. Only its flag tells that it was closed. */
enum error_code sync_reach_returned(struct sync *s, struct sync_task *t, struct error *err)
{
    const struct query_row *row = s->file && s->file->is_of_members ? t->out->row : NULL;
    const struct oneid_identity *id = row ? query_row_read_strongest(s->file, row) : NULL;
    struct bytes value;
    if (!id || !t->entry->own ||
        difference_digest(s->schema, id, &s->arena, &value) != t->entry->own->person)
        return ERR_OK;
    sql_sent own = {
        GENERATED(sql_sent), .ns = difference_text(&s->arena, oneid_str_of(id->ns)),
        .identity =
            difference_text(&s->arena, (struct oneid_str){(const char *)value.data, value.len}),
        .source = difference_text(&s->arena, oneid_str_of(s->file->map.source)), .changes = 1};
    const bool is_closed = query_row_is_closed(s->file, row);
    const bool turns = is_closed != (!t->out->is_new && sync_has_flag(t, SYNC_FLAG_CLOSED));
    const struct oneid_event *no = query_row_read_opt_out(s->file, row);
    bool is_spared = false;
    t->entry->flags ^= turns ? SYNC_FLAG_CLOSED : 0;
    if (!turns && (is_closed || !no))
        return ERR_OK;
    struct oneid_event e = difference_event_for(&own, &s->arena);
    struct oneid_result *r = oneid_wait(oneid_get(s->client, e.ids, 0, 0));
    const bool has_returned = oneid_result_profile(r) != NULL;
    if (handover_end(r, err) ||
        (has_returned && handover_is_open(&s->handover, s->query, &own, &is_spared, err)))
        return err->code;
    e.consents = no ? no->consents : NULL;
    e.n_consents = no ? no->n_consents : 0;
    e.message_id =
        difference_message_id(sync_stamp(s, t), "no", (uint64_t)clock_wall_us(), &s->arena);
    own.cells = &(uint32_t){DIFFERENCE_CELL_CLOSED};
    own.cell_hashes = &(uint64_t){1};
    own.n_cells = own.n_cell_hashes = is_closed;
    difference_repeat_cell(&own, DIFFERENCE_CELL_CLOSED, &s->arena);
    if (turns && !is_spared)
        difference_select_cells(s->file, &own, clock_wall_ms(), false, &s->arena, &e);
    return has_returned ? handover_end(oneid_wait(oneid_ingest(s->client, &e, 0)), err) : ERR_OK;
}
