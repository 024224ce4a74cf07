#include "read_back.h"

#include "difference.h"
#include "figure.h"

#include <base/wide.h>
#include <formats/value.h>
#include <health/feed_sql.h>
#include <oneid/history.h>
#include <proto/generated.h>

/* In a pass. Each takes a request for each identity, query and shard. */
enum { WIDE_SURVEYS = 2000 };

/* A row under comparison. */
struct probe {
    struct tracker *t;
    const struct query_row *row;
    const struct oneid_event *event;
    const struct oneid_identity *owner;
    const struct oneid_profile *profile;
    struct error *difference;
};

static uint64_t digest_of(const struct probe *p, const struct oneid_identity *id)
{
    return difference_digest(p->t->file.map.schema, id, &p->t->shared->arena, &(struct bytes){0});
}

static const struct schema_namespace *namespace_of(const struct probe *p,
                                                   const struct oneid_identity *id)
{
    return schema_namespace_by_name(p->t->file.map.schema, bytes_of_str(id->ns));
}

/* False: the row names nobody. */
static bool open_probe(struct probe *p)
{
    const struct csv_event *e = query_row_read(&p->t->file, p->row, &(struct complaint){0});
    p->event = e && !e->is_unpaid ? &e->event : NULL;
    for (size_t i = 0; p->event && i < p->event->n_ids; i++) {
        const struct oneid_identity *id = &p->event->ids[i];
        if (digest_of(p, id) &&
            (!p->owner || namespace_of(p, id)->priority < namespace_of(p, p->owner)->priority))
            p->owner = id;
    }
    return p->owner != NULL;
}

/* --- orders --- */

static bool is_order(const struct probe *p, const struct oneid_history_item *item)
{
    const struct schema_event *event = p->t->file.map.event;
    bool is_it = item->state == ONEID_HISTORY_STANDS || item->state == ONEID_HISTORY_REFUNDED;
    for (size_t k = 0; is_it && k <= event->n_scopes; k++) {
        const char *name = k < event->n_scopes ? event->scopes[k].field->name
                                               : schema_any_field_by_id(event, event->key)->name;
        const struct oneid_value *a = oneid_find_value(p->event->fields, p->event->n_fields, name),
                                 *b = oneid_find_value(item->fields, item->n_fields, name);
        is_it = !a || !b || is_same_str(a->text, b->text);
    }
    return is_it;
}

/* Only the month's totals judge the lines of an order with refunds, or one beyond the first page.
 */
static void judge_order(struct probe *p, const struct oneid_result *r)
{
    const struct oneid_history_page *page = oneid_result_history(r);
    bool is_found = false, is_same = false;
    for (size_t i = 0; page && i < page->n_items && !is_same; i++) {
        const struct oneid_history_item *o = page->items[i];
        if (!is_order(p, o))
            continue;
        is_found = true;
        is_same = o->n_refunds > 0 || sql_figure_has_lines(p->row->figure, o->lines, o->n_lines);
    }
    if (page && !is_found && oneid_result_cursor(r)[0])
        return;
    p->t->report->reading.buyers++;
    if (!is_same)
        (void)error_set(
            p->difference, ERR_CONFLICT,
            is_found ? CODED(row_lines_differ, "the order has other lines in oneid; use --resend "
                                               "%s, unless another row has its number")
                     : CODED(row_buyer_differs, "its buyer lacks this order in oneid; use --resend "
                                                "%s unless another row has its number, or oneidctl "
                                                "link if its receipt was unlinked"),
            p->row->figure->day ? feed_sql_month(sql_figure_month(p->row->figure)).text : "all");
}

/* --- a person's other rows --- */

/* They explain why a profile differs from one row, as after a merge. */
struct survey {
    const struct column *of; /* whose points it adds up; NULL: none */
    decimal_t points;
    bool has_closed, has_open;
    bool is_unsure; /* a change is on its way, or the pass may ask no more */
};

static enum error_code survey_query(const struct probe *p, struct sent_scan scan, bool has_members,
                                    struct survey *s, struct error *err)
{
    struct oneid_client *client = p->t->shared->client;
    struct arena arena = {0};
    enum error_code rc = ERR_OK;
    while (rc == ERR_OK && !scan.is_done) {
        struct sent_brief *briefs;
        size_t n = 0;
        arena_reset(&arena);
        rc = sent_rows_scan(client, &scan, &arena, &briefs, &n, err);
        struct sent_name *names = difference_alloc(&arena, n, sizeof *names);
        Oneid__V1__SentRow **all =
            (Oneid__V1__SentRow **)difference_alloc(&arena, n, sizeof(void *));
        for (size_t i = 0; rc == ERR_OK && i < n; i++)
            names[i] = briefs[i].name;
        rc = rc ? rc : sent_rows_read(client, scan.query, names, n, &arena, all, err);
        for (size_t i = 0; rc == ERR_OK && i < n; i++) {
            const Oneid__V1__SentPart *own = all[i]->own;
            const sql_sent *sent =
                own && own->person == scan.person
                    ? generated_unpack(&oneid__v1__sql_sent__descriptor,
                                       bytes_of_binary(own->content), &arena, err)
                    : NULL;
            s->is_unsure |= (all[i]->flags & SENT_FLAG(UNFINISHED)) != 0;
            s->has_closed |= difference_is_closed(sent);
            s->has_open |= has_members && sent && sent->n_cells > 0 && !difference_is_closed(sent);
            for (size_t k = 0; sent && s->of && k < sent->n_points; k++) {
                if (strcmp(sent->points[k]->counter, s->of->target) == 0 &&
                    (sent->points[k]->is_total || !s->of->is_total))
                    s->points = int64_add_saturating(s->points, sent->points[k]->amount);
            }
        }
    }
    arena_close(&arena);
    return rc;
}

/* A narrow survey has the row's own query and namespace. A wide one has those of all feeds. A
 * `total` counts twice if a ledger adds to it, or another feed under the same identity. */
static enum error_code survey(const struct probe *p, bool is_wide, struct survey *s,
                              struct error *err)
{
    struct tracker *t = p->t;
    const struct tracker *first = t - t->place;
    const Oneid__V1__SentQueries *all;
    *s = (struct survey){.of = s->of};
    s->is_unsure = is_wide && ++t->work.comparison.wide_surveys > WIDE_SURVEYS &&
                   !sql_report_has_differed(t->report, p->row->name.id);
    if (s->is_unsure || sent_rows_list_queries(t->shared->client, &t->shared->arena, &all, err))
        return s->is_unsure ? ERR_OK : err->code;
    for (size_t q = 0; q < all->n_queries; q++) {
        const uint32_t number = all->queries[q]->number;
        uint64_t doubled = s->of && s->of->is_total ? digest_of(p, p->owner) : 0;
        bool has_members = true, is_read = is_wide || number == t->work.progress->number;
        for (const struct tracker *e = first; e < first + t->shared->feed->n_queries; e++) {
            if (!e->work.progress || e->work.progress->number != number || !e->file.schema)
                continue;
            doubled = 0;
            has_members = e->file.closes_deleted;
            is_read &= !e->file.map.into && !sql_figure_event(&e->file.map);
        }
        for (size_t i = 0; is_read && i < p->profile->n_ids; i++) {
            const struct oneid_identity *id = &p->profile->ids[i];
            const struct sent_scan scan = {.query = number, .person = digest_of(p, id)};
            if (scan.person && scan.person != doubled &&
                (is_wide ? !namespace_of(p, id)->is_walk_in : strcmp(id->ns, p->owner->ns) == 0) &&
                survey_query(p, scan, has_members, s, err))
                return err->code;
        }
    }
    return ERR_OK;
}

/* --- balances --- */

static decimal_t amount_of(const struct oneid_value *values, size_t n, const char *name)
{
    const struct oneid_value *v = oneid_find_value(values, n, name);
    decimal_t amount = v ? wide_bounded((wide_t)v->integer * DECIMAL_ONE) : 0;
    if (v && v->type == ONEID_REAL)
        (void)decimal_of_double(v->real, &amount);
    return amount;
}

/* Only rows outside orders may change it. A ledger's person must have no other channel, because
 * other senders may add to such a counter. */
static bool is_knowable(const struct probe *p, const struct column *c)
{
    const struct tracker *first = p->t - p->t->place;
    const struct schema *s = p->t->file.map.schema;
    bool is_known = c->trait->type == TRAIT_COUNTER && !p->profile->is_walk_in &&
                    c->trait->expires.months == 0 && c->trait->pending_days == 0;
    for (const struct schema_event *e = s->events; e < s->events + s->n_events; e++) {
        for (size_t i = 0; i < e->n_earn; i++)
            is_known &= e->earn[i].counter != c->trait;
    }
    for (const struct tracker *e = first; e < first + p->t->shared->feed->n_queries; e++) {
        const struct column_map *m = &e->file.map;
        for (size_t i = 0; e->file.schema && i < m->n_columns; i++)
            is_known &= !m->columns[i].trait || m->columns[i].trait->id != c->trait->id ||
                        (m->columns[i].role != COLUMN_BALANCE && !column_map_has_key(m));
    }
    for (size_t i = 0; !c->is_total && i < p->profile->n_channels; i++)
        is_known &= is_same_str(p->profile->channels[i]->source, p->event->source);
    return is_known;
}

static enum error_code judge_balance(struct probe *p, const struct column *c, struct error *err)
{
    const struct oneid_event *e = p->event;
    const decimal_t has = amount_of(p->profile->counters, p->profile->n_counters, c->target);
    struct survey s = {.of = c,
                       .points = amount_of(e->counters, e->n_counters, c->target) -
                                 amount_of(e->spends, e->n_spends, c->target)};
    if (((s.points != has || !c->is_total) && survey(p, false, &s, err)) ||
        (s.points != has && survey(p, true, &s, err)))
        return err->code;
    p->t->report->reading.balances += !s.is_unsure;
    if (s.points != has && !s.is_unsure)
        (void)error_set(
            p->difference, ERR_CONFLICT,
            has > s.points
                ? CODED(row_balance_exceeds,
                        "oneid has more '%s' than the database; undo the import or --remove the "
                        "query that has added to it too, or book the difference")
                : CODED(row_balance_lacks, "oneid has less '%s' than the database; "
                                           "book the difference, or take a new counter"),
            c->target);
    return ERR_OK;
}

/* --- members --- */

/* The namespace of an identity of the row that the profile lacks, or NULL. */
static const char *find_unlinked(const struct probe *p)
{
    for (size_t k = 0; k < p->event->n_ids; k++) {
        const struct oneid_identity *id = &p->event->ids[k];
        const struct schema_namespace *ns = namespace_of(p, id);
        const uint64_t digest = digest_of(p, id);
        bool has_it = id == p->owner || digest == 0 || !ns->bridges || ns->is_walk_in;
        for (size_t i = 0; i < p->profile->n_ids && !has_it; i++)
            has_it = digest_of(p, &p->profile->ids[i]) == digest;
        if (!has_it)
            return ns->name;
    }
    return NULL;
}

/* A person with both a closed and an open row may have the tag or not. A closed row's identities
 * may have new holders. */
static enum error_code judge_member(struct probe *p, bool is_closed, struct error *err)
{
    const char *unlinked = is_closed ? NULL : find_unlinked(p);
    struct survey s = {0};
    bool has_tag = false;
    for (size_t i = 0; i < p->profile->n_tags; i++)
        has_tag |= is_same_str(p->profile->tags[i], oneid_str_of("closed"));
    const bool is_misfiled = p->t->file.closes_deleted && has_tag != is_closed;
    if (((unlinked || is_misfiled) && survey(p, !is_closed, &s, err)) ||
        (is_misfiled && is_closed && !s.has_open && survey(p, true, &s, err)))
        return err->code;
    if (s.is_unsure || (is_closed ? s.has_open : s.has_closed))
        return ERR_OK;
    if (unlinked)
        (void)error_set(p->difference, ERR_CONFLICT,
                        CODED(row_identity_differs, "the member lacks this row's '%s' in oneid; "
                                                    "give it back with oneidctl link --force"),
                        unlinked);
    else if (is_misfiled)
        (void)error_set(p->difference, ERR_CONFLICT,
                        CODED(row_closing_differs,
                              "the member is closed on one side only; set or remove the tag "
                              "`closed` in oneid"));
    return ERR_OK;
}

static enum error_code judge_profile(struct probe *p, struct error *err)
{
    const struct column_map *m = &p->t->file.map;
    const bool is_closed = query_row_is_closed(&p->t->file, p->row);
    bool is_ledger = false;
    ++*(is_closed ? &p->t->report->reading.closed : &p->t->report->reading.open);
    if (!p->profile && !p->event->name)
        (void)error_set(p->difference, ERR_CONFLICT,
                        CODED(row_member_missing,
                              "oneid lacks this member; if its identity was freed, give that back "
                              "with oneidctl link --force; else use --resend all"));
    for (const struct column *c = m->columns; p->profile && c < m->columns + m->n_columns; c++) {
        const bool is_points = c->role == COLUMN_ADD || c->role == COLUMN_SPEND;
        is_ledger |= is_points && !c->is_total;
        if (is_points && is_knowable(p, c) && judge_balance(p, c, err))
            return err->code;
    }
    return is_ledger || p->event->name || !p->profile ? ERR_OK : judge_member(p, is_closed, err);
}

/* A placeholder means "none", and shops spoil the phones of closed accounts on purpose. */
void read_back_check_links(struct tracker *t, const struct query_row *row)
{
    struct query_file *q = &t->file;
    struct arena arena = {0};
    struct error why = {0};
    const struct csv_event *e =
        q->is_of_members ? query_row_read(q, row, &(struct complaint){0}) : NULL;
    for (size_t i = 0; e && i < e->event.n_ids; i++) {
        const struct oneid_identity *id = &e->event.ids[i];
        const enum identity_verdict v =
            schema_normalize(schema_namespace_by_name(q->map.schema, bytes_of_str(id->ns)),
                             bytes_of_str_of(id->value), &arena, &(struct bytes){0});
        if (v > IDENTITY_EMPTY)
            (void)error_set(&why, ERR_INVALID,
                            CODED(row_identity_invalid,
                                  "the row counts, but its '%s' is invalid and "
                                  "not linked; correct it, or select NULL for it"),
                            id->ns);
    }
    if (why.code && !query_row_is_closed(q, row))
        tracker_refuse(t, row->key, why.msg);
    arena_close(&arena);
}

/* --- any row --- */

struct oneid_call *read_back_ask(struct tracker *t, const struct query_row *row)
{
    const Oneid__V1__FeedFigure *f = row->figure;
    const struct schema_event *event = t->file.map.event;
    struct probe p = {.t = t, .row = row};
    if (!open_probe(&p))
        return NULL;
    if (!f)
        return oneid_get(t->shared->client, p.owner, 0, 0);
    const struct oneid_history_query query = {
        .size = sizeof query, .events = &event->name, .n_events = 1, .limit = 1000};
    const bool has_retired =
        f->day && f->day <= clock_day_of_ms(clock_wall_ms()) - (int32_t)event->history_days;
    return f->kind == ONEID__V1__FEED_FIGURE__KIND__ORDER && !has_retired
               ? oneid_history(t->shared->client, p.owner, 0, &query, 0)
               : NULL;
}

/* An erase may have followed the reading of the entry. A shop may blank a closed row, whose member
 * is then another than it names. */
enum error_code read_back_judge(struct tracker *t, const struct query_row *row,
                                const struct oneid_result *answer, struct error *difference,
                                struct error *err)
{
    const enum oneid_code code = oneid_result_code(answer);
    Oneid__V1__SentRow *entry;
    struct probe p = {t, row, .profile = oneid_result_profile(answer), .difference = difference};
    if (code == ONEID_ERR_ERASED || !open_probe(&p))
        return ERR_OK;
    if (code != ONEID_ERR_NOT_FOUND && cluster_facts_check(answer, err))
        return err->code;
    if (row->figure)
        judge_order(&p, answer);
    if ((!row->figure && judge_profile(&p, err)) ||
        (difference->code && sent_rows_read(t->shared->client, t->work.progress->number, &row->name,
                                            1, &t->shared->arena, &entry, err)))
        return err->code;
    if (difference->code &&
        (entry->flags & SENT_FLAG(ERASED) || (entry->flags & SYNC_FLAG_CLOSED && entry->own &&
                                              entry->own->person != digest_of(&p, p.owner))))
        *difference = (struct error){0};
    return ERR_OK;
}
