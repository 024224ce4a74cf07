#include "resend.h"

#include <base/alloc.h>
#include <formats/segments.h>

#include <stdlib.h>

bool resend_outdate(struct webhook_state *s, const struct oneid_transitions *batch)
{
    bool is_changed = false;
    for (struct webhook_aside *a = s->aside; a < s->aside + s->n_aside; a++) {
        for (size_t i = 0; i < batch->n_transitions && a->state != ASIDE_OUTDATED; i++) {
            const struct oneid_transition *t = batch->transitions[i];
            if (t->one_id == a->one_id && t->log_index > a->log_index) {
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

static bool is_wanted(const struct cluster_webhook *w, const struct oneid_identity *id)
{
    for (size_t i = 0; i < w->n_ids; i++) {
        if (strcmp(w->ids[i], id->ns) == 0)
            return true;
    }
    return false;
}

static bool is_current(const struct oneid_profile *p, const struct oneid_identity *id)
{
    const struct oneid_identity *current = oneid_find_identity(p->current, p->n_current, id->ns);
    return current && bytes_equal(bytes_of(current->value.data, current->value.len),
                                  bytes_of(id->value.data, id->value.len));
}

static size_t select_ids(const struct cluster_webhook *w, const struct oneid_profile *p,
                         struct oneid_identity *out)
{
    size_t n = 0;
    for (size_t i = 0; i < p->n_current; i++) {
        if (is_wanted(w, &p->current[i]))
            out[n++] = p->current[i];
    }
    for (size_t i = 0; i < p->n_ids; i++) {
        if (is_wanted(w, &p->ids[i]) && !is_current(p, &p->ids[i]))
            out[n++] = p->ids[i];
    }
    return n;
}

void resend_with(struct delivery *d, const struct webhook_aside *a,
                 const struct oneid_profile *profile, const char *cursor)
{
    struct oneid_transition t = segments_transition_of(a);
    struct oneid_identity *ids = NULL;
    if (profile && (a->enter || profile->one_id == a->one_id)) {
        t.ids = ids = zalloc_or_abort((profile->n_current + profile->n_ids + 1) * sizeof *ids);
        t.n_ids = select_ids(d->config, profile, ids);
    }
    delivery_resend(d, &t, cursor);
    free(ids);
}
