#include "layout.h"

#include <base/hash.h>
#include <base/iso_time.h>
#include <formats/value.h>

#include <assert.h>
#include <stdlib.h>

enum { AT_TIME, AT_DAY, AT_SOURCE, AT_FIELDS };

/* A history gives the `post` of a skipped step under this name. */
static const struct schema_field REASON = {.name = "reason"};

/* --- columns --- */

static void add_column(struct export_layout *l, const char *prefix, const char *name,
                       const struct schema_field *field)
{
    size_t k = l->plan.fields.n++;
    assert(k < NAMES_MAX);
    (void)snprintf(l->names[k], sizeof l->names[k], "%s%s%s", prefix, *prefix ? "." : "", name);
    l->plan.fields.names[k] = l->names[k];
    l->fields[k] = field;
}

/* Beside each of its lines, an order's amount would be added several times. */
static void add_own(struct export_layout *l, const struct schema_field *f)
{
    static const struct names RESERVED = {
        {"one_id", "time", "day", "source", "line", "ids", "current", "error"}, .n = 8};
    bool is_taken = names_has(&RESERVED, f->name) || names_has(&l->plan.ids, f->name);
    if (!l->line || f->type != FIELD_NUMBER)
        add_column(l, is_taken ? l->event->name : "", f->name, f);
}

static int by_name(const void *a, const void *b)
{
    return strcmp((*(const struct schema_field *const *)a)->name,
                  (*(const struct schema_field *const *)b)->name);
}

/* All but the key, by name: the cluster does not keep the order of its file. */
static void add_fields(struct export_layout *l, const struct schema_event *e)
{
    const struct schema_field *all[EVENT_FIELDS_MAX + EVENT_TEXTS_MAX];
    size_t n = e->n_fields + e->n_texts;
    for (size_t i = 0; i < n; i++)
        all[i] = i < e->n_fields ? &e->fields[i] : &e->texts[i - e->n_fields];
    qsort((void *)all, n, sizeof(void *), by_name);
    for (size_t i = 0; i < n; i++) {
        if (e != l->event)
            add_column(l, "line", all[i]->name, all[i]);
        else if (all[i]->id != e->key)
            add_own(l, all[i]);
    }
}

static void add_columns(struct export_layout *l)
{
    add_column(l, "", "time", NULL);
    add_column(l, "", "day", NULL);
    add_column(l, "", "source", NULL);
    if (l->event->key)
        add_own(l, schema_any_field_by_id(l->event, l->event->key));
    add_fields(l, l->event);
    if (l->is_of_steps)
        add_column(l, "", REASON.name, &REASON);
    l->n_own = l->plan.fields.n;
    if (!l->line)
        return;
    add_column(l, "", "line", NULL);
    add_fields(l, l->line);
    const struct schema_field *share = schema_spread_field(l->line);
    if (share)
        add_column(l, "line", share->name, share);
}

enum error_code export_layout_init(struct export_layout *l, const struct exporter_options *o,
                                   struct error *err)
{
    const struct schema_event *e = schema_event_by_name(o->schema, bytes_of_str(o->event));
    if (o->plan->fields.n > 0)
        return error_set(err, ERR_USAGE,
                         "fields: a history has the fields of its event; export the members too, "
                         "and join on one_id");
    if (!e)
        return error_set(err, ERR_USAGE,
                         "history: the schema has no such event; name one, such as order");
    if (e->parent)
        return error_set(
            err, ERR_USAGE,
            "history: '%s' is part of an event; ask for '%s', with or without its lines", e->name,
            schema_event_by_id(o->schema, e->parent)->name);
    if (e->history_days == 0)
        return error_set(err, ERR_USAGE,
                         "history: '%s' has none; give it history_days in the schema", e->name);
    if (o->has_lines && !e->lines)
        return error_set(err, ERR_USAGE, "lines: '%s' has none; leave the option out", e->name);
    l->plan = *o->plan;
    l->event = e;
    l->is_of_steps = e == o->schema->steps || e == o->schema->campaign_steps;
    l->line = o->has_lines ? schema_event_by_id(o->schema, e->lines) : NULL;
    add_columns(l);
    return ERR_OK;
}

/* --- items --- */

static struct oneid_value find_value(const struct schema_field *f, const struct oneid_value *values,
                                     size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(values[i].name, f->name) == 0)
            return values[i];
    }
    return (struct oneid_value){.name = f->name, .type = ONEID_NULL};
}

static bool are_declared(const struct schema_event *e, bool is_of_steps,
                         const struct oneid_value *values, size_t n)
{
    size_t found = is_of_steps && find_value(&REASON, values, n).type != ONEID_NULL;
    for (size_t i = 0; i < schema_n_indexed(e); i++)
        found += find_value(&e->fields[i], values, n).type != ONEID_NULL;
    for (size_t i = 0; i < e->n_texts; i++)
        found += find_value(&e->texts[i], values, n).type != ONEID_NULL;
    return found == n;
}

bool export_layout_fits(const struct export_layout *l, const struct oneid_history_item *item)
{
    for (size_t i = 0; l->line && i < item->n_lines; i++) {
        if (!are_declared(l->line, false, item->lines[i].fields, item->lines[i].n_fields))
            return false;
    }
    return are_declared(l->event, l->is_of_steps, item->fields, item->n_fields);
}

static uint64_t hash_values(const struct oneid_value *values, size_t n, uint64_t hash)
{
    for (const struct oneid_value *v = values; n > 0; n--, v++) {
        hash = hash64_seed(bytes_of_str(v->name), hash);
        hash = hash64_seed(v->type == ONEID_TEXT ? bytes_of_str_of(v->text)
                                                 : bytes_of(&v->real, sizeof v->real),
                           hash);
    }
    return hash;
}

uint64_t export_layout_fingerprint(const struct export_layout *l,
                                   const struct oneid_history_item *item, uint64_t seed)
{
    uint64_t hash = hash64_seed(bytes_of_str_of(item->key), hash_u64(seed + (uint64_t)item->ts_ms));
    if (item->key.len > 0) {
        for (size_t i = 0; i < l->event->n_scopes; i++) {
            struct oneid_value v =
                find_value(l->event->scopes[i].field, item->fields, item->n_fields);
            hash = hash64_seed(v.type == ONEID_TEXT ? bytes_of_str_of(v.text)
                                                    : l->event->scopes[i].fallback,
                               hash);
        }
        return hash;
    }
    hash =
        hash_values(item->fields, item->n_fields, hash64_seed(bytes_of_str_of(item->source), hash));
    for (size_t i = 0; i < item->n_lines; i++)
        hash = hash_values(item->lines[i].fields, item->lines[i].n_fields, hash);
    return hash;
}

size_t export_layout_write(const struct export_layout *l, uint64_t person,
                           const struct oneid_history_item *item, const struct export_id_list *ids,
                           struct buf *out)
{
    struct iso_text time = iso_time_local(item->ts_ms);
    struct oneid_value values[NAMES_MAX];
    const struct oneid_row *row = &(struct oneid_row){person, values};
    const struct oneid_rows page = {&row, 1, l->plan.fields.n};
    values[AT_TIME] = (struct oneid_value){.type = ONEID_TEXT, .text = oneid_str_of(time.text)};
    values[AT_DAY] =
        (struct oneid_value){.type = ONEID_TEXT, .text = {time.text, strcspn(time.text, " ")}};
    values[AT_SOURCE] = (struct oneid_value){.type = item->source.len ? ONEID_TEXT : ONEID_NULL,
                                             .text = item->source};
    for (size_t k = AT_FIELDS; k < l->n_own; k++)
        values[k] = find_value(l->fields[k], item->fields, item->n_fields);
    if (!l->line) {
        export_write_page(out, &l->plan, &page, ids);
        return 1;
    }
    for (size_t i = 0; i < item->n_lines; i++) {
        values[l->n_own] = (struct oneid_value){.type = ONEID_INTEGER, .integer = (int64_t)i + 1};
        for (size_t k = l->n_own + 1; k < l->plan.fields.n; k++)
            values[k] = find_value(l->fields[k], item->lines[i].fields, item->lines[i].n_fields);
        export_write_page(out, &l->plan, &page, ids);
    }
    return item->n_lines;
}
