/* Gives a row's values to the earning rules, as a router would. */
#include <importer/preview.h>

#include <base/alloc.h>
#include <base/iso_time.h>
#include <base/wide.h>
#include <formats/value.h>

#include <stdlib.h>

/* Keeps the values sorted. The first one of a field stands. */
static void insert(struct record_values *all, struct record_value v)
{
    if (record_values_find(*all, v.id))
        return;
    size_t at = all->n++;
    for (; at > 0 && all->items[at - 1].id > v.id; at--)
        all->items[at] = all->items[at - 1];
    all->items[at] = v;
}

/* The result has room for all fields of the event. Free its items. */
static struct record_values values_of(const struct schema_event *e, struct oneid_line given,
                                      decimal_t rate)
{
    struct record_values all = {zalloc_or_abort((e->n_fields + e->n_texts + 1) * sizeof *all.items),
                                0};
    for (size_t i = 0; i < given.n_fields; i++) {
        const struct oneid_value *own = &given.fields[i];
        const struct schema_field *f = schema_any_field_by_name(e, bytes_of_str(own->name));
        if (!f)
            continue;
        struct record_value v = {.id = f->id, .type = f->type, .is_money = f->is_money};
        if (own->type == ONEID_TEXT)
            v.text = bytes_of_str_of(own->text);
        else if (own->type == ONEID_INTEGER)
            v.number = wide_bounded((wide_t)own->integer * DECIMAL_ONE);
        else if (own->type != ONEID_REAL || !decimal_of_double(own->real, &v.number))
            continue;
        v.number = v.is_money ? record_share(v.number, rate, DECIMAL_ONE) : v.number;
        insert(&all, v);
    }
    return all;
}

/* An order without its amount has the sum of its lines and charges, and one without an enum that of
 * its greatest line. */
static void complete_from_lines(const struct schema_event *e, struct earn_values *v)
{
    name_id amount = name_id_of(NAME_FIELD, bytes_of_str("amount"));
    wide_t sum = record_values_charges(v->fields, earn_rules_charges(e, v->fields));
    struct record_values greatest = v->lines[0];
    const struct record_value *most = NULL;
    for (size_t i = 0; i < v->n_lines; i++) {
        const struct record_value *own = record_values_find(v->lines[i], amount);
        sum += own ? own->number : 0;
        if (own && (!most || own->number > most->number)) {
            most = own;
            greatest = v->lines[i];
        }
    }
    for (size_t i = 0; i < greatest.n; i++) {
        struct record_value own = greatest.items[i];
        const struct schema_field *f = schema_any_field_by_id(e, own.id);
        own.number = own.id == amount ? wide_bounded(sum) : own.number;
        if (f && f->type == own.type && (own.type == FIELD_ENUM || own.id == amount))
            insert(&v->fields, own);
    }
}

struct earn_values preview_earn_values(const struct schema *s, const struct schema_event *declared,
                                       const struct oneid_event *e, struct record_values *lines)
{
    const struct oneid_value *code = oneid_find_value(e->fields, e->n_fields, "currency");
    decimal_t rate = code ? csv_rate_of(s, bytes_of_str_of(code->text)) : DECIMAL_ONE;
    struct earn_values v = {
        .fields = values_of(declared, (struct oneid_line){e->fields, e->n_fields}, rate),
        .lines = lines,
        .n_lines = e->n_lines,
        .rate = DECIMAL_ONE};
    for (size_t i = 0; i < e->n_lines; i++)
        lines[i] = values_of(schema_event_by_id(s, declared->lines), e->lines[i], rate);
    if (e->n_lines > 0)
        complete_from_lines(declared, &v);
    return v;
}

/* `time` is as csv_cell_time writes it. */
static int32_t day_of(struct oneid_str time)
{
    msec_t ms = clock_wall_ms();
    if (time.len > 0 && !iso_time_parse(bytes_of_str_of(time), &ms))
        ms = strtoll(time.data, NULL, 10);
    return clock_day_of_ms(ms);
}

/* A preview has no rows of tables, so it cannot tell what such a counter gets. */
static bool needs_rows(const struct schema_event *e, const struct schema_trait *counter)
{
    for (size_t i = 0; i < e->n_earn; i++) {
        if (e->earn[i].counter == counter && earn_rule_joins(&e->earn[i]))
            return true;
    }
    return false;
}

size_t table_foresees_points(const struct table *t, const struct csv_event *e,
                             struct oneid_value out[EARN_RULES_MAX])
{
    const struct oneid_event *sent = &e->event;
    const struct schema_event *declared =
        sent->name ? schema_event_by_name(t->map.schema, bytes_of_str(sent->name)) : NULL;
    if (!declared || declared->n_earn == 0 || e->is_refund ||
        oneid_find_value(sent->fields, sent->n_fields, "void"))
        return 0;
    struct record_values *lines = zalloc_or_abort((sent->n_lines + 1) * sizeof *lines);
    struct earn_values v = preview_earn_values(t->map.schema, declared, sent, lines);
    size_t n = 0;
    for (size_t i = 0; i < declared->n_earn && declared->earn[i].counter; i++) {
        const struct schema_trait *c = declared->earn[i].counter;
        if ((i > 0 && declared->earn[i - 1].counter == c) ||
            oneid_find_value(sent->counters, sent->n_counters, c->name))
            continue;
        if (needs_rows(declared, c)) {
            out[n++] = (struct oneid_value){.name = c->name, .type = ONEID_NULL};
            continue;
        }
        out[n++] = (struct oneid_value){
            .name = c->name,
            .type = ONEID_INTEGER,
            .integer = earn_rules_points(declared, c->id, day_of(sent->time), &v)};
    }
    for (size_t i = 0; i < v.n_lines; i++)
        free(lines[i].items);
    free(lines);
    free(v.fields.items);
    return n;
}
