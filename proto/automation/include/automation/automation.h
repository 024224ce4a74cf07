/* An automation's definition, the expressions that it compiles to, and the records of its steps.
 * No I/O; any thread. docs/reference/automations.md is the user guide.
 *
 * A person's whole state is their records of the event `step`. Each record belongs to a *run*,
 * which is named by the period of the entry. Only the newest run counts. It is under way until one
 * of its records ends it, and its next step follows the furthest one that has a record.
 *
 * A *fork* is a step with `branch` or `variants`. It does nothing itself: its record is that of one
 * of its *choices*, each of which has a list of steps. `steps` has the whole tree in the order of
 * the text, and that order says which record is the furthest.
 *
 * A campaign is a definition with one run for each person, in the event `campaign_step`. */
#ifndef AUTOMATION_AUTOMATION_H
#define AUTOMATION_AUTOMATION_H

#include <base/arena.h>
#include <base/bytes.h>
#include <base/coded.h>
#include <base/error.h>
#include <cluster/gift.h>

#include <stdbool.h>
#include <stdint.h>

struct emit;
struct expr_scope;
struct message_template;

enum {
    AUTOMATION_NAME_MAX = 40,  /* bytes, also of a step's name */
    AUTOMATION_STEPS_MAX = 32, /* a fork counts once for each of its choices */
    AUTOMATION_DEPTH_MAX = 3,  /* of forks within forks */
    AUTOMATION_VARIANTS_MAX = 4,
    AUTOMATION_TITLE_MAX = 200,   /* characters */
    AUTOMATION_SKIPS_MAX = 256,   /* bytes of all codes of `resume --skip` */
    CAMPAIGN_WAIT_DAYS_MAX = 366, /* of all waits on one path */
    AUTOMATION_CHANGES_MAX = 64,  /* of one step */
    AUTOMATION_PARAMS_MAX = 16,
    AUTOMATION_TEXT_MAX = 64 * 1024,
    AUTOMATION_KEY_SIZE = 101,
    AUTOMATION_FIELDS_MAX = 11,
    AUTOMATION_TICKET_DAYS = 30,
    AUTOMATION_MINUTES_FROM = 22000000, /* a greater run is an order's minute, and no period */
};

/* A gateway's reasons for a pause begin so. They are stored, and other programs test them. */
#define AUTOMATION_BUDGET_REASON "the budget is spent"
#define AUTOMATION_BRAKE_REASON "the brake has stopped it"
#define AUTOMATION_PROVIDER_REASON "the provider refuses"
/* Before the reason, in the `post` of a skipped message. The event has no room for another field.
 */
#define AUTOMATION_SKIPPED_PREFIX "skipped:"
#define AUTOMATION_POST_NEEDS_CONSENT                                                              \
    CODED(post_needs_consent,                                                                      \
          "a post needs a consent, or it would reach people who have said no; "                    \
          "add one such as 'consent: marketing.sms', or mark a notice with 'service: true'")
/* The `outcome` of a step whose gift a shard has taken back. */
#define AUTOMATION_TAKEN_BACK "taken_back"
/* The names of a budget of coupons or of grants. */
#define AUTOMATION_COUPONS "coupons"
#define AUTOMATION_GRANTS "grants"
/* Before an automation's name, in the record of a post that a restore has taken back. */
#define AUTOMATION_RESTORED_PREFIX "~"
/* Before an automation's name, in the ticket of an order (docs/internals/order-runs.md). Its `step`
 * is AUTOMATION_WAITING until the order's run begins, for at most AUTOMATION_TICKET_DAYS. */
#define AUTOMATION_TICKET_PREFIX "+"
#define AUTOMATION_WAITING "waiting"
/* oneidctl writes "ask NAME STEP ONE_ID" here, and the gateway with the lease its answer. */
#define AUTOMATION_TEST_BOOKMARK "webhook:automations.test"

enum automation_once {
    AUTOMATION_EVER,
    AUTOMATION_YEAR,
    AUTOMATION_MONTH,
    AUTOMATION_DAY,
    AUTOMATION_ORDER,
};

enum automation_change_kind {
    AUTOMATION_ADD,
    AUTOMATION_TAG,
    AUTOMATION_UNTAG,
    AUTOMATION_SET,
    AUTOMATION_UNSET,
};

struct automation_change {
    enum automation_change_kind kind;
    const char *name;  /* of the counter, tag or trait */
    const char *value; /* SET; numbers and dates are texts too */
    int64_t amount;    /* ADD; positive */
};

struct automation_param {
    const char *name, *measure;
    const char *field; /* the measure in parentheses, for a sidebar or a larger expression */
    bool is_fixed;     /* a quoted text */
    /* Of `recommended(LIST).COLUMN`, which is no measure and has no `field`; else NULL. */
    const char *list, *column;
};

enum automation_fork { AUTOMATION_NO_FORK, AUTOMATION_BRANCH, AUTOMATION_VARIANTS };

struct automation_choice {
    const char *name; /* "then", "else", or the variant's */
    const char *mark; /* the `step` of its record: "bought.then" */
    uint32_t share;   /* of a variant, in percent */
    const struct automation_step *fork;
    const struct automation_step *first, *end; /* its steps, with nested ones; equal: none */
    const struct automation_step *next;        /* NULL: the choice ends the run */
};

/* An absent text is NULL. A step has either `post`, or changes and gifts. A fork has only its name,
 * its wait and its choices. */
struct automation_step {
    const char *name;
    const struct automation_choice *within; /* whose list has it; NULL: the definition's own */
    const struct automation_step *next;     /* of a fork, where its lists rejoin; NULL: the end */
    enum automation_fork fork;
    const char *branch;                /* the condition of a branch */
    struct automation_choice *choices; /* of a branch, `then` and `else` */
    size_t n_choices;
    const struct message_template *send; /* only a name, until `define` has copied it */
    uint32_t wait_days, wait_minutes;    /* at most one is set. Days are those of the calendar */
    uint32_t skip_days;                  /* `skip_after`; 0: never */
    const char *condition;               /* `if` */
    const char *consent;
    bool is_service; /* its post needs no consent; a `send` has that in its template */
    uint32_t opens_minute, closes_minute; /* `hours`, since midnight; equal: always open */
    uint32_t weekdays;                    /* `days`; bit 0 is Monday; 0: all */
    uint32_t rate, rate_seconds;          /* so many people in so many seconds; 0: no limit */
    const char *post;                     /* a webhook */
    bool is_message; /* a `send`, or a post with `template`, `params` or `ends`; only a message
                        records why it is skipped */
    const char *template;
    struct automation_param *params;
    size_t n_params;
    struct automation_change *changes; /* sorted by kind */
    size_t n_changes;
    const char *coupon;  /* its kind */
    struct gift grant;   /* all zero: none. Its name ends with a NUL */
    uint32_t valid_days; /* `last_day`; 0: by the counter's rule */
    int64_t points;      /* that it adds to the automation's `counter` */
};

struct automation {
    const char *name;
    const char *title; /* NULL: none */
    /* "step" or "campaign_step". Set it before compiling if the cluster has another name for it. */
    const char *event;
    const char *field; /* of the event, which has the name: "automation" or "campaign" */
    bool is_campaign;
    const char *at;     /* "now", or a local time such as "2027-03-08T10:00"; NULL: a draft */
    const char *form;   /* the console's unfinished inputs; only a draft has them */
    bool is_unfinished; /* its text has a `form` and no steps; `steps` has one that does nothing */
    /* Expressions read only the records since this day; 0: all. Set it to the day of the
     * campaign's start, unless the cluster is about to drop that day's records. */
    int32_t first_day;
    const char *when; /* a campaign's `audience` */
    const char *exit; /* NULL: none */
    enum automation_once once;
    bool lacks_tickets; /* set it to compile `once: order` for rules before RULES_ONE_MODEL */
    uint32_t rest_days, rest_minutes; /* at most one is set */
    uint32_t brake;                   /* entries a day; 0: none */
    uint32_t take_back_days;          /* 0: gifts stay */
    bool is_from_start;
    const char *starts, *ends; /* the first and the last day of entries; NULL: none */
    uint32_t control;          /* percent */
    /* That of the budget, else `points`, else the first; NULL: none grows. It may also be
     * AUTOMATION_COUPONS or AUTOMATION_GRANTS, to which each such gift adds 1. */
    const char *counter;
    int64_t budget; /* 0: none */
    struct automation_step *steps;
    size_t n_steps;
    struct automation_choice *choices; /* of all forks; those of one fork are neighbours */
    size_t n_choices;
    struct bytes text; /* canonical: one line of JSON and a NUL; it parses to the same */
};

/* --- definitions --- */

/* Reads YAML or JSON, without a schema. The result lives in `arena`, and borrows nothing.
 * ERR_INVALID with the line and column, ERR_TOO_LARGE, ERR_NOMEM. */
enum error_code automation_parse(struct bytes name, struct bytes text, struct arena *arena,
                                 struct automation *out, struct error *err);
/* The same for a campaign, which has `once: ever` and `from: start`. */
enum error_code campaign_parse(struct bytes name, struct bytes text, struct arena *arena,
                               struct automation *out, struct error *err);
/* Writes the canonical text anew and parses it, after the caller has changed conditions, `at`, or a
 * step's `send` and hours. The errors of automation_parse; `a` is then unusable. */
enum error_code automation_rewrite(struct automation *a, struct arena *arena, struct error *err);
/* The time of `at` in this process's zone; `now_ms` for "now"; 0 for a draft. */
int64_t campaign_start_ms(const struct automation *a, int64_t now_ms);
/* Checks each condition alone, the consents, the changes and the grants. The scope's schema has the
 * event `step`. Saved segments, `params`, kinds of coupon and webhooks are left to the caller.
 * Errors as expr_parse. */
enum error_code automation_check(const struct automation *a, const struct expr_scope *scope,
                                 struct error *err);
/* ERR_CONFLICT: the edit could give somebody a step twice, or would have no effect. For a campaign
 * that has started, it also refuses another `audience`, `at` or `control`. Do not call it for one
 * that has not. */
enum error_code automation_check_edit(const struct automation *old, const struct automation *a,
                                      struct error *err);
/* A step that posts without `send` needs a consent of its own, or `service`. ERR_INVALID, or
 * ERR_CONFLICT if it has `service` before the cluster has the `rules` for that. */
enum error_code automation_check_posts(const struct automation *a, uint32_t rules,
                                       struct error *err);
/* It has `template`, `params`, `starts` or `ends`. */
bool automation_has_message_keys(const struct automation *a);
/* Its due values have three digits for the place. Stored definitions depend on this test. */
bool automation_is_wide(const struct automation *a);
/* The most that one person can get on any path: the sum of `of` over its steps. */
int64_t automation_most(const struct automation *a,
                        int64_t (*of)(const struct automation_step *s, const void *ctx),
                        const void *ctx);
/* The definition as an object. */
void automation_emit(struct emit *e, const char *key, const struct automation *a);

static inline bool automation_has_gift(const struct automation_step *s)
{
    return s->coupon || s->grant.kind;
}

/* `minute` counts from midnight in the cluster's zone. */
bool automation_is_open(const struct automation_step *s, uint32_t minute);
/* `day` is a day number. */
bool automation_is_open_on(const struct automation_step *s, int32_t day);

/* `beginning` is one of the reasons above. */
static inline bool automation_has_reason(struct bytes reason, const char *beginning)
{
    return reason.len >= strlen(beginning) &&
           memcmp(reason.data, beginning, strlen(beginning)) == 0;
}

/* Providers' codes that `resume --skip` has made final are a text with commas between them. */
bool automation_skips_has(struct bytes skips, struct bytes code);
/* Appends the union to `out`. ERR_INVALID: `more` is no such text. ERR_TOO_LARGE. */
enum error_code automation_skips_join(struct bytes skips, struct bytes more, struct buf *out,
                                      struct error *err);

struct automation_test {
    char name[AUTOMATION_NAME_MAX + 1], step[AUTOMATION_NAME_MAX + 1], person[17];
};
/* False: the text is not "ask NAME STEP ONE_ID". */
bool automation_read_test(struct bytes text, struct automation_test *out);

/* --- expressions --- */

enum automation_expr {
    /* A whole number for automation_due_of; no value if nothing is due. It covers waits, `if`, the
     * step's consent, the exit and the control group, but not hours, rates, caps or the budget.
     * In a campaign, it and the next three cover only people who are under way, and `exit` counts
     * only once the wait is over. */
    AUTOMATION_DUE,
    /* The name of the next step of a person who is under way or would begin; else no value. */
    AUTOMATION_NEXT,
    AUTOMATION_DUE_STEP,  /* the same, but only once its wait is over */
    AUTOMATION_LATE_STEP, /* the same, but only once its `skip_after` is over too */
    AUTOMATION_RUN,       /* the number of the run that a person would begin now */
    /* Of the run that is under way or would begin: the fraction of its number, in millionths. */
    AUTOMATION_ORDER_TAG,
    /* Conditions. */
    AUTOMATION_GIVES_TICKET, /* an order that arrives now is to get a run */
    AUTOMATION_MATCHES,      /* `when`, not `exit`, and the days. It adds no use of `step` */
    AUTOMATION_BEGINS,       /* would enter now */
    AUTOMATION_UNDER_WAY,    /* has a run that has not ended */
    AUTOMATION_ENTERED,      /* has ever entered */
    AUTOMATION_EXITED,       /* has ever left by `exit` */
    AUTOMATION_IN_CONTROL,   /* an entry would be in the control group */
};
/* Appends the text. Use it only for a definition that has passed automation_check. */
void automation_compile(const struct automation *a, enum automation_expr which, struct buf *out);
/* Appends the condition that a person's way would lead through `c`, by today's data. For NULL, it
 * is "true". */
void automation_compile_way(const struct automation *a, const struct automation_choice *c,
                            struct buf *out);
/* The `step` of a run's first record. */
const char *automation_first_step(const struct automation *a);

/* --- records --- */

/* All but the first are marks: records that do nothing, with a reserved name as their step. */
enum automation_due_kind {
    AUTOMATION_STEP,
    AUTOMATION_ENTRY,  /* begins the wait of the first step */
    AUTOMATION_EXIT,   /* `exit` holds */
    AUTOMATION_END,    /* an edit has removed the remaining steps */
    AUTOMATION_BEFORE, /* is never due: for `from: now`, the caller sets it where `begins` is set */
    AUTOMATION_CHOICE, /* of a fork. Read the person first, or a stale value makes a second one */
};

/* The record of a provider's message is written before the sending, and then settled or voided.
 * Its key has the `tag`, so that a void meets no record of another person or gateway. */
struct automation_claim {
    enum { CLAIM_NONE, CLAIM_OPEN, CLAIM_SETTLED, CLAIM_VOID } stage;
    uint32_t tag;
    int64_t at_ms, attempt; /* under one tag, the first never falls, and the second rises */
};

struct automation_due {
    enum automation_due_kind kind;
    const struct automation_step *step;     /* with AUTOMATION_STEP */
    const struct automation_choice *choice; /* with AUTOMATION_CHOICE */
    /* The period of the entry: 0 (ever), 20260000, 20261200 or 20261231; or the order's minute. */
    uint32_t run;
    uint32_t order_tag; /* no due value has it: read AUTOMATION_ORDER_TAG. 0: the run has none */
    bool begins;        /* the run has no record yet */
    bool is_control;    /* the person's group */
    bool is_skipped;    /* by `if`, the consent or `skip_after`; or by the caller's own guards */
    const char *reason; /* of the skip */
    struct automation_claim claim;
};

/* Reads a value of AUTOMATION_DUE. False: it comes from another version of the definition. */
bool automation_due_of(const struct automation *a, int64_t value, struct automation_due *out);

/* `hash` is the hash64 of the order's key. */
static inline uint32_t automation_order_tag(uint64_t hash)
{
    return (uint32_t)(hash % 999999) + 1;
}

/* The same without the definition. True: the person would enter now, into `run`. */
bool automation_value_begins(int64_t value, uint32_t *run);

/* Does the person get the step's changes or its post? */
static inline bool automation_acts(const struct automation_due *d)
{
    return d->kind == AUTOMATION_STEP && !d->is_control && !d->is_skipped;
}

struct automation_field {
    const char *name;
    const char *text; /* NULL: it is a number */
    int64_t number;
    uint32_t millionths; /* beyond `number` */
};

/* `fields` has the key and `original` too, and points into the record itself. */
struct automation_record {
    char key[AUTOMATION_KEY_SIZE];     /* welcome/gift/2026 */
    const char *outcome;               /* done, skipped, control or unknown */
    char skipped[AUTOMATION_KEY_SIZE]; /* skipped:no_id */
    struct automation_field fields[AUTOMATION_FIELDS_MAX];
    size_t n_fields;
};

/* The record that settles `d`. Only a claim gets a time, so that a repeat is a copy. A campaign's
 * entry is {.kind = AUTOMATION_ENTRY, .begins = true, .is_control = ...}. */
void automation_record_of(const struct automation *a, const struct automation_due *d,
                          struct automation_record *out);

#endif
