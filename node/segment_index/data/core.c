#include "core.h"
#include "expiry.h"
#include "narrow.h"
#include "refill.h"

#include <cluster/schema_change.h>
#include <lookup/lookup.h>

static void open_columns(struct core *c, const struct schema *schema)
{
    struct mem *m = &c->mem;
    c->schema = schema;
    c->n_pairs = pairs_of_schema(schema, c->pairs);
    c->namespaces = mem_resize_zero(m, NULL, 0, schema->n_namespaces * sizeof *c->namespaces);
    c->id_digests = mem_resize_zero(m, NULL, 0, schema->n_namespaces * sizeof *c->id_digests);
    c->consents = mem_resize_zero(m, NULL, 0, schema->n_consents * sizeof *c->consents);
    c->traits = mem_resize_zero(m, NULL, 0, core_n_traits(c) * sizeof *c->traits);
    c->events = mem_resize_zero(m, NULL, 0, schema->n_events * sizeof *c->events);
    for (size_t i = 0; i < core_n_traits(c); i++) {
        c->traits[i].schema =
            i < schema->n_traits ? &schema->traits[i] : levels_column(schema, i - schema->n_traits);
        expiry_init(&c->traits[i].lots);
        expiry_init(&c->traits[i].pending);
    }
    for (size_t i = 0; i < schema->n_events; i++) {
        c->events[i].schema = &schema->events[i];
        core_init_metric(c, &c->events[i].metric, &schema->events[i]);
    }
}

void core_init_metric(const struct core *c, struct metric *x, const struct schema_event *e)
{
    metric_init(x, e, core_keeps_singles(c, e));
    if (c->has_tables && metric_may_part(x))
        metric_part(x);
}

void core_close_event_columns(struct mem *m, struct event_index *e)
{
    for (uint32_t i = 0; i < EVENT_COLUMNS; i++)
        column_close(m, event_column(e, i));
}

/* `m` counts their memory. */
static void close_columns(struct core *c, struct mem *m)
{
    const struct schema *s = c->schema;
    for (size_t i = 0; i < s->n_namespaces; i++) {
        set_close(m, &c->namespaces[i]);
        column_close(m, &c->id_digests[i]);
    }
    for (size_t i = 0; i < s->n_consents; i++)
        set_close(m, &c->consents[i].members);
    for (size_t i = 0; i < core_n_traits(c); i++) {
        dict_close(m, &c->traits[i].dict);
        column_close(m, &c->traits[i].column);
        metric_close(m, &c->traits[i].lots);
        metric_close(m, &c->traits[i].pending);
    }
    for (size_t i = 0; i < s->n_events; i++) {
        core_close_event_columns(m, &c->events[i]);
        metric_close(m, &c->events[i].metric);
    }
    for (uint32_t i = 0; i < c->n_pairs; i++)
        pairs_clear(m, &c->pairs[i]);
    (void)mem_resize(m, c->namespaces, s->n_namespaces * sizeof *c->namespaces, 0);
    (void)mem_resize(m, c->id_digests, s->n_namespaces * sizeof *c->id_digests, 0);
    (void)mem_resize(m, c->consents, s->n_consents * sizeof *c->consents, 0);
    (void)mem_resize(m, c->traits, core_n_traits(c) * sizeof *c->traits, 0);
    (void)mem_resize(m, c->events, s->n_events * sizeof *c->events, 0);
}

void core_init(struct core *c, const struct schema *schema, bool has_measures)
{
    *c = (struct core){.schema = schema, .has_measures = has_measures};
    c->remembered = remembered_new();
    watches_init(&c->watches);
    open_columns(c, schema);
}

static const struct lookup *take_next_tables(struct core *c)
{
    const struct lookup *next;
    memcpy(&next, c->next_tables.data, sizeof next);
    c->next_tables.len -= sizeof next;
    memmove(c->next_tables.data, c->next_tables.data + sizeof next, c->next_tables.len);
    return next;
}

void core_close(struct core *c)
{
    struct mem *m = &c->mem;
    kept_set(c, NULL);
    remembered_free(c->remembered);
    dict_close(m, &c->tags);
    dict_close(m, &c->channels);
    for (uint32_t i = 0; i < c->n_seen; i++)
        recency_close(m, &c->seen[i]);
    (void)mem_resize(m, c->seen, c->n_seen * sizeof *c->seen, 0);
    watches_close(c);
    ids_close(m, &c->ids);
    close_columns(c, m);
    lookup_release(c->tables);
    while (c->next_tables.len > 0)
        lookup_release(take_next_tables(c));
    buf_free(&c->next_tables);
    *c = (struct core){0};
}

/* Moves the columns that both schemas have; the others are closed with `from`. */
static void move_columns(const struct core *from, struct core *to)
{
    for (size_t i = 0; i < to->schema->n_namespaces; i++) {
        struct set *old = core_namespace(from, to->schema->namespaces[i].id);
        if (old) {
            to->namespaces[i] = *old;
            *old = (struct set){0};
            to->id_digests[i] = from->id_digests[old - from->namespaces];
            from->id_digests[old - from->namespaces] = (struct column){0};
        }
    }
    for (size_t i = 0; i < to->schema->n_consents; i++) {
        const struct schema_consent *now = &to->schema->consents[i];
        struct consent_index *old =
            schema_changes_consent(from->schema, now) ? NULL : core_consent(from, now->id);
        to->consents[i] = old ? *old : (struct consent_index){.is_refilling = to->is_refilling};
        if (old)
            *old = (struct consent_index){0};
    }
    for (size_t i = 0; i < core_n_traits(to); i++) {
        const struct schema_trait *now = to->traits[i].schema;
        struct trait_index *old = core_trait(from, now->id);
        if (old) {
            to->traits[i] = *old;
            to->traits[i].schema = now;
            *old = (struct trait_index){.schema = old->schema};
        } else { /* stored people have a level at once */
            to->traits[i].is_refilling = levels_is_column(now);
        }
    }
    for (size_t i = 0; i < to->schema->n_events; i++) {
        struct event_index *old = core_event(from, to->schema->events[i].id);
        if (old) {
            to->events[i] = *old;
            to->events[i].schema = to->events[i].metric.event = &to->schema->events[i];
            *old = (struct event_index){.schema = old->schema};
            metric_init(&old->metric, old->schema, false);
        } else { /* new entries cover stored orders */
            to->events[i].is_refilling =
                schema_changes_event(from->schema, &to->schema->events[i], to->has_measures);
        }
    }
}

static void move_pairs(struct core *from, struct core *to)
{
    for (struct pairs *p = to->pairs; p < to->pairs + to->n_pairs; p++) {
        struct pairs *old = core_pairs_like(from, p);
        p->is_refilling = to->is_refilling;
        if (old) {
            *p = *old;
            *old = (struct pairs){0};
        }
    }
}

void core_switch_schema(struct core *c, const struct schema *schema)
{
    kept_set(c, NULL); /* they point into the columns */
    remembered_forget(c->remembered);
    refill_begin(c, schema);
    struct core old = *c;
    open_columns(c, schema);
    move_columns(&old, c);
    move_pairs(&old, c);
    close_columns(&old, &c->mem);
    watches_switch_schema(c);
    if (c->today != 0)
        core_expire(c, c->today);
}

struct recency *core_ensure_seen(struct core *c, uint32_t channel)
{
    if (channel >= c->n_seen) {
        uint32_t n = c->channels.cap;
        c->seen =
            mem_resize_zero(&c->mem, c->seen, c->n_seen * sizeof *c->seen, n * sizeof *c->seen);
        c->n_seen = n;
    }
    return &c->seen[channel];
}

struct trait_index *core_trait(const struct core *c, name_id id)
{
    for (size_t i = 0; i < c->schema->n_traits; i++)
        if (c->schema->traits[i].id == id)
            return &c->traits[i];
    for (size_t i = 0; i < levels_n_columns(c->schema); i++)
        if (levels_column(c->schema, i)->id == id)
            return &c->traits[c->schema->n_traits + i];
    return NULL;
}

struct event_index *core_event(const struct core *c, name_id id)
{
    for (size_t i = 0; i < c->schema->n_events; i++)
        if (c->schema->events[i].id == id)
            return &c->events[i];
    return NULL;
}

struct set *core_namespace(const struct core *c, name_id id)
{
    for (size_t i = 0; i < c->schema->n_namespaces; i++)
        if (c->schema->namespaces[i].id == id)
            return &c->namespaces[i];
    return NULL;
}

struct column *core_id_digests(const struct core *c, name_id ns)
{
    const struct set *members = core_namespace(c, ns);
    return members ? &c->id_digests[members - c->namespaces] : NULL;
}

struct consent_index *core_consent(const struct core *c, name_id id)
{
    const struct schema_consent *consent = schema_consent_by_id(c->schema, id);
    return consent ? &c->consents[consent - c->schema->consents] : NULL;
}

struct pairs *core_pairs(struct core *c, name_id field)
{
    for (uint32_t i = 0; i < c->n_pairs; i++)
        if (c->pairs[i].field == field)
            return &c->pairs[i];
    return NULL;
}

struct pairs *core_pairs_like(struct core *c, const struct pairs *like)
{
    struct pairs *p = core_pairs(c, like->field);
    return p && p->history_days == like->history_days ? p : NULL;
}

static bool sweep_a_step(struct core *c)
{
    for (size_t i = 0; i < c->schema->n_events; i++) {
        if (c->events[i].metric.sweep.cause == SWEEP_EXPIRY)
            kept_catch_up(c, &c->events[i]);
        if (metric_sweep_step(&c->mem, &c->events[i].metric))
            return true;
    }
    return false;
}

void core_end_entry(struct core *c, uint64_t log_index, msec_t time_ms)
{
    c->may_sweep = c->may_sweep && sweep_a_step(c);
    c->applied = log_index;
    c->is_torn = false;
    if (c->watches.is_changed && time_ms > c->watches.changed_ms)
        c->watches.changed_ms = time_ms;
    c->watches.is_changed = false;
    kept_serve_watches(c, true);
    if (c->watches.n > 0 || c->watches.n_dirty > 0)
        watches_end_entry(c, log_index, time_ms);
    kept_serve_watches(c, false);
    if (c->next_range.slots.n > 0)
        narrow_end(c);
}

void core_set_today(struct core *c, int32_t day)
{
    if (day == c->today)
        return;
    remembered_forget(c->remembered);
    watches_day_changed(c);
    c->today = day;
    kept_day_changed(c);
}

void core_advance_tables(struct core *c)
{
    const struct lookup *was = c->tables;
    if (c->next_tables.len == 0)
        return;
    c->tables = take_next_tables(c);
    struct table_change change = {.was = was, .now = c->tables};
    kept_tables_changed(c, &change);
    watches_tables_changed(c, &change);
    lookup_release(was);
}

void core_expire(struct core *c, int32_t today)
{
    c->may_sweep = true;
    for (uint32_t i = 0; i < c->n_pairs; i++)
        pairs_expire(&c->mem, &c->pairs[i], today);
    remembered_forget(c->remembered);
    for (size_t i = 0; i < c->schema->n_events; i++) {
        int64_t from = (int64_t)today - c->schema->events[i].keep_days + 1;
        if (from <= INT32_MIN || from > INT32_MAX)
            continue;
        kept_expire(c, &c->events[i], (int32_t)from);
        metric_expire(&c->mem, &c->events[i].metric, (int32_t)from);
    }
}

int core_sum_column(const struct event_index *e, name_id field)
{
    size_t k = 0;
    while (k < schema_n_indexed(e->schema) && e->schema->fields[k].id != field)
        k++;
    return k == schema_n_indexed(e->schema) ? -1 : e->metric.sum_of[k];
}

size_t core_level_of(const struct schema *s, int64_t value)
{
    if (s->level_rules) {
        size_t rank = (size_t)value + s->level_rules->first_rank;
        return rank > 0 && rank <= s->n_levels ? rank - 1 : s->n_levels;
    }
    int64_t unit = s->level_by->type == TRAIT_NUMBER ? DECIMAL_ONE : 1;
    /* value >= at_least * unit, without overflow: compare with the floor of value / unit. */
    int64_t whole = value / unit - (value % unit < 0);
    for (size_t i = s->n_levels; i-- > 0;)
        if (whole >= s->levels[i].at_least)
            return i;
    return s->n_levels;
}
