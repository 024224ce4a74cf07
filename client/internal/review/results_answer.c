/* Compares the groups of results, and writes all figures as JSON. */
#include "results_figures.h"

#include <base/iso_time.h>
#include <formats/codes.h>

#include <assert.h>
#include <math.h>

struct results_estimate results_compare(const struct results_group *a,
                                        const struct results_group *b, bool is_total)
{
    const bool is_open = a->complete.people + b->complete.people < a->all.people + b->all.people;
    const struct uplift u = uplift_estimate(&a->complete, &b->complete);
    if (u.verdict == UPLIFT_TOO_SMALL) {
        const double value = uplift_estimate(&a->all, &b->all).difference;
        return (struct results_estimate){is_total ? value * a->all.people : value, NAN, NAN,
                                         is_open ? "too_early" : "too_small"};
    }
    const double times = is_total ? a->complete.people : 1;
    return (struct results_estimate){u.difference * times, u.low * times, u.high * times,
                                     u.verdict == UPLIFT_MORE   ? "more"
                                     : u.verdict == UPLIFT_LESS ? "less"
                                                                : "unclear"};
}

/* Sums are exact in millionths, but the rows of a report were added as doubles. */
static void emit_sum(struct emit *e, const char *key, double v)
{
    emit_real(e, key, round(v * 1e6) / 1e6);
}

static void emit_cents(struct emit *e, const char *key, double v)
{
    emit_real(e, key, round(v * 100) / 100);
}

static void emit_estimate(struct emit *e, const char *key, struct results_estimate x)
{
    emit_object(e, key);
    emit_cents(e, "value", x.value);
    emit_cents(e, "low", x.low);
    emit_cents(e, "high", x.high);
    emit_string(e, "verdict", x.verdict);
    emit_end(e);
}

/* `groups` has one for each of its choices. */
static void emit_fork(struct emit *e, const struct automation_step *fork,
                      const struct results_group *groups)
{
    emit_object(e, NULL);
    emit_string(e, "step", fork->name);
    emit_array(e, "variants");
    for (size_t i = 0; i < fork->n_choices; i++) {
        const struct results_group *g = &groups[i];
        emit_object(e, NULL);
        emit_string(e, "name", fork->choices[i].name);
        emit_unsigned(e, "people", g->entered);
        emit_unsigned(e, "bought", g->bought);
        emit_sum(e, "sales", g->all.sum);
        emit_cents(e, "mean", g->all.people > 0 ? g->all.sum / g->all.people : (double)NAN);
        if (i > 0)
            emit_estimate(e, "difference", results_compare(groups, g, false));
        emit_end(e);
    }
    emit_end(e);
    emit_end(e);
}

static void emit_totals(struct emit *e, const struct results_figures *f)
{
    emit_unsigned(e, "entered", f->treated.entered + f->control.entered);
    emit_unsigned(e, "control", f->control.entered - f->crossed.entered);
    emit_unsigned(e, "sent", f->sent);
    if (f->unknown > 0)
        emit_unsigned(e, "unknown", f->unknown);
    if (f->delivered + f->failed > 0) {
        emit_unsigned(e, "delivered", f->delivered);
        emit_unsigned(e, "failed", f->failed);
    }
    emit_unsigned(e, "bought", f->treated.bought + f->crossed.bought);
    emit_unsigned(e, "coupons_used", f->coupons_used);
    emit_sum(e, "sales", f->treated.all.sum + f->crossed.all.sum);
    emit_sum(e, "coupon_amount", f->coupon_amount);
    emit_sum(e, "cost", f->cost);
    emit_string(e, "currency", f->currency);
    emit_bool(e, "trial", f->is_trial);
    if (f->was_restored)
        emit_bool(e, "restored", true);
    if (f->control.entered > 0)
        emit_estimate(e, "extra_sales", results_compare(&f->treated, &f->control, true));
}

static void emit_paid(struct emit *e, const struct results_figures *f)
{
    emit_array(e, "paid");
    for (const struct results_step *s = f->steps; s < f->steps + f->n_steps; s++) {
        emit_object(e, NULL);
        emit_string(e, "step", s->name);
        emit_unsigned(e, "sent", s->paid.sent);
        emit_unsigned(e, "delivered", s->paid.delivered);
        emit_unsigned(e, "failed", s->paid.failed);
        emit_sum(e, "cost", s->paid.cost);
        emit_end(e);
    }
    emit_end(e);
}

void results_emit(struct emit *e, const struct results *r)
{
    const struct automation *a = &r->review.definition;
    const struct results_figures *f = r->figures;
    struct buf text = {0};
    assert(review_is_over(&r->review) && r->review.code == ONEID_OK);
    if (f->stored) {
        buf_put(&text, f->stored, strlen(f->stored));
        buf_put(&text, "\n", e->depth == 0);
        emit_digits(e, NULL, buf_bytes(&text));
        buf_free(&text);
        return;
    }
    emit_object(e, NULL);
    emit_unsigned(e, "days", r->review.days);
    emit_bool(e, "so_far", f->is_so_far);
    emit_string(e, "as_of", iso_time_stamp(r->query.now_ms, ISO_SECONDS).text);
    emit_totals(e, f);
    if (f->keeps_paid && f->n_steps > 0)
        emit_paid(e, f);
    emit_array(e, "variants");
    for (const struct automation_step *s = a->steps; s < a->steps + a->n_steps; s++) {
        if (s->fork == AUTOMATION_VARIANTS)
            emit_fork(e, s, &f->variants[s->choices - a->choices]);
    }
    emit_end(e);
    for (size_t i = 0; i < r->review.n_notes; i++)
        buf_put_bytes(&text, bytes_of_str(r->review.notes[i]));
    codes_emit_list(e, "notes", buf_bytes(&text));
    buf_free(&text);
    emit_end(e);
}
