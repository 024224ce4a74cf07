/* A patch leaves the parts that it does not name as they are. So it must say which parts it removes
 * (docs/internals/records.md#kept-parts). */
#include "preparing.h"

#include <base/hash.h>
#include <cluster/earn_where.h>

static bool removes_lines(const struct named_value *v)
{
    return v->type == VALUE_NULL && text_is(v->name, "lines");
}

/* Returns the note's share of the digest. */
static uint64_t note(struct buf *notes, enum version_note kind, name_id id)
{
    version_note_put(notes, kind, id);
    return hash_u64((uint64_t)id << 8 | kind);
}

static bool is_of_key(const struct schema_event *e, const struct schema_field *f)
{
    for (size_t i = 0; i < e->n_scopes; i++) {
        if (e->scopes[i].field->id == f->id)
            return true;
    }
    return f->id == e->key;
}

static uint64_t note_fields(struct preparing *r, struct buf *notes)
{
    struct version *out = &r->version->v;
    uint64_t sum = 0;
    for (size_t i = 0; i < r->event->n_fields; i++) {
        const struct named_value *v = &r->event->fields[i];
        if ((out->keeps & VERSION_KEEPS_LINES) && removes_lines(v)) {
            out->keeps -= VERSION_KEEPS_LINES;
            sum++;
        } else if (value_is_blank(v)) {
            const struct schema_field *f = schema_any_field_by_name(r->declared, v->name);
            if (f && (v->type == VALUE_NULL || f->type == FIELD_TEXT) && !is_of_key(r->declared, f))
                sum += note(notes, NOTE_REMOVED, f->id);
            out->ends_total |= text_is(v->name, "refunded");
        }
    }
    return sum;
}

static uint64_t note_counters(const struct preparing *r, const struct named_value *all, size_t n,
                              enum version_note kind, struct buf *notes)
{
    uint64_t sum = 0;
    int64_t amount;
    for (size_t i = 0; i < n; i++) {
        const bool is_negative =
            kind == NOTE_REMOVED && value_whole(r, &all[i], &amount) && amount < 0;
        const struct schema_trait *t = is_negative || all[i].type == VALUE_NULL
                                           ? schema_trait_by_name(r->schema, all[i].name)
                                           : NULL;
        if (t && is_negative)
            version_note_put(notes, NOTE_NEGATIVE, t->id);
        else if (t)
            sum += note(notes, kind, t->id);
    }
    return sum;
}

static void note_once(struct buf *notes, name_id id)
{
    if (!version_has_note(&(struct version){.notes = buf_bytes(notes)}, NOTE_TESTED, id))
        version_note_put(notes, NOTE_TESTED, id);
}

/* The router has judged a rule's `where` without these parts, but the record may keep them. */
static void note_tested(const struct preparing *r, const struct event_values *values,
                        struct buf *notes)
{
    const struct schema_event *e = r->declared;
    for (size_t i = 0; i < e->n_earn; i++) {
        const struct schema_earn *rule = &e->earn[i];
        for (size_t k = 0; k < rule->n_where; k++) {
            const struct schema_field *f = rule->where[k].field;
            if (f && !rule->where[k].is_of_line && !record_values_find(values->fields, f->id))
                note_once(notes, f->id);
            if (f && e->lines && values->n_lines == 0 && rule->basis != EARN_LINES &&
                (rule->where[k].is_of_line ||
                 (f->type != FIELD_NUMBER &&
                  schema_any_field_by_id(schema_event_by_id(r->schema, e->lines), f->id))))
                note_once(notes, 0);
        }
    }
}

/* A shard's totals must not depend on the schema, so the version tells what makes it a line. */
static void note_own_line(const struct preparing *r, struct buf *notes)
{
    const struct schema_event *e = r->declared, *lines = schema_event_by_id(r->schema, e->lines);
    bool is_first = true;
    for (size_t i = 0; lines && schema_spread_field(lines) && i < lines->n_fields; i++) {
        const struct schema_field *f = schema_any_field_by_id(e, lines->fields[i].id);
        if (!f || f->type != FIELD_ENUM || lines->fields[i].type != FIELD_ENUM)
            continue;
        if (is_first)
            version_note_put(notes, NOTE_LINES, lines->id);
        version_note_put(notes, NOTE_OF_LINES, f->id);
        is_first = false;
    }
}

uint64_t patch_finish(struct preparing *r, const struct event_values *values, struct buf *notes)
{
    const struct event_message *e = r->event;
    struct version *v = &r->version->v;
    v->keeps = VERSION_KEEPS_SPEND | (values->n_lines > 0 ? 0 : VERSION_KEEPS_LINES);
    v->keeps |= e->keeps & VERSION_KEEPS_OTHER_SPENDS; /* it now only marks a table's row */
    v->sums_lines = values->sums_lines;
    uint64_t sum = note_fields(r, notes);
    sum += note_counters(r, e->counters, e->n_counters, NOTE_REMOVED, notes);
    sum += note_counters(r, e->spends, e->n_spends, NOTE_UNSPENT, notes);
    note_tested(r, values, notes);
    if (values->n_lines == 0)
        note_own_line(r, notes);
    v->notes = buf_bytes(notes);
    return sum;
}
