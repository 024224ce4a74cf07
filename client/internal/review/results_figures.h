/* The figures that results.c gathers, and results_answer.c writes. */
#ifndef REVIEW_RESULTS_FIGURES_H
#define REVIEW_RESULTS_FIGURES_H

#include <review/results.h>

struct results_group {
    uint64_t entered, bought;
    struct uplift_sample all; /* without those whose window begins before the kept orders */
    struct uplift_sample complete;
};

struct results_messages {
    uint64_t sent, delivered, failed;
    double cost;
};

struct results_step {
    const char *name;
    struct results_messages found, paid; /* among the records; in the stored figures */
    uint64_t taken, unknown; /* by the step's own records, of which `taken` includes `unknown` */
    uint64_t restored;       /* messages of which a restore has left only a mark */
};

struct results_figures {
    const char *stored; /* the final JSON, which stands for all else; NULL: there is none */
    const char *currency;
    bool is_so_far, is_trial;
    bool was_restored;                     /* between its definition and its end */
    struct results_group treated, control; /* as they were drawn */
    struct results_group crossed;          /* those of `control` who were treated after all */
    struct results_group variants[AUTOMATION_STEPS_MAX]; /* as the definition's choices */
    uint64_t sent, delivered, failed, coupons_used;
    uint64_t unknown; /* those of `sent` that no answer and no receipt has confirmed */
    double cost, coupon_amount;
    struct results_step steps[AUTOMATION_STEPS_MAX]; /* that have sent messages */
    size_t n_steps;
    bool keeps_paid; /* there is a row to store them in, and no period is chosen */

    /* Only for the stages. A name is NULL if the cluster lacks its event. */
    int32_t from, to; /* the days of entries; 0: open */
    const char *messages, *uses;
    int32_t keep_days; /* of the steps' records; 0: the cluster has none */
    int32_t age;       /* in days, of the oldest message that only its record can tell of */
    bool has_sales, has_counted, has_claims, has_asked_map;
    int64_t ended_ms;                        /* 0: it has not ended */
    bool is_of_shop;                         /* the campaign has a scope */
    const char *kinds[AUTOMATION_STEPS_MAX]; /* of the used coupons */
    size_t n_kinds;
    const char *discounts; /* a measure: the `off` of a person's used coupons */
};

/* Adds the step if it is new. */
struct results_step *results_step_of(struct review *r, struct results_figures *f,
                                     struct bytes name);
/* `stored`: the JSON of earlier figures, or empty. */
void results_read_paid(struct review *r, struct results_figures *f, const char *stored);
/* Adds the steps to the totals. Without `is_exact` a person may have been found twice, so `paid`
 * stays as it is. */
void results_add_messages(struct results_figures *f, bool is_exact);
/* Tells the reader what a restore has done to these totals. */
void results_note_restore(struct review *r, struct results_figures *f);

struct results_estimate {
    double value, low, high; /* NAN: none */
    const char *verdict;
};

/* The mean of `a` less that of `b`; with `is_total`, times the people of `a`. A verdict rests only
 * on complete windows, and its value then does too. */
struct results_estimate results_compare(const struct results_group *a,
                                        const struct results_group *b, bool is_total);

#endif
