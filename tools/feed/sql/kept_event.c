#include "kept_event.h"

#include <base/arena_must.h>

static void *copy(struct arena *arena, const void *from, size_t size)
{
    return size > 0 ? memcpy(arena_must(arena, size), from, size) : NULL;
}

static void keep_text(struct arena *arena, struct oneid_str *s)
{
    if (!s->data)
        return;
    char *text = memcpy(arena_must(arena, s->len + 1), s->data, s->len);
    text[s->len] = 0;
    s->data = text;
}

/* Their names belong to the mapping or the schema. */
static const struct oneid_value *keep_values(struct arena *arena, const struct oneid_value *from,
                                             size_t n)
{
    struct oneid_value *all = copy(arena, from, n * sizeof *all);
    for (size_t i = 0; i < n; i++) {
        struct oneid_str *list = copy(arena, all[i].list, all[i].n_list * sizeof *list);
        for (size_t k = 0; k < all[i].n_list; k++)
            keep_text(arena, &list[k]);
        all[i].list = list;
        keep_text(arena, &all[i].text);
    }
    return all;
}

static bool has_other_parts(const struct csv_event *e)
{
    const struct oneid_event *v = &e->event;
    return e->n_balances || e->last_day.len || e->refunded.name || e->n_returned || e->n_lookups ||
           v->n_traits || v->n_tags_add || v->n_tags_remove || v->n_counters || v->n_spends ||
           v->n_ignored || v->n_traits_remove || v->n_traits_replace || v->n_current ||
           v->n_consents || v->last_day.len || v->coupon.len || v->n_coupons ||
           v->grant_level.len || v->grant_card.len || v->grant_until.len;
}

const struct csv_event *kept_event_of(const struct csv_event *e, struct arena *arena)
{
    if (has_other_parts(e))
        return NULL;
    struct csv_event *kept = copy(arena, e, sizeof *e);
    struct oneid_event *v = &kept->event;
    struct oneid_identity *ids = copy(arena, v->ids, v->n_ids * sizeof *ids);
    struct oneid_line *lines = copy(arena, v->lines, v->n_lines * sizeof *lines);
    for (size_t i = 0; i < v->n_ids; i++)
        keep_text(arena, &ids[i].value);
    for (size_t i = 0; i < v->n_lines; i++)
        lines[i].fields = keep_values(arena, lines[i].fields, lines[i].n_fields);
    v->ids = ids;
    v->lines = lines;
    v->fields = keep_values(arena, v->fields, v->n_fields);
    keep_text(arena, &v->message_id);
    keep_text(arena, &v->time);
    keep_text(arena, &v->source);
    keep_text(arena, &kept->refunded_at);
    return kept;
}
