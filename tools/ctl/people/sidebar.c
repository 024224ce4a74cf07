#include "sidebar.h"

#include "history_table.h"
#include "person.h"
#include "session.h"

#include <stdlib.h>

bool sidebar_parse_fields(const struct options *o, struct arena *arena, struct names *out)
{
    *out = (struct names){.is_given = o->fields != NULL};
    if (names_split(arena, o->fields, out->names, NAMES_MAX, &out->n))
        return true;
    complain("--fields: 1 to %d fields with commas between them are expected", NAMES_MAX);
    return false;
}

struct oneid_call *sidebar_ask(struct oneid_client *c, const struct oneid_identity *id,
                               uint64_t person, const struct names *fields)
{
    return fields->is_given ? oneid_get_sidebar(c, id, person, fields->names, fields->n, 0)
                            : oneid_get(c, id, person, 0);
}

void sidebar_print_json(struct emit *e, const struct oneid_result *r, const struct names *fields)
{
    if (fields->is_given)
        sidebar_emit(e, oneid_result_sidebar(r), fields, NULL);
    else
        profile_emit(e, oneid_result_profile(r), NULL);
}

/* --- for people --- */

struct choosing {
    const struct names *fields;
    struct arena arena;
};

static const char *name_of_identity(const void *element)
{
    return ((const struct oneid_identity *)element)->ns;
}

static const char *name_of_value(const void *element)
{
    return ((const struct oneid_value *)element)->name;
}

static const char *name_of_metric(const void *element)
{
    return (*(const struct oneid_metric *const *)element)->event;
}

/* Returns the elements that are named, or all if their part is, and updates `*n`. */
static const void *choose(struct choosing *c, const char *part, const void *all, size_t *n,
                          size_t size, const char *(*name_of)(const void *))
{
    char *chosen = arena_alloc(&c->arena, (*n + 1) * size);
    size_t kept = 0;
    if (!chosen)
        abort(); /* as profile_sort_ids does */
    for (size_t i = 0; i < *n; i++) {
        const char *element = (const char *)all + i * size;
        if (names_has(c->fields, part) || names_has(c->fields, name_of(element)))
            memcpy(chosen + size * kept++, element, size);
    }
    *n = kept;
    return chosen;
}

static void show_profile(FILE *out, struct oneid_profile p, const struct names *fields)
{
    struct choosing c = {.fields = fields};
    const char *ids = names_has(fields, "current") ? "current" : "identities";
    p.ids = choose(&c, ids, p.ids, &p.n_ids, sizeof *p.ids, name_of_identity);
    p.traits = choose(&c, "traits", p.traits, &p.n_traits, sizeof *p.traits, name_of_value);
    p.counters =
        choose(&c, "counters", p.counters, &p.n_counters, sizeof *p.counters, name_of_value);
    p.metrics = choose(&c, "metrics", p.metrics, &p.n_metrics, sizeof(void *), name_of_metric);
    p.n_consents = names_has(fields, "consents") ? p.n_consents : 0;
    p.n_tags = names_has(fields, "tags") ? p.n_tags : 0;
    p.n_channels = names_has(fields, "channels") ? p.n_channels : 0;
    p.n_cards = names_has(fields, "cards") ? p.n_cards : 0;
    p.n_grants = names_has(fields, "grants") ? p.n_grants : 0;
    p.level = names_has(fields, "level") ? p.level : NULL;
    person_show(out, &p);
    arena_close(&c.arena);
}

static void show_measures(FILE *out, const struct oneid_sidebar *s)
{
    for (size_t i = 0; i < s->n_values; i++) {
        const struct oneid_value *v = &s->values[i]->value;
        (void)fprintf(out, "%-10s ", i ? "" : "measures");
        show_text(out, oneid_str_of(v->name));
        (void)fputs(": ", out);
        if (s->values[i]->is_boolean)
            (void)fputs(v->integer ? "true" : "false", out);
        else if (v->type == ONEID_NULL)
            (void)fputs("(no value)", out);
        else
            show_value(out, v);
        (void)fputc('\n', out);
    }
}

static void show_segments(FILE *out, const struct oneid_sidebar *s)
{
    (void)fprintf(out, "%-10s %s", "segments", s->n_segments ? "" : "(none)");
    for (size_t i = 0; i < s->n_segments; i++) {
        (void)fputs(i ? ", " : "", out);
        show_text(out, oneid_str_of(s->segments[i]));
    }
    (void)fputc('\n', out);
}

static void show_coupons(FILE *out, const struct oneid_sidebar *s)
{
    if (s->n_coupons == 0)
        (void)fprintf(out, "%-10s (none)\n", "coupons");
    for (size_t i = 0; i < s->n_coupons; i++) {
        const struct oneid_sidebar_coupon *c = s->coupons[i];
        (void)fprintf(out, "%-10s %s: ", i ? "" : "coupons", c->name);
        if (c->issued)
            (void)fprintf(out, "%s, %s, valid from %s until %s\n", c->issued->number,
                          c->issued->state, c->issued->first_day, c->last_day);
        else
            (void)fprintf(out, "%lld%s%s\n", (long long)c->amount,
                          c->last_day ? " valid until " : "", c->last_day ? c->last_day : "");
    }
}

static void show_history(FILE *out, uint64_t person, const struct oneid_sidebar_history *h)
{
    char id[17];
    const char *currency = h->page->currency;
    (void)fprintf(out, "\nhistory%s%s%s%s%s\n", h->event ? " of " : "", h->event ? h->event : "",
                  currency ? ", money in " : "", currency ? currency : "",
                  h->page->n_items ? "" : ": none");
    history_table_show(&(struct history_table){.out = out}, h->page);
    oneid_format(person, id);
    if (h->cursor[0])
        (void)fprintf(out, "older ones: oneidctl history %s%s%s --cursor %s\n", id,
                      h->event ? " --event " : "", h->event ? h->event : "", h->cursor);
}

void sidebar_print(FILE *out, const struct oneid_result *r, const struct names *fields)
{
    const struct oneid_sidebar *s = oneid_result_sidebar(r);
    if (!s) {
        person_show(out, oneid_result_profile(r));
        return;
    }
    show_profile(out, *s->profile, fields);
    show_measures(out, s);
    if (s->has_segments)
        show_segments(out, s);
    if (s->has_coupons)
        show_coupons(out, s);
    for (size_t i = 0; i < s->n_histories; i++)
        show_history(out, s->profile->one_id, s->histories[i]);
    if (s->statement) {
        (void)fprintf(out, "\nstatement%s\n", s->statement->n_accounts ? "" : ": none");
        statement_show(out, s->statement);
    }
}

/* --- notes --- */

static void tell(const char *what, const struct oneid_sidebar_note *const *notes, size_t n,
                 const char *before, const char *after)
{
    for (size_t i = 0; i < n; i++) {
        if (notes[i]->text)
            complain("%s '%s'%s%s%s", what, notes[i]->name, before, notes[i]->text, after);
        else
            complain("%s '%s'", what, notes[i]->name);
    }
}

bool sidebar_is_whole(const struct oneid_result *r, bool tells)
{
    const struct oneid_sidebar *s = oneid_result_sidebar(r);
    if (!s || s->n_unknown_fields + s->n_failed_fields + s->n_failed_segments == 0)
        return true;
    if (!tells)
        return false;
    tell("unknown field", s->unknown_fields, s->n_unknown_fields, "; did you mean '", "'?");
    tell("cannot answer the field", s->failed_fields, s->n_failed_fields, ": ", "");
    tell("cannot evaluate the segment", s->failed_segments, s->n_failed_segments, ": ", "");
    return false;
}
