#include "resend.h"

#include <base/alloc.h>
#include <formats/segments.h>
#include <oneid/sidebar.h>
#include <proto/watch.h>

#include <stdlib.h>

bool resend_outdate(struct webhook_state *s, const struct oneid_transitions *batch)
{
    bool is_changed = false;
    for (struct webhook_aside *a = s->aside; a < s->aside + s->n_aside; a++) {
        for (size_t i = 0; i < batch->n_transitions && a->state != ASIDE_OUTDATED; i++) {
            const struct oneid_transition *t = batch->transitions[i];
            /* A member moves only to a shard with a greater number. */
            bool is_later =
                t->shard == a->shard ? t->log_index > a->log_index : t->shard > a->shard;
            if (t->one_id == a->one_id && is_later) {
                a->state = ASIDE_OUTDATED;
                is_changed = true;
            }
        }
    }
    return is_changed;
}

struct webhook_aside *resend_next(struct webhook_state *s)
{
    for (struct webhook_aside *a = s->aside; a < s->aside + s->n_aside; a++) {
        if (a->state == ASIDE_DUE)
            return a;
    }
    return NULL;
}

bool resend_needs_lookup(const struct cluster_webhook *w, const struct webhook_aside *a)
{
    return w->n_fields > 0 ? a->enter : w->n_ids > 0;
}

/* Only a watch knows id(phone), so has(phone) holds its place among the values. */
static void put_measure(struct buf *out, struct bytes field)
{
    struct bytes ns;
    if (!watch_field_names_ids(field, &ns)) {
        buf_put(out, field.data, field.len);
        return;
    }
    buf_put(out, "has(", strlen("has("));
    buf_put(out, ns.data, ns.len);
    buf_put_u8(out, ')');
}

/* In parentheses each field is a measure, so a trait's value has the form that a watch gives it. */
struct oneid_call *resend_look_up(struct oneid_client *c, const struct cluster_webhook *w,
                                  const struct webhook_aside *a)
{
    struct buf list = {0};
    if (w->n_fields == 0)
        return oneid_get(c, NULL, a->one_id, 0);
    for (size_t i = 0; i < w->n_fields; i++) {
        buf_put_u8(&list, '(');
        put_measure(&list, bytes_of_str(w->fields[i]));
        buf_put(&list, i + 1 < w->n_fields ? ")," : ")", 2); /* the last one ends with its NUL */
    }
    const char *fields = (const char *)list.data;
    struct oneid_call *call = oneid_get_sidebar(c, NULL, a->one_id, &fields, 1, 0);
    buf_free(&list);
    return call;
}

static void take_values(const struct cluster_webhook *w, const struct oneid_sidebar *s,
                        struct oneid_value *out)
{
    for (size_t i = 0; i < w->n_fields; i++) {
        bool lacks_level = strcmp(w->fields[i], "level") == 0 && !s->profile->level;
        out[i] = lacks_level ? (struct oneid_value){.type = ONEID_NULL} : s->values[i]->value;
        out[i].name = w->fields[i];
    }
}

struct id_fields {
    struct oneid_watched_ids all[WEBHOOK_FIELDS_MAX];
    const struct oneid_watched_ids *list[WEBHOOK_FIELDS_MAX];
    struct oneid_str *others; /* of all; the caller frees it */
};

/* Returns their number. No field is listed twice, so each identity takes one place at most. */
static size_t take_id_fields(const struct cluster_webhook *w, const struct oneid_profile *p,
                             struct id_fields *out)
{
    struct oneid_str *next = out->others = zalloc_or_abort((p->n_ids + 1) * sizeof *next);
    struct bytes ns;
    size_t n = 0;
    for (size_t i = 0; i < w->n_fields; i++) {
        if (!watch_field_names_ids(bytes_of_str(w->fields[i]), &ns))
            continue;
        struct oneid_watched_ids *to = &out->all[n];
        *to = (struct oneid_watched_ids){.field = w->fields[i], .others = next};
        for (size_t k = 0; k < p->n_ids; k++) {
            if (!bytes_equal(ns, bytes_of_str(p->ids[k].ns)))
                continue;
            if (message_is_current_id(p, &p->ids[k]))
                to->current = p->ids[k].value;
            else
                next[to->n_others++] = p->ids[k].value;
        }
        next += to->n_others;
        out->list[n++] = to;
    }
    return n;
}

void resend_with(struct delivery *d, const struct webhook_aside *a,
                 const struct oneid_result *lookup, const char *cursor)
{
    const struct oneid_sidebar *sidebar = oneid_result_sidebar(lookup);
    const struct oneid_profile *profile = sidebar ? sidebar->profile : oneid_result_profile(lookup);
    const struct cluster_webhook *w = d->config;
    struct oneid_transition t = segments_transition_of(a);
    struct oneid_value values[WEBHOOK_FIELDS_MAX];
    struct oneid_identity *ids = NULL;
    struct id_fields id_fields = {0};
    bool is_own = profile && profile->one_id == a->one_id;
    if (sidebar && sidebar->n_values != w->n_fields)
        return; /* a field cannot be evaluated; the watch reports that */
    t.is_gone = w->n_fields > 0 && !is_own;
    if (sidebar && is_own) {
        take_values(w, sidebar, values);
        t.values = values;
        t.n_values = w->n_fields;
        t.n_watched_ids = take_id_fields(w, profile, &id_fields);
        t.watched_ids = id_fields.list;
    }
    if (profile && !t.is_gone && (a->enter || is_own))
        t.ids = ids = message_select_ids(w, profile, !a->enter, &t.n_ids);
    delivery_resend(d, &t, cursor);
    free(id_fields.others);
    free(ids);
}
