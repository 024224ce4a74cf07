#include <recommend/shown.h>

#include <base/arena_must.h>
#include <base/coded.h>
#include <cluster/member.h>
#include <formats/names.h>
#include <proto/sidebar.h>
#include <segment/measure.h>
#include <segment/recommended.h>

static char *text_of(struct arena *arena, struct bytes b)
{
    char *text = arena_must_zero(arena, b.len + 1);
    return b.len > 0 ? memcpy(text, b.data, b.len) : text;
}

static bool is_removed(const struct shown_change *c, const char *list)
{
    return model_find_list(c->old, list) && !model_find_list(&c->next, list);
}

bool shown_removes_lists(struct shown_change *c, const Oneid__V1__Model *old,
                         const struct models_definition *d, struct arena *arena)
{
    Oneid__V1__ModelChange read = {GENERATED(model_change), .is_recommender = true};
    struct error err;
    if (!old || !old->recommender || (d && (!d->is_recommender || d->only_new)))
        return false;
    if (d && (read.text = text_of(arena, d->text)) && model_parse(&read, arena, &err) != ERR_OK)
        return false;
    *c = (struct shown_change){old, {GENERATED(model), .recommender = read.recommender}, arena};
    for (size_t i = 0; i < old->recommender->n_lists; i++) {
        if (is_removed(c, old->recommender->lists[i]->name))
            return true;
    }
    return false;
}

enum error_code shown_check(const struct shown_change *c, const struct cluster_source *source,
                            struct error *err)
{
    const char *rest = source->member ? source->member->show : NULL, *name;
    struct recommended field;
    while (rest && (name = names_next(&rest, c->arena))) {
        if (recommended_parse(bytes_of_str(name), &field, err) == ERR_OK &&
            is_removed(c, text_of(c->arena, field.list)))
            return error_set(err, ERR_CONFLICT,
                             CODED(model_list_shown,
                                   "the source '%s' shows the list '%s' to members; remove it "
                                   "from that source's 'show' first"),
                             source->name, text_of(c->arena, field.list));
    }
    return ERR_OK;
}

/* --- a change of the schema --- */

/* False also for a field that names no part of a schema, such as `segments`. */
static bool fits(const struct schema *s, const char *field, struct arena *arena)
{
    const struct bytes text = bytes_of_str(field);
    const char *dot = strrchr(field, '.');
    const struct schema_event *e =
        dot ? schema_event_by_name(s, bytes_of(field, (size_t)(dot - field))) : NULL;
    const struct sidebar_section section = sidebar_section_of(text);
    struct bytes event;
    struct measure *m;
    struct error unheard;
    if (section.kind == SIDEBAR_HISTORY)
        return measure_split(section.inside, &event, 1) > 0 &&
               (e = schema_event_by_name(s, event)) && e->history_days > 0;
    return schema_trait_by_name(s, text) || schema_namespace_by_name(s, text) ||
           (e && schema_any_field_by_name(e, bytes_of_str(dot + 1))) ||
           (s->level_by && (strcmp(field, "cards") == 0 || strcmp(field, "grants") == 0)) ||
           measure_parse(text, &(struct expr_scope){.schema = s}, arena, &m, &unheard) == ERR_OK;
}

void shown_guard_schema(struct schema_preview *p, const struct cluster_source *source)
{
    const char *rest = source->member ? source->member->show : NULL, *field;
    struct arena arena = {0};
    struct error err;
    while (rest && (field = names_next(&rest, &arena))) {
        if (!fits(schema_version_schema(p->from), field, &arena) ||
            fits(schema_version_schema(p->to), field, &arena))
            continue;
        (void)error_set(&err, ERR_CONFLICT,
                        CODED(schema_breaks_shown_field,
                              "The source '%s' shows '%s' to members, and this change breaks that "
                              "field. Remove it from that source's 'show' first."),
                        source->name, field);
        schema_preview_add_refusal(p, err.msg);
    }
    arena_close(&arena);
}
