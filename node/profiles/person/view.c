/* Builds GET's answer: the unified view, with the schema's names. */
#include "consents.h"
#include "grants.h"
#include "level.h"
#include "newest.h"
#include "points.h"
#include "machine_internal.h"

#include <base/birthday.h>
#include <cluster/hashed.h>
#include <cluster/landline.h>
#include <proto/request.h>

struct shaping {
    struct machine *m;
    struct arena *arena;
    struct bytes view;
    struct fact *facts; /* the view, decoded once for many lookups */
    size_t n_facts;
    struct profile_view *v;
    bool failed;
};

static void *take(struct shaping *s, size_t n, size_t size)
{
    void *p = arena_zalloc(s->arena, n ? n * size : 1);
    s->failed = s->failed || !p;
    return p;
}

/* The first fact of the kind and name with this sub, or NULL. */
static const struct fact *find_fact(const struct shaping *s, enum fact_kind kind, name_id name,
                                    struct bytes sub)
{
    const struct fact *f = s->facts, *end = f + s->n_facts;
    for (const struct fact *high = end; f < high;) {
        const struct fact *middle = f + (high - f) / 2;
        if (middle->kind != kind ? middle->kind < kind : middle->name < name)
            f = middle + 1;
        else
            high = middle;
    }
    for (; f < end && f->kind == kind && f->name == name; f++) {
        if (bytes_equal(f->sub, sub))
            return f;
    }
    return NULL;
}

/* Like facts_trait, but calls it only if several facts compete. */
static struct fact find_trait(const struct shaping *s, const struct schema_trait *t)
{
    const struct fact *only = NULL;
    if (t->expires.months || t->pending_days)
        return lots_trait(s->m, s->view, t);
    for (size_t i = 0; i < s->n_facts && s->facts[i].kind <= FACT_SOURCE; i++) {
        if (s->facts[i].name != t->id)
            continue;
        if (only || s->facts[i].kind != facts_kind_of_merge(t->merge))
            return facts_trait(s->view, t);
        only = &s->facts[i];
    }
    return only ? *only : (struct fact){.type = FACT_NULL};
}

static double real_of(int64_t millionths)
{
    return (double)millionths / (double)DECIMAL_ONE;
}

static struct bytes text_of_day(struct shaping *s, int64_t day)
{
    if (day < INT32_MIN || day > INT32_MAX)
        return bytes_of(NULL, 0);
    return arena_copy(s->arena, bytes_of_str(birthday_text((int32_t)day).text));
}

/* False if the fact is not a value of the trait's type. */
static bool shape_value(struct shaping *s, const struct schema_trait *t, const struct fact *f,
                        struct named_value *out)
{
    *out = (struct named_value){.name = bytes_of_str(t->name)};
    switch (t->type) {
    case TRAIT_DATE:
        out->type = VALUE_TEXT;
        out->text = text_of_day(s, f->number);
        return f->type == FACT_NUMBER && out->text.len > 0;
    case TRAIT_NUMBER:
        out->type = VALUE_REAL;
        out->real = real_of(f->number);
        return f->type == FACT_NUMBER;
    case TRAIT_COUNTER:
        out->type = VALUE_INTEGER;
        out->integer = f->number;
        return f->type == FACT_NUMBER;
    case TRAIT_ENUM:
    case TRAIT_STRING:
    case TRAIT_SET:
        break;
    }
    out->type = VALUE_TEXT;
    out->text = f->text;
    return f->type == FACT_TEXT;
}

static bool shape_set(struct shaping *s, const struct schema_trait *t, struct named_value *out)
{
    struct fact f;
    size_t most = 0;
    for (size_t i = 0; i < s->n_facts; i++)
        most += s->facts[i].name == t->id;
    *out = (struct named_value){.name = bytes_of_str(t->name), .type = VALUE_LIST};
    out->list = most ? take(s, most, sizeof *out->list) : NULL;
    if (!out->list)
        return false;
    for (struct facts_set set = facts_set_of(s->view, t->id); facts_set_next(&set, &f);)
        out->list[out->n_list++] = f.sub;
    return out->n_list > 0;
}

static void shape_traits(struct shaping *s)
{
    const struct schema *schema = s->m->o.schema;
    s->v->traits = take(s, schema->n_traits, sizeof *s->v->traits);
    s->v->counters = take(s, schema->n_traits, sizeof *s->v->counters);
    for (size_t i = 0; i < schema->n_traits && !s->failed; i++) {
        const struct schema_trait *t = &schema->traits[i];
        struct named_value value;
        if (facts_kind_of_merge(t->merge) == FACT_UNION) {
            if (shape_set(s, t, &value))
                s->v->traits[s->v->n_traits++] = value;
            continue;
        }
        struct fact f = find_trait(s, t);
        if (f.type == FACT_NULL || !shape_value(s, t, &f, &value))
            continue;
        if (t->type == TRAIT_COUNTER)
            s->v->counters[s->v->n_counters++] = value;
        else
            s->v->traits[s->v->n_traits++] = value;
    }
}

static void shape_level(struct shaping *s)
{
    const struct schema *schema = s->m->o.schema;
    if (!schema->level_by)
        return;
    if (schema->level_rules) {
        struct level_term now = level_of_view(s->m, s->view);
        if (now.rank > 0)
            s->v->level = bytes_of_str(schema->levels[now.rank - 1].name);
        if (now.last_day != LEVEL_NO_END)
            s->v->level_until = text_of_day(s, now.last_day);
        return;
    }
    struct fact f = find_trait(s, schema->level_by);
    if (f.type != FACT_NUMBER)
        return;
    int64_t scale = schema->level_by->type == TRAIT_NUMBER ? DECIMAL_ONE : 1;
    int64_t reached = f.number / scale - (f.number % scale < 0);
    for (size_t i = 0; i < schema->n_levels; i++) {
        if (reached >= schema->levels[i].at_least)
            s->v->level = bytes_of_str(schema->levels[i].name);
    }
}

static size_t count_kind(const struct shaping *s, enum fact_kind kind)
{
    size_t n = 0;
    for (size_t i = 0; i < s->n_facts; i++)
        n += s->facts[i].kind == kind;
    return n;
}

/* With the words of lists, several facts decide a tag. */
static void shape_listed_tags(struct shaping *s)
{
    struct fact f;
    for (struct facts_tags tags = facts_tags_of(s->view); facts_tags_next(&tags, &f);) {
        if (f.number)
            s->v->tags[s->v->n_tags++] = f.sub;
    }
}

static void shape_tags_and_channels(struct shaping *s)
{
    size_t n_listed = count_kind(s, FACT_LISTED);
    s->v->tags = take(s, count_kind(s, FACT_TAG) + n_listed, sizeof *s->v->tags);
    s->v->channels = take(s, count_kind(s, FACT_CHANNEL), sizeof *s->v->channels);
    for (size_t i = 0; i < s->n_facts && !s->failed; i++) {
        const struct fact *f = &s->facts[i];
        if (f->kind == FACT_TAG && f->number && n_listed == 0)
            s->v->tags[s->v->n_tags++] = f->sub;
        else if (f->kind == FACT_CHANNEL)
            s->v->channels[s->v->n_channels++] =
                (struct profile_channel){.source = f->sub,
                                         .first = f->ts < f->number ? f->ts : f->number,
                                         .last = f->number};
    }
    if (n_listed > 0 && !s->failed)
        shape_listed_tags(s);
}

static void shape_sums(struct shaping *s, const struct schema_event *e, struct profile_event *out)
{
    out->sums = take(s, e->n_fields, sizeof *out->sums);
    for (size_t i = 0; i < e->n_fields && !s->failed; i++) {
        const struct schema_field *field = &e->fields[i];
        uint8_t sub[4];
        for (size_t k = 0; k < 4; k++)
            sub[k] = (uint8_t)(field->id >> 8 * k);
        const struct fact *f = find_fact(s, FACT_TOTAL, e->id, bytes_of(sub, 4));
        if (!field->summed || !f)
            continue;
        out->sums[out->n_sums++] = (struct named_value){
            .name = bytes_of_str(field->name), .type = VALUE_REAL, .real = real_of(f->number)};
    }
}

static struct named_value value_of_field(const char *name, const struct behaviour_field *f)
{
    if (f->type == FIELD_NUMBER)
        return (struct named_value){
            .name = bytes_of_str(name), .type = VALUE_REAL, .real = real_of(f->number)};
    return (struct named_value){.name = bytes_of_str(name), .type = VALUE_TEXT, .text = f->text};
}

/* A stored field is hidden unless the schema declares it now, with the same type. */
static void shape_last_fields(struct shaping *s, const struct schema_event *e,
                              const struct fact *span, struct profile_event *out)
{
    struct behaviour_field stored[EVENT_FIELDS_MAX];
    size_t n = facts_last_fields(span, find_fact(s, FACT_FIELDS, e->id, bytes_of(NULL, 0)), stored);
    out->last_fields = n ? take(s, n, sizeof *out->last_fields) : NULL;
    for (size_t i = 0; i < e->n_fields && out->last_fields; i++) {
        const struct schema_field *field = &e->fields[i];
        for (size_t k = 0; k < n; k++) {
            if (stored[k].id == field->id && stored[k].type == field->type)
                out->last_fields[out->n_last_fields++] = value_of_field(field->name, &stored[k]);
        }
    }
}

static void shape_events(struct shaping *s)
{
    const struct schema *schema = s->m->o.schema;
    s->v->events = take(s, schema->n_events, sizeof *s->v->events);
    for (size_t i = 0; i < schema->n_events && !s->failed; i++) {
        const struct schema_event *e = &schema->events[i];
        const struct fact *span = find_fact(s, FACT_EVENT, e->id, bytes_of(NULL, 0));
        const struct fact *count = find_fact(s, FACT_TOTAL, e->id, bytes_of(NULL, 0));
        if (!span || e->parent)
            continue;
        struct profile_event *out = &s->v->events[s->v->n_events++];
        *out = (struct profile_event){
            .name = bytes_of_str(e->name), .first = span->ts, .last = span->number};
        out->count = count ? count->number : 0;
        shape_sums(s, e, out);
        if (e->n_fields > 0)
            shape_last_fields(s, e, span, out);
    }
}

const char *view_namespace(const struct machine *m, name_id id)
{
    const struct schema_namespace *ns = schema_namespace_by_id(m->o.schema, id);
    return ns ? ns->name : id == NAMESPACE_FORMER ? NAMESPACE_FORMER_NAME : "?";
}

/* Marks the receipts beyond those that a profile shows. Handles rise with the time. */
static bool *find_old_receipts(struct machine *m, const struct record *r)
{
    const struct schema *schema = m->o.schema;
    bool *is_old = memset(arena_must(&m->scratch, r->n_ids), 0, r->n_ids);
    for (size_t k = 0; k < schema->n_namespaces; k++) {
        const struct schema_namespace *ns = &schema->namespaces[k];
        if (ns->shown == 0 || r->n_ids <= ns->shown)
            continue;
        struct number_set handles = number_set_new(&m->scratch, r->n_ids);
        for (size_t i = 0; i < r->n_ids; i++) {
            if (r->ids[i].id.ns == ns->id)
                handles.items[handles.n++] = r->ids[i].handle;
        }
        number_set_seal(&handles);
        for (size_t i = 0; handles.n > ns->shown && i < r->n_ids; i++)
            is_old[i] |= r->ids[i].id.ns == ns->id &&
                         r->ids[i].handle < handles.items[handles.n - ns->shown];
    }
    return is_old;
}

static void shape_ids(struct shaping *s, const struct record *r)
{
    const bool *is_old = s->m->o.schema->has_walk_ins ? find_old_receipts(s->m, r) : NULL;
    s->v->ids = take(s, r->n_ids, sizeof *s->v->ids);
    for (size_t i = 0; i < r->n_ids && !s->failed; i++) {
        struct identity id = r->ids[i].id;
        if (id.ns != NAMESPACE_FORMER && !(is_old && is_old[i]))
            s->v->ids[s->v->n_ids++] =
                (struct profile_identity){bytes_of_str(view_namespace(s->m, id.ns)), id.value};
    }
}

static void shape_given_up(struct shaping *s, name_id id)
{
    const struct schema *schema = s->m->o.schema;
    if (!s->v->given_up) /* a hash may be listed for itself too */
        s->v->given_up = take(s, 2 * schema->n_namespaces, sizeof *s->v->given_up);
    for (size_t i = 0; i < schema->n_namespaces && s->v->given_up; i++) {
        const struct schema_namespace *ns = &schema->namespaces[i];
        if (ns->id == id || (ns->hash && ns->hash->of == id))
            s->v->given_up[s->v->n_given_up++] = bytes_of_str(ns->name);
    }
}

/* A current landline can take no SMS. The namespace then begins with the mobile that takes its
 * place, or else with the landline. */
static void put_mobile_first(struct shaping *s, const struct record *r,
                             const struct schema_namespace *ns, ptrdiff_t landline)
{
    const ptrdiff_t mobile = newest_mobile(s->m, r, s->view, ns->id);
    const struct bytes chosen = r->ids[mobile >= 0 ? mobile : landline].id.value;
    struct profile_identity *first = NULL;
    for (struct profile_identity *id = s->v->ids; id < s->v->ids + s->v->n_ids; id++) {
        if (!bytes_equal(id->ns, bytes_of_str(ns->name)))
            continue;
        first = first ? first : id;
        if (bytes_equal(id->value, chosen)) {
            id->value = first->value;
            first->value = chosen;
        }
    }
}

static void shape_current(struct shaping *s, struct record *r)
{
    const struct schema *schema = s->m->o.schema;
    s->v->current = take(s, schema->n_namespaces, sizeof *s->v->current);
    for (size_t i = 0; i < schema->n_namespaces && !s->failed; i++) {
        const struct schema_namespace *ns = &schema->namespaces[i];
        size_t n = ns->keeps_newest ? record_count(r, ns->id) : 0;
        if (n == 0)
            continue;
        if (n > 1 || facts_cleared(s->view, ns->id) != INT64_MIN) /* the links' times decide */
            overflow_fetch_all(s->m, r);
        ptrdiff_t at = newest_current(s->m, r, s->view, ns->id);
        if (at >= 0)
            s->v->current[s->v->n_current++] =
                (struct named_identity){bytes_of_str(ns->name), r->ids[at].id.value};
        else
            shape_given_up(s, ns->id);
        if (at >= 0 && n > 1 && ns->normalize == NORMALIZE_PHONE &&
            landline_is_mainland(r->ids[at].id.value))
            put_mobile_first(s, r, ns, at);
    }
}

bool view_events(struct machine *m, const struct profile *p, struct profile_view *out)
{
    struct shaping s = {.m = m, .arena = &m->scratch, .view = p->view, .v = out};
    s.facts = facts_decode(p->view, &m->scratch, &s.n_facts);
    if (s.facts)
        shape_events(&s);
    return s.facts && !s.failed;
}

bool view_pack(struct machine *m, struct profile *p, struct arena *arena, struct bytes *out)
{
    struct profile_view v = {.id = p->id};
    overflow_fetch_ids(m, &p->rec);
    struct shaping s = {.m = m, .arena = &m->scratch, .view = p->view, .v = &v};
    s.facts = facts_decode(p->view, &m->scratch, &s.n_facts);
    if (!s.facts)
        return false;
    shape_ids(&s, &p->rec);
    shape_current(&s, &p->rec);
    shape_traits(&s);
    v.is_walk_in = p->rec.is_walk_in;
    if (v.is_walk_in) /* its points are nobody's until a member claims it */
        v.n_counters = 0;
    else
        shape_level(&s);
    if (m->o.schema->level_rules && s.n_facts > 0 && s.facts[s.n_facts - 1].kind >= FACT_GRANT)
        grants_shape(m, p, &v);
    shape_tags_and_channels(&s);
    shape_events(&s);
    consents_shape(m, p->view, &v);
    if (s.failed)
        return false;
    buf_reset(&m->row);
    profile_encode(&v, &m->row);
    *out = arena_copy(arena, buf_bytes(&m->row));
    return out->data != NULL;
}
