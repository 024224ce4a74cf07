/* APPLY: the links that an event could not make, for the refusal log and for an undo. */
#include "apply_internal.h"
#include "marks.h"

static struct refused_row row_of(const struct applying *a, const struct skip *s,
                                 struct identity with)
{
    return (struct refused_row){.at = a->m->clock,
                                .profile = a->p.id,
                                .id = s->id,
                                .with = with,
                                .reason = s->reason,
                                .message_id = a->c->message_id,
                                .source = a->c->source,
                                .ts = a->c->is_undated ? -a->c->ts : a->c->ts, /* see add_edge */
                                .import = a->import};
}

static void record_refusal(struct applying *a, const struct skip *s, struct identity with)
{
    struct refused_row row = row_of(a, s, with);
    refused_note(a->m, &row);
    if (a->out->refused)
        a->out->refused[a->out->n_refused++] = *s;
}

void apply_record_refusals(struct applying *a)
{
    size_t n = a->c->n_skips + a->n_refused;
    if (n == 0)
        return;
    a->out->refused = arena_alloc(a->arena, n * sizeof *a->out->refused);
    for (size_t i = 0; i < a->c->n_skips; i++) {
        if (record_find(&a->p.rec, a->c->skips[i].id) < 0)
            record_refusal(a, &a->c->skips[i], a->c->ids[0]);
    }
    for (size_t i = 0; i < a->n_refused; i++)
        record_refusal(a, &a->refused[i].skip, a->refused[i].with);
}

static void keep_refusal(struct applying *a, const struct skip *s)
{
    struct refused_row row = row_of(a, s, a->c->ids[0]);
    if (marks_decision_of(s->reason) != DECISION_REFUSED_LINK || record_find(&a->p.rec, s->id) >= 0)
        return;
    refused_note_for_undo(a->m, &row);
    marks_decide(a->m, &a->p, DECISION_REFUSED_LINK, a->import);
}

/* The refusals of the message that has counted go with its import, so the copy keeps its own. */
void apply_keep_copy(struct applying *a, struct bytes lenders)
{
    if (lenders.len == 0)
        return;
    copies_keep(a->m, &a->p, a->sent, lenders);
    for (size_t i = 0; i < a->c->n_skips; i++)
        keep_refusal(a, &a->c->skips[i]);
    for (size_t i = 0; i < a->n_refused; i++)
        keep_refusal(a, &a->refused[i].skip);
}
