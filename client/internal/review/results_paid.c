/* Adds up the messages of results. Their records go with an erase, an undo or their age, but they
 * were paid for. So the stored figures keep each step's totals, below which no later ones fall. */
#include "results_figures.h"
#include "stage.h"

#include <base/coded.h>

#include <inttypes.h>
#include <jansson.h>
#include <math.h>

/* Edits may have left more names than a definition has steps. The last place takes the rest. */
struct results_step *results_step_of(struct review *r, struct results_figures *f, struct bytes name)
{
    struct results_step *s = f->steps;
    while (s < f->steps + f->n_steps && !bytes_equal(bytes_of_str(s->name), name))
        s++;
    if (s == f->steps + AUTOMATION_STEPS_MAX)
        return s - 1;
    if (s == f->steps + f->n_steps)
        f->steps[f->n_steps++].name =
            review_text(r, "%.*s", (int)name.len, (const char *)name.data);
    return s;
}

static uint64_t count_of(const json_t *object, const char *key)
{
    return (uint64_t)json_integer_value(json_object_get(object, key));
}

void results_read_paid(struct review *r, struct results_figures *f, const char *stored)
{
    json_t *all = json_loads(stored, 0, NULL);
    const json_t *steps = json_object_get(all, "paid");
    f->keeps_paid = true;
    f->is_trial = json_is_true(json_object_get(all, "trial"));
    f->was_restored = json_is_true(json_object_get(all, "restored"));
    for (size_t i = 0; i < json_array_size(steps); i++) {
        const json_t *s = json_array_get(steps, i);
        const char *name = json_string_value(json_object_get(s, "step"));
        results_step_of(r, f, bytes_of_str(name ? name : ""))->paid = (struct results_messages){
            count_of(s, "sent"), count_of(s, "delivered"), count_of(s, "failed"),
            json_number_value(json_object_get(s, "cost"))};
    }
    json_decref(all);
}

static uint64_t greater(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* A gateway that is killed after a claim leaves no record of the message. The claim may also be
 * refused yet, so these stay out of `paid`. `mean` is for a step that has no cost of its own. */
static void add_unrecorded(struct results_figures *f, const struct results_step *s, double mean)
{
    const struct results_messages *m = s->found.sent < s->paid.sent ? &s->paid : &s->found;
    const uint64_t lacking = greater(s->taken, m->sent) - m->sent;
    const uint64_t n = (lacking < s->unknown ? lacking : s->unknown) + s->restored;
    f->sent += n;
    f->unknown += n - s->restored;
    f->cost += (double)n * (m->sent ? m->cost / (double)m->sent : mean);
}

/* While no record has gone, the records decide, for a receipt may lower a cost. */
void results_add_messages(struct results_figures *f, bool is_exact)
{
    for (struct results_step *s = f->steps; s < f->steps + f->n_steps; s++) {
        struct results_messages m = s->found;
        if (m.sent < s->paid.sent)
            m = (struct results_messages){s->paid.sent, greater(m.delivered, s->paid.delivered),
                                          greater(m.failed, s->paid.failed),
                                          fmax(m.cost, s->paid.cost)};
        if (m.delivered + m.failed > m.sent) /* a later receipt has corrected a failure */
            m.failed = greater(m.sent, m.delivered) - m.delivered;
        if (is_exact)
            s->paid = m;
        f->sent += m.sent;
        f->delivered += m.delivered;
        f->failed += m.failed;
        f->cost += m.cost;
    }
    const double mean = f->sent ? f->cost / (double)f->sent : 0;
    for (const struct results_step *s = f->steps; s < f->steps + f->n_steps; s++)
        add_unrecorded(f, s, mean);
}

void results_note_restore(struct review *r, struct results_figures *f)
{
    uint64_t marked = 0;
    for (const struct results_step *s = f->steps; s < f->steps + f->n_steps; s++)
        marked += s->restored;
    f->was_restored |= marked > 0;
    if (f->was_restored)
        review_note(r, CODED(results_restored,
                             "the cluster was restored, so sent and cost may lack messages from "
                             "after the restored time; compare them with the provider's bill"));
    if (marked > 0)
        review_note(r, review_text(r,
                                   CODED(results_restored_marks,
                                         "the restore has lost the price of %" PRIu64
                                         " of the sent messages, so they have the mean cost of "
                                         "the others, or 0 without any"),
                                   marked));
}
