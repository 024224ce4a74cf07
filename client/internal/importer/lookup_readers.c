#include <importer/lookup_readers.h>

#include <automation/automation.h>
#include <client/coupon_kinds.h>
#include <cluster/coupon.h>
#include <cluster/earn_where.h>
#include <entries/entries.h>
#include <oneid/admin.h>
#include <oneid/automations.h>
#include <proto/generated.h>
#include <proto/grant.h>
#include <segment/catalogue.h>
#include <segment/joined.h>

/* Beside the bits of the columns: it matters which keys have a row. */
#define KEYS_BIT (UINT64_C(1) << 63)

enum step { SEGMENTS, TRAITS, SCHEMA, AUTOMATIONS, COUPONS, ENTRIES, DONE };

const char *lookup_reader_kind_name(enum lookup_reader_kind kind)
{
    static const char *const NAMES[READER_KINDS] = {"scope", "earn", "coupon", "automation"};
    return NAMES[kind];
}

static const char *keep(struct lookup_readers *r, struct bytes text)
{
    char *copy = arena_zalloc(&r->arena, text.len + 1);
    return copy && text.len > 0 ? memcpy(copy, text.data, text.len) : "";
}

static void add(struct lookup_readers *r, enum lookup_reader_kind kind, const char *name,
                uint64_t read)
{
    if (!(read & r->changed))
        return;
    struct lookup_reader one = {kind, keep(r, bytes_of_str(name)), read & r->changed & ~KEYS_BIT};
    buf_put(&r->all, &one, sizeof one);
    r->found = (const void *)r->all.data;
    r->n++;
}

/* --- what a condition reads --- */

/* Names are compared, because the catalogue has a schema of its own. */
static uint64_t bit_of(const struct lookup_readers *r, const struct schema_table *t,
                       const char *name)
{
    if (!t || t->id != r->table->id)
        return 0;
    const struct schema_column *c = schema_column_by_name(r->table, bytes_of_str(name));
    return c ? UINT64_C(1) << (c - r->table->columns) : KEYS_BIT;
}

struct reading {
    const struct lookup_readers *readers;
    uint64_t bits;
};

static bool on_join(void *reading, struct expr_join join)
{
    struct reading *g = reading;
    g->bits |= bit_of(g->readers, join.table, join.column ? join.column->name : "");
    return true;
}

static bool on_measure(void *reading, const struct measure *m)
{
    return measure_own_joins(m, on_join, reading);
}

/* NOLINTNEXTLINE(misc-no-recursion): CATALOGUE_DEPTH_MAX bounds the depth */
static bool on_term(void *reading, const struct expr *e)
{
    const struct measure_walk walk = {on_term, on_measure, .ctx = reading, .enters_computed = true};
    struct catalogue *c = ((struct reading *)reading)->readers->catalogue;
    const struct expr *saved = e->kind == EXPR_SEGMENT && c ? catalogue_expr(c, e->name) : NULL;
    return saved ? expr_walk(saved, &walk) : expr_own_joins(e, on_join, reading);
}

/* `text` is a condition or a measure, and may be empty. */
static uint64_t read_text(struct lookup_readers *r, enum lookup_reader_kind kind, struct bytes text)
{
    struct reading g = {r, 0};
    const struct measure_walk walk = {on_term, on_measure, .ctx = &g, .enters_computed = true};
    const struct expr_scope scope = catalogue_scope(r->catalogue, schema_version_schema(r->schema));
    struct arena scratch = {0};
    struct measure *m;
    struct error err;
    if (text.len > 0 && measure_parse_watched(text, &scope, &scratch, &m, &err) == ERR_OK)
        (void)measure_walk(m, &walk);
    else if (text.len > 0)
        r->unchecked |= 1U << kind;
    arena_close(&scratch);
    return g.bits;
}

static uint64_t read_tests(const struct lookup_readers *r, const struct schema_earn *rule)
{
    uint64_t bits = 0;
    for (size_t i = 0; i < rule->n_where; i++) {
        const struct schema_column *c = rule->where[i].column;
        bits |= c ? bit_of(r, c->table, c->name) : 0;
    }
    return bits;
}

/* --- the readers --- */

static void add_rules(struct lookup_readers *r)
{
    const struct schema *s = schema_version_schema(r->schema);
    char name[2 * NAME_MAX_LEN + 2];
    for (const struct schema_event *e = s->events; e < s->events + s->n_events; e++) {
        for (size_t i = 0; i < e->n_earn; i++) {
            const struct schema_earn *rule = &e->earn[i];
            struct bytes gives =
                rule->counter ? bytes_of_str(rule->counter->name) : rule->gift->name;
            (void)snprintf(name, sizeof name, "%s/%.*s", e->name, (int)gives.len,
                           (const char *)gives.data);
            add(r, READER_EARN, name, read_tests(r, rule));
        }
    }
    for (const struct schema_trait *t = s->traits; t < s->traits + s->n_traits; t++)
        add(r, READER_COUPON, t->name, t->coupon ? read_tests(r, &t->coupon->condition) : 0);
}

static void add_scope(struct lookup_readers *r, const char *name, const char *permissions)
{
    struct grant *g = NULL;
    struct error err;
    if (grant_parse(bytes_of_str(permissions), NULL, &g, &err) != ERR_OK)
        r->unchecked |= 1U << READER_SCOPE;
    else
        add(r, READER_SCOPE, name, read_text(r, READER_SCOPE, grant_within(g)));
    grant_drop(g);
}

static void add_files(struct lookup_readers *r, const struct cluster_config *config)
{
    struct accounts *list = NULL;
    struct error err;
    for (size_t i = 0; i < config->n_sources; i++)
        add_scope(r, config->sources[i].name, config->sources[i].permissions);
    if (config->accounts_file && accounts_open(config->accounts_file, &list, &err) != ERR_OK)
        r->unchecked |= 1U << READER_SCOPE;
    for (size_t i = 0; list && i < list->n; i++)
        add_scope(r, list->all[i].name, list->all[i].permissions);
    accounts_close(list);
}

static void take_entries(struct lookup_readers *r, const struct oneid_entries *page)
{
    struct arena scratch = {0};
    for (size_t i = 0; i < page->n_entries; i++) {
        const struct oneid_directory_entry *e = page->entries[i];
        struct account a;
        struct cluster_source s;
        struct error err;
        if (e->removed)
            continue;
        if (e->kind == ONEID_ENTRY_ACCOUNT && !entry_read_account(NULL, e, &scratch, &a, &err))
            add_scope(r, e->name, a.permissions);
        if (e->kind == ONEID_ENTRY_SOURCE && !entry_read_source(e, &scratch, &s, &err))
            add_scope(r, e->name, s.permissions);
    }
    arena_close(&scratch);
    r->cursor = keep(r, bytes_of_str(page->cursor));
}

static void add_automation(struct lookup_readers *r, const struct oneid_automation *stored)
{
    struct automation a;
    struct error err;
    if (automation_parse(bytes_of_str(stored->name), bytes_of_str(stored->text), &r->arena, &a,
                         &err)) {
        r->unchecked |= 1U << READER_AUTOMATION;
        return;
    }
    uint64_t bits = read_text(r, READER_AUTOMATION, bytes_of_str(a.when)) |
                    read_text(r, READER_AUTOMATION, bytes_of_str(a.exit));
    for (const struct automation_step *s = a.steps; s < a.steps + a.n_steps; s++) {
        bits |= read_text(r, READER_AUTOMATION, bytes_of_str(s->condition));
        bits |= read_text(r, READER_AUTOMATION, bytes_of_str(s->branch));
        for (size_t i = 0; i < s->n_params; i++)
            bits |= read_text(r, READER_AUTOMATION, bytes_of_str(s->params[i].measure));
    }
    add(r, READER_AUTOMATION, stored->name, bits);
}

/* Is the table that of this field, in any order or in its lines? */
static bool is_bound(const struct lookup_readers *r, struct bytes field, bool is_of_line)
{
    const struct schema *s = schema_version_schema(r->schema);
    for (const struct schema_event *e = s->events; e < s->events + s->n_events; e++) {
        const struct schema_event *in = is_of_line ? schema_event_by_id(s, e->lines) : e;
        const struct schema_field *f = in && !e->parent ? schema_field_by_name(in, field) : NULL;
        if (f && f->table && f->table->id == r->table->id)
            return true;
    }
    return false;
}

static void add_coupon(struct lookup_readers *r, const Oneid__V1__CouponKind *k)
{
    uint64_t bits = k->claim ? read_text(r, READER_COUPON, bytes_of_str(k->claim->condition)) : 0;
    for (size_t i = 0; i < k->n_products; i++) {
        const char *field = k->products[i]->field, *dot = strchr(field, '.');
        if (dot && is_bound(r, bytes_of(field, (size_t)(dot - field)), true))
            bits |= bit_of(r, r->table, dot + 1);
    }
    for (size_t i = 0; i < k->n_shop_columns && is_bound(r, bytes_of_str("shop"), false); i++)
        bits |= bit_of(r, r->table, k->shop_columns[i]->field);
    add(r, READER_COUPON, k->name, bits);
}

/* --- the steps --- */

static void add_definition(struct lookup_readers *r, struct oneid_str name, struct oneid_str text)
{
    const struct catalogue_row row = {.name = bytes_of_str(keep(r, bytes_of(name.data, name.len))),
                                      .text = bytes_of_str(keep(r, bytes_of(text.data, text.len))),
                                      .is_trait = r->step == TRAITS};
    buf_put(&r->definitions, &row, sizeof row);
}

/* Conditions may name the built-in events, which the schema of an import lacks. */
static void take_schema(struct lookup_readers *r, const struct oneid_schema *live)
{
    struct schema_version *schema = NULL;
    struct error err;
    if (schema_version_open_with(live->version, bytes_of_str(live->text),
                                 bytes_of_str(live->built_in_events), &schema, &err) == ERR_OK &&
        catalogue_of_rows(1, schema, (const void *)r->definitions.data,
                          r->definitions.len / sizeof(struct catalogue_row), NULL, NULL,
                          &r->catalogue, &err) == ERR_OK)
        (void)catalogue_set_rules(r->catalogue, live->rules, NULL);
    schema_version_drop(schema);
}

/* True: the step has another page. */
static bool take_step(struct lookup_readers *r, const struct oneid_result *result)
{
    const struct oneid_catalogue *segments =
        r->step == SEGMENTS ? oneid_result_catalogue(result) : NULL;
    const struct oneid_computed_traits *traits =
        r->step == TRAITS ? oneid_result_computed_traits(result) : NULL;
    const struct oneid_automations *automations =
        r->step == AUTOMATIONS ? oneid_result_automations(result) : NULL;
    const Oneid__V1__CouponKindPage *kinds = r->step == COUPONS ? coupon_kinds_of(result) : NULL;
    const struct oneid_entries *entries = r->step == ENTRIES ? oneid_result_entries(result) : NULL;
    for (size_t i = 0; segments && i < segments->n_segments; i++)
        add_definition(r, segments->segments[i]->name, segments->segments[i]->expr);
    for (size_t i = 0; traits && i < traits->n_traits; i++)
        add_definition(r, traits->traits[i]->name, traits->traits[i]->measure);
    if (r->step == SCHEMA)
        take_schema(r, oneid_result_schema(result));
    for (size_t i = 0; automations && i < automations->n_automations; i++)
        add_automation(r, automations->automations[i]);
    for (size_t i = 0; kinds && i < kinds->n_kinds; i++) {
        if (!kinds->kinds[i]->shrunk)
            add_coupon(r, kinds->kinds[i]);
    }
    if (entries)
        take_entries(r, entries);
    r->before = kinds ? kinds->next : 0;
    return r->before > 0 || (entries && entries->more);
}

void lookup_readers_take(struct lookup_readers *r, const struct oneid_result *result)
{
    if (oneid_result_code(result) != ONEID_OK)
        r->unchecked |= r->step == ENTRIES       ? 1U << READER_SCOPE
                        : r->step == COUPONS     ? 1U << READER_COUPON
                        : r->step == AUTOMATIONS ? 1U << READER_AUTOMATION
                                                 : 1U << READER_COUPON | 1U << READER_AUTOMATION;
    else if (take_step(r, result))
        return;
    r->step++;
    if (r->step == ENTRIES && !r->cursor)
        r->step = DONE;
}

void lookup_readers_give_up(struct lookup_readers *r)
{
    r->unchecked |= 1U << READER_SCOPE | 1U << READER_COUPON | 1U << READER_AUTOMATION;
    r->step = DONE;
}

struct oneid_call *lookup_readers_ask(struct lookup_readers *r, struct oneid_client *c)
{
    const Oneid__V1__CouponKindQuery kinds = {GENERATED(coupon_kind_query), .before = r->before};
    switch ((enum step)r->step) {
    case SEGMENTS:
        return oneid_segments(c, NULL, 0);
    case TRAITS:
        return oneid_computed_traits(c, NULL, 0);
    case SCHEMA:
        return oneid_schema_get(c, 0);
    case AUTOMATIONS:
        return oneid_automations(c, NULL, 0);
    case COUPONS:
        return coupon_kinds_ask(c, &kinds, 0);
    case ENTRIES:
        return oneid_directory_changes(c, r->cursor, 0);
    case DONE:
        break;
    }
    return NULL;
}

void lookup_readers_open(struct lookup_readers *r, const struct lookup_load *l,
                         const struct cluster_config *config, bool may_read, bool is_admin)
{
    r->table = l->into;
    r->schema = schema_version_keep(l->file->schema);
    r->changed = l->counts.columns | (l->counts.added + l->counts.removed > 0 ? KEYS_BIT : 0);
    r->step = DONE;
    if (!r->changed || !r->table->is_copied)
        return;
    r->unchecked = !may_read ? (1U << READER_KINDS) - 1 : is_admin ? 0 : 1U << READER_SCOPE;
    if (!may_read)
        return;
    r->step = SEGMENTS;
    r->cursor = is_admin ? "" : NULL;
    add_rules(r);
    if (is_admin && config)
        add_files(r, config);
}

void lookup_readers_close(struct lookup_readers *r)
{
    catalogue_drop(r->catalogue);
    schema_version_drop(r->schema);
    arena_close(&r->arena);
    buf_free(&r->all);
    buf_free(&r->definitions);
    *r = (struct lookup_readers){0};
}

void lookup_readers_emit(struct emit *e, const struct lookup_readers *r)
{
    emit_array(e, "readers");
    for (size_t i = 0; i < r->n; i++) {
        emit_object(e, NULL);
        emit_string(e, "kind", lookup_reader_kind_name(r->found[i].kind));
        emit_string(e, "name", r->found[i].name);
        lookup_emit_columns(e, "columns", r->table, r->found[i].columns);
        emit_end(e);
    }
    emit_end(e);
    emit_array(e, "unchecked");
    for (enum lookup_reader_kind kind = 0; kind < READER_KINDS; kind++) {
        if (r->unchecked >> kind & 1)
            emit_string(e, NULL, lookup_reader_kind_name(kind));
    }
    emit_end(e);
}
