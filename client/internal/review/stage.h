/* A review is a row of stages, each of which makes one call. */
#ifndef REVIEW_STAGE_H
#define REVIEW_STAGE_H

#include <oneid/report.h>
#include <review/review.h>

struct review_stage {
    struct oneid_call *(*ask)(struct review *r, struct oneid_client *client); /* NULL: the end */
    void (*take)(struct review *r, const struct oneid_result *result);
    /* True: the review goes on without the failed result. NULL: it never does. */
    bool (*excuse)(struct review *r, const struct oneid_result *result);
    /* The stage runs as long as this holds. NULL: it runs once. */
    bool (*has_more)(const struct review *r);
};

/* Leaves out the remaining stages. */
void review_end(struct review *r);
/* For the first call of a change's review. The change itself explains a refusal better. */
bool review_excuse_refusal(struct review *r, const struct oneid_result *result);

/* These texts live in the review's arena. Without memory the review fails, and they are empty. */
const char *review_text(struct review *r, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
const char *review_expr(struct review *r, enum automation_expr which);

/* Both keep the text. */
void review_note(struct review *r, const char *text);
void review_fail(struct review *r, enum oneid_code code, const char *text);
/* Unlike a missing figure, this stops every change. */
void review_refuse(struct review *r, enum oneid_code code, const char *text);

struct oneid_call *review_report(struct oneid_client *client, const char *expr, const char *by,
                                 const char *measures);
/* 0 for a cell without a value. */
double review_number(const struct oneid_value *v);
uint64_t review_count(const struct oneid_value *v);
bool review_is(const struct oneid_value *v, const char *text);

/* Takes the state of the one automation that a result lists, and returns it. NULL: it has none. */
const struct oneid_automation *review_take_state(struct review *r,
                                                 const struct oneid_result *result);

struct oneid_call *steps_ask_all(struct review *r, struct oneid_client *client);
/* Takes the names of the events from that list. */
void steps_take_events(struct review *r, const struct oneid_result *result);
/* For a stage that a restricted key may not ask. */
bool steps_excuse_denial(struct review *r, const struct oneid_result *result);
/* Fills `definition`. False: the review has failed. */
bool steps_parse(struct review *r, const struct oneid_automation *a, const char *event);
/* The first stage of `show` and `resume`. */
struct oneid_call *steps_ask_definition(struct review *r, struct oneid_client *client);
void steps_take_definition(struct review *r, const struct oneid_result *result);
/* True, with a note: the first records of a campaign that started then are gone, or go this week.
 */
bool steps_note_expiry(struct review *r, int64_t started_ms, int64_t now_ms);
/* NULL: the cell is empty, or names a mark or a removed step. */
struct review_step *steps_find(struct review *r, const struct oneid_value *name);
void steps_add_reason(struct review *r, struct review_step *s, const char *name, uint64_t people);

/* The stage of risks.c, and its notes that need no call. */
void risks_keep_webhooks(struct review *r, const struct cluster_config *config);
/* NULL: the step has none, or the review's owner cannot see it. */
const struct cluster_webhook *risks_webhook_of(const struct review *r,
                                               const struct automation_step *s);
void risks_prepare(struct review *r);
struct oneid_call *risks_ask_schema(struct review *r, struct oneid_client *client);
void risks_take_schema(struct review *r, const struct oneid_result *result);
bool risks_needs_schema(const struct review *r);
bool risks_has_plain_posts(const struct review *r);
bool risks_excuse_schema(struct review *r, const struct oneid_result *result);
void risks_note(struct review *r);

/* Adds the entrants of `r->definition`, if it reads the level. `next` has the new schema. */
enum error_code new_levels_compare(struct review *r, const struct catalogue *old,
                                   const struct catalogue *next, struct error *err);

/* The stage of missed.c. */
bool missed_is_possible(const struct automation *a);
void missed_prepare(struct review *r);
struct oneid_call *missed_ask(struct review *r, struct oneid_client *client);
void missed_take(struct review *r, const struct oneid_result *result);
bool missed_excuse(struct review *r, const struct oneid_result *result);
bool missed_has_more(const struct review *r);

/* The stages of redefine.c. `stored` is the automation that the definition replaces. */
void redefine_prepare(struct review *r, const struct oneid_automation *stored, const char *event);
/* For a name that is not among `all`, after steps_take_events. */
void redefine_prepare_new(struct review *r, const struct oneid_automations *all);
bool redefine_needs_gifts(const struct review *r);
void redefine_take_gifts(struct review *r, const struct oneid_result *result); /* of the schema */
bool redefine_excuse_gifts(struct review *r, const struct oneid_result *result);
struct oneid_call *redefine_ask_count(struct review *r, struct oneid_client *client);
void redefine_take_count(struct review *r, const struct oneid_result *result);
bool redefine_excuse_count(struct review *r, const struct oneid_result *result);
bool redefine_needs_count(const struct review *r);
struct oneid_call *redefine_ask_trial(struct review *r, struct oneid_client *client);
void redefine_take_trial(struct review *r, const struct oneid_result *result);
bool redefine_needs_trial(const struct review *r);

/* The stages that read the attended campaigns, once `cursor` is set. */
struct oneid_call *twins_ask_campaigns(struct review *r, struct oneid_client *client);
bool twins_has_campaigns(const struct review *r);
/* Both fill `twins`. */
void twins_take_campaigns(struct review *r, const struct oneid_result *result);
void twins_take_automations(struct review *r, const struct oneid_automations *all);
/* The stage that counts the people of one of `twins`, once `begin` is known. */
struct oneid_call *twins_ask_people(struct review *r, struct oneid_client *client);
void twins_take_people(struct review *r, const struct oneid_result *result);
bool twins_excuse_people(struct review *r, const struct oneid_result *result);
bool twins_has_people(const struct review *r);

/* The stage of sample.c. */
struct oneid_call *sample_ask(struct review *r, struct oneid_client *client);
void sample_take(struct review *r, const struct oneid_result *result);
bool sample_excuse(struct review *r, const struct oneid_result *result);
bool sample_has_more(const struct review *r);

/* The stage of listed.c. */
struct oneid_call *listed_ask(struct review *r, struct oneid_client *client);
void listed_take(struct review *r, const struct oneid_result *result);
bool listed_is_due(const struct review *r);

/* The two stages of old_posts.c. Prepare them after risks_keep_webhooks. */
void old_posts_prepare(struct review *r);
struct oneid_call *old_posts_ask_stored(struct review *r, struct oneid_client *client);
void old_posts_take_stored(struct review *r, const struct oneid_result *result);
bool old_posts_excuse_stored(struct review *r, const struct oneid_result *result);
bool old_posts_need_stored(const struct review *r);
void old_posts_take_rules(struct review *r, const struct oneid_result *result);
bool old_posts_excuse_rules(struct review *r, const struct oneid_result *result);
bool old_posts_are_added(const struct review *r);

/* The stage of nameless.c. */
struct oneid_call *nameless_ask(struct review *r, struct oneid_client *client);
void nameless_take(struct review *r, const struct oneid_result *result);
bool nameless_excuse(struct review *r, const struct oneid_result *result);
bool nameless_has_more(const struct review *r);

/* The stage of effect.c, and the check of its parameters. */
void effect_choose(struct review *r, uint32_t days, const char *of);
struct oneid_call *effect_ask(struct review *r, struct oneid_client *client);
void effect_take(struct review *r, const struct oneid_result *result);
bool effect_excuse(struct review *r, const struct oneid_result *result);
bool effect_has_more(const struct review *r);

#endif
