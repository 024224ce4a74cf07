#include "search.h"

#include <proto/issued.h>
#include <proto/search.h>

#include <assert.h>

#define BY(name) ONEID__V1__SEARCH_BY__SEARCH_BY_##name

/* A text has a term for each field, for each pair of a trait and a namespace, and for coupons. */
enum { TERMS_MAX = SEARCH_TEXTS_MAX * (1 + SCHEMA_SEARCHED_MAX * (1 + SCHEMA_SEARCHED_MAX / 4)) };

struct search_field {
    Oneid__V1__SearchBy by;
    name_id id;
    struct bytes name;
};

struct gather_search {
    const struct bytes *texts;
    size_t n_texts;
    struct search_field fields[SCHEMA_SEARCHED_MAX]; /* that the caller sees, best first */
    size_t n_fields;
    struct search_field coupons;
    Oneid__V1__SearchQuery query;
    Oneid__V1__SearchTerm terms[TERMS_MAX], *term_pointers[TERMS_MAX];
    const struct search_field *field_of_term[TERMS_MAX];
    Oneid__V1__SearchMatch *matches[SEARCH_MATCHES_MAX + 1]; /* by term, then by One-ID */
    size_t n_matches;
    one_id members[SEARCH_MATCHES_MAX];
    bool has_more;
};

static enum error_code pack(struct gather *g, const ProtobufCMessage *m, struct bytes *out)
{
    return search_pack(m, &g->arena, out) ? ERR_OK : error_set(&g->err, ERR_NOMEM, "search");
}

enum error_code search_open(struct gather *g)
{
    g->search = arena_zalloc(&g->arena, sizeof *g->search);
    if (!g->search)
        return error_set(&g->err, ERR_NOMEM, "search");
    g->search->texts = g->command.exprs;
    g->search->n_texts = g->command.n_exprs;
    g->command.n_exprs = 0;
    return ERR_OK;
}

/* --- terms --- */

static void add_field(struct gather_search *s, Oneid__V1__SearchBy by, name_id id, const char *name)
{
    assert(s->n_fields < SCHEMA_SEARCHED_MAX);
    s->fields[s->n_fields++] = (struct search_field){by, id, bytes_of_str(name)};
    if (by == BY(TRAIT) && !s->query.name_trait)
        s->query.name_trait = id;
}

static void list_fields(struct gather_search *s, const struct schema *schema, const struct grant *g)
{
    for (size_t i = 0; i < schema->n_events; i++) {
        const struct schema_event *e = &schema->events[i];
        if (e->is_searched && grant_may_see(g, DATUM_EVENT, bytes_of_str(e->name)))
            add_field(s, BY(KEY), e->id, e->name);
    }
    for (size_t i = 0; i < schema->n_traits; i++) {
        const struct schema_trait *t = &schema->traits[i];
        if (t->is_searched && grant_may_see(g, DATUM_TRAIT, bytes_of_str(t->name)))
            add_field(s, BY(TRAIT), t->id, t->name);
    }
    for (size_t i = 0; i < schema->n_namespaces; i++) {
        const struct schema_namespace *ns = &schema->namespaces[i];
        if (ns->is_searched && grant_may_see_ids(g, ns))
            add_field(s, BY(LAST4), ns->id, ns->name);
    }
}

static void add_term(struct gather_search *s, const struct search_field *f, struct bytes text,
                     name_id trait, struct bytes value)
{
    const size_t at = s->query.n_terms++;
    assert(at < TERMS_MAX);
    s->terms[at] = (Oneid__V1__SearchTerm){
        GENERATED(search_term),        .by = f->by,    .field = f->by == BY(TRAIT) ? 0 : f->id,
        .text = binary_of_bytes(text), .trait = trait, .value = binary_of_bytes(value)};
    s->term_pointers[at] = &s->terms[at];
    s->field_of_term[at] = f;
}

/* Four digits, alone or behind a name. */
static void add_last4(struct gather_search *s, const struct search_field *f, struct bytes text)
{
    const struct bytes digits = search_last4(text);
    if (digits.len == 0)
        return;
    const struct bytes name = schema_trimmed(bytes_of(text.data, text.len - digits.len));
    if (name.len == 0)
        add_term(s, f, digits, 0, name);
    for (size_t i = 0; name.len > 0 && i < s->n_fields; i++) {
        if (s->fields[i].by == BY(TRAIT))
            add_term(s, f, digits, s->fields[i].id, name);
    }
}

/* These terms come first, so that other matches do not crowd them out. */
static void add_coupons(struct gather_search *s, const struct schema_event *e,
                        const struct grant *g)
{
    if (!e || !grant_may_see(g, DATUM_EVENT, bytes_of_str(e->name)))
        return;
    s->coupons = (struct search_field){BY(COUPON), e->id, bytes_of_str(e->name)};
    for (size_t i = 0; i < s->n_texts; i++) {
        if (issued_is_number(s->texts[i]))
            add_term(s, &s->coupons, s->texts[i], 0, bytes_of(NULL, 0));
    }
}

enum error_code search_plan(struct gather *g)
{
    struct gather_search *s = g->search;
    const struct bytes none = {0};
    s->n_fields = s->n_matches = 0;
    s->has_more = false;
    s->query = (Oneid__V1__SearchQuery){GENERATED(search_query), .terms = s->term_pointers};
    list_fields(s, g->schema, g->grant);
    add_coupons(s, g->schema->coupons, g->grant);
    for (const struct search_field *f = s->fields; f < s->fields + s->n_fields; f++) {
        for (size_t i = 0; i < s->n_texts; i++) {
            if (f->by == BY(KEY))
                add_term(s, f, s->texts[i], 0, none);
            else if (f->by == BY(TRAIT))
                add_term(s, f, none, f->id, s->texts[i]);
            else
                add_last4(s, f, s->texts[i]);
        }
    }
    return pack(g, &s->query.base, &g->command.content);
}

/* --- replies --- */

static enum error_code plan_confirm(struct gather *g, struct part *p,
                                    const Oneid__V1__SearchAnswer *found)
{
    Oneid__V1__SearchQuery query = g->search->query;
    query.candidates = found->matches;
    query.n_candidates = found->n_matches;
    p->follow_up = arena_alloc(&g->arena, sizeof *p->follow_up);
    if (!p->follow_up)
        return error_set(&g->err, ERR_NOMEM, "search");
    *p->follow_up = (struct command){.type = COMMAND_CONFIRM, .within = g->command.within};
    return pack(g, &query.base, &p->follow_up->content);
}

static bool is_before(const Oneid__V1__SearchMatch *a, const Oneid__V1__SearchMatch *b)
{
    return a->term != b->term ? a->term < b->term : a->one_id < b->one_id;
}

/* A shard names a person's best term first. */
static void add_match(struct gather_search *s, Oneid__V1__SearchMatch *match)
{
    for (size_t i = 0; i < s->n_matches; i++) {
        if (s->matches[i]->one_id == match->one_id)
            return;
    }
    size_t at = s->n_matches;
    for (; at > 0 && is_before(match, s->matches[at - 1]); at--)
        s->matches[at] = s->matches[at - 1];
    s->matches[at] = match;
    if (s->n_matches < SEARCH_MATCHES_MAX)
        s->n_matches++;
    else
        s->has_more = true;
}

enum error_code search_take(struct gather *g, struct part *p, const struct reply *r)
{
    struct gather_search *s = g->search;
    const Oneid__V1__SearchAnswer *found =
        generated_unpack(&oneid__v1__search_answer__descriptor, r->rows, &g->arena, &g->err);
    if (!found)
        return error_set(&g->err, ERR_INTERNAL, "a shard's matches do not decode");
    s->has_more = s->has_more || found->has_more;
    g->answer.partial = g->answer.partial || found->is_filling;
    if (!p->follow_up && found->n_matches > 0)
        return plan_confirm(g, p, found);
    p->follow_up = NULL;
    for (size_t i = 0; i < found->n_matches; i++) {
        if (found->matches[i]->term < s->query.n_terms)
            add_match(s, found->matches[i]);
    }
    return ERR_OK;
}

/* The audit log and the key's budget count the response's `members`. */
enum error_code search_answer(struct gather *g)
{
    struct gather_search *s = g->search;
    ProtobufCBinaryData searched[SCHEMA_SEARCHED_MAX];
    for (size_t i = 0; i < s->n_fields; i++)
        searched[i] = binary_of_bytes(s->fields[i].name);
    for (size_t i = 0; i < s->n_matches; i++) {
        Oneid__V1__SearchMatch *match = s->matches[i];
        match->by = s->field_of_term[match->term]->by;
        match->field = binary_of_bytes(s->field_of_term[match->term]->name);
        s->members[i] = match->one_id;
    }
    g->answer.members = s->members;
    g->answer.n_members = s->n_matches;
    Oneid__V1__SearchAnswer answer = {GENERATED(search_answer),  .n_matches = s->n_matches,
                                      .matches = s->matches,     .has_more = s->has_more,
                                      .n_searched = s->n_fields, .searched = searched};
    return pack(g, &answer.base, &g->answer.rows);
}
