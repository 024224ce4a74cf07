/* Gathers the figures of one automation with ordinary reports, and writes them as JSON
 * (docs/reference/automation-commands.md). It never waits; its owner does:
 *
 *     while (!review_is_over(&r))
 *         review_take(&r, result of review_ask(&r, client));
 *
 * The review of a *change* comes before a define or a resume. Its owner then marks those whom it
 * leaves out (baseline/baseline.h), and makes the change with review_ask_change.
 */
#ifndef REVIEW_REVIEW_H
#define REVIEW_REVIEW_H

#include <automation/automation.h>
#include <base/emit.h>
#include <cluster/config.h>
#include <oneid/automations.h>
#include <review/uplift.h>
#include <segment/catalogue.h>

enum { REVIEW_NOTES_MAX = 16, REVIEW_DAYS_MAX = 400, REVIEW_TWINS_MAX = 32 };

struct review_reason {
    const char *name;
    uint64_t people;
    struct review_reason *next;
};

/* Counts of people. In a show, each of the review's `entered` and `entering` is in exactly one of
 * `waiting` and the next two lines. For a message, a dry run foresees `done`, `control` and
 * `reasons`. */
struct review_step {
    uint64_t waiting, due; /* it is their next step; its wait is also over */
    uint64_t done, skipped, control, unknown, taken_back;
    uint64_t stopped, off_path, not_reached; /* see docs/reference/automation-commands.md */
    uint64_t late;                           /* of the due, those whom `skip_after` skips */
    uint64_t sending; /* those of `unknown` that were claimed in the last two minutes */
    struct review_reason *reasons; /* of a message's skips */
    const char *guards, *cap; /* private: its webhook's arms of a case; `cap` lacks the event */
    uint32_t cap_posts;       /* private */
    const char *audience;     /* private: selects the `done` of a dry run */
    /* The dry run of a `send` step estimates these from so many `sampled` people. */
    uint64_t sampled, parts;
    int64_t cost;        /* millionths */
    const uint64_t *cut; /* the people of the sample, for each value of the template; or NULL */
    bool has_effect;
    uint64_t compared_done, compared_control; /* their days after the step are complete */
    struct uplift orders, revenue;
};

/* The people who have made a choice, of both groups; in a dry run, who would make it now. */
struct review_choice {
    uint64_t people;
};

enum review_change_kind {
    REVIEW_NO_CHANGE,
    REVIEW_SEGMENT,
    REVIEW_TRAIT,
    REVIEW_AUTOMATION,
    REVIEW_RESUME,
    REVIEW_LEVELS /* a schema whose levels differ; see baseline/thresholds.h */
};

struct review_change {
    enum review_change_kind kind;
    const char *name;
    const char *text;         /* the new definition; for REVIEW_RESUME, the codes to skip or NULL */
    uint32_t replaces;        /* REVIEW_LEVELS: the version of the schema in force */
    bool is_dry_run;          /* the change will not be made */
    bool leaves_out, lets_in; /* an edit that would let people enter needs one of them */
};

/* Takes the automation's name. */
#define REVIEW_NEEDS_CHOICE                                                                        \
    CODED(edit_lets_people_in,                                                                     \
          "this change would let people enter the automation '%s' at once; add --leave-out to "    \
          "keep them out, or --let-in (over HTTP: leave_out=true or false)")

/* Takes the reason. */
#define REVIEW_UNCOUNTED                                                                           \
    CODED_AROUND(edit_is_uncounted, (1),                                                           \
                 "the people who would enter automations cannot be counted (%s); try again, or "   \
                 "add --let-in (over HTTP: leave_out=false)")

/* The people whom a change lets into one automation. */
struct review_entrants {
    const char *automation;
    const char *expr; /* selects them before the change */
    uint64_t people;
    const struct automation *unstored; /* the automation, if the change itself defines it */
    /* Only for REVIEW_LEVELS. If the new levels are kept, `expr` selects more people than enter. */
    struct automation definition;
    const char *at_level[SCHEMA_LEVELS_MAX + 1]; /* by new rank: would a person match with it? */
};

/* A campaign that has not started, and of which an edit changes a condition. */
struct review_follower {
    struct automation definition;
    struct review_follower *next;
};

bool new_levels_are_kept(const struct schema *s);

struct review {
    enum oneid_code code; /* not ONEID_OK: it has failed, and only `error` is valid */
    const char *error;
    struct automation definition;
    bool is_paused;
    const char *state;
    const char *reason; /* of the pause */
    uint64_t version;   /* of a stored automation */
    const char *notes[REVIEW_NOTES_MAX];
    size_t n_notes;
    uint64_t points; /* given so far; in a dry run, the most that `begin` can get */

    bool is_dry_run, replaces;
    const char *starts; /* a dry run's `definition` lacks it */
    uint64_t matching, begin, under_way;
    const char *currency;     /* of the steps' costs; NULL: unknown */
    uint64_t coupons, grants; /* the most that `begin` can get */

    uint64_t entered, exited;
    uint64_t entering;      /* they wait for the first step, and have never entered */
    uint32_t days;          /* of the effect */
    const char *of, *event; /* "order.amount" and "order" */
    bool has_revenue;       /* `of` names a field */
    struct review_step steps[AUTOMATION_STEPS_MAX];
    struct review_choice choices[AUTOMATION_STEPS_MAX]; /* as `definition.choices` */

    struct review_change change;
    struct review_entrants entrants[CATALOGUE_AUTOMATIONS_MAX]; /* some may have no people */
    size_t n_entrants;
    struct review_follower *followers; /* only those that no `monthly` limits */

    /* Private. */
    struct review_edit *edit;
    const char *cursor;                    /* of the next page of campaigns; NULL: none is needed */
    const char *twin_scope, *listed_names; /* a campaign's scope; those that lately took steps */
    struct review_twin {
        const char *name, *had, *waits; /* the last two select people */
    } twins[REVIEW_TWINS_MAX + 1];      /* one without a name stands for dropped campaigns */
    size_t n_twins, n_twin_notes;
    struct review_sample *sample; /* NULL: that of `sampled_step` has not begun */
    size_t sampled_step;
    int64_t created_ms;
    const char *step_events[2]; /* of automations and of campaigns; NULL: the cluster lacks it */
    size_t fork;                /* the step from which choices are counted next */
    size_t counted;             /* the steps whose people a show has counted */
    const char *missed;      /* selects those whose only day has passed; NULL: nothing to count */
    const char *stored_text; /* of the automation that an edit replaces */
    unsigned n_trials;       /* of that edit */
    const char *live_names;  /* of automations; NULL: no dropped one's gifts are to be found */
    const char *same_gift;   /* selects those of the entrants who have had it; NULL: nobody */
    bool is_refused;
    bool needs_consents;     /* its posts are to run, so one without a consent is refused */
    bool has_unjudged_posts; /* the schema is needed for them */
    const char *added_post;  /* a step of old_posts.c that is not yet known to be allowed */
    bool has_compared_posts; /* with those of the stored definition */
    struct cluster_webhook *webhooks; /* for steps; without addresses and secrets */
    size_t n_webhooks;
    struct arena *arena;
    const struct review_stage *stage;
    size_t step;  /* whose effect comes next; or the entrants that are counted next */
    size_t param; /* whose names are looked at; each step has AUTOMATION_PARAMS_MAX places */
    bool is_of_default, has_records, has_begun, param_has_rows, has_checked_lists;
};

/* Parses a user's definition, and checks its webhooks unless `config` is NULL. A `post` without a
 * consent gets that of its webhook, because routers know no webhooks. A NUL follows the canonical
 * text. */
enum error_code review_read(const char *name, struct bytes text,
                            const struct cluster_config *config, struct arena *arena,
                            struct automation *out, struct error *err);
/* The same for a campaign. */
enum error_code review_read_campaign(const char *name, struct bytes text,
                                     const struct cluster_config *config, struct arena *arena,
                                     struct automation *out, struct error *err);

/* These keep their arguments but `config`, and allocate only from `arena`. `days` 0, `of` NULL: the
 * defaults. */
void review_start_show(struct review *r, struct arena *arena, const char *name, uint32_t days,
                       const char *of, const struct cluster_config *config);
/* `a` is the parsed definition of a campaign's row, and `state` and `reason` are that row's.
 * `started_ms` is the time of its start; 0: it has not started, and all figures are 0. A
 * restricted key cannot ask for the name of the event, so set `a->event` if you know it. */
void review_start_campaign(struct review *r, struct arena *arena, const struct automation *a,
                           const char *state, const char *reason, int64_t started_ms,
                           const struct cluster_config *config);
/* `a` comes from review_read or review_read_campaign, with the same `config`. For a campaign it
 * only counts: the caller has had the cluster check it, and may set `replaces`. */
void review_start_dry_run(struct review *r, struct arena *arena, const struct automation *a,
                          const struct cluster_config *config, bool leaves_out, bool lets_in);

/* Before a campaign is defined: fails if it adds a post to a provider without `send`, or if a
 * message names a list that no recommender has. */
void review_start_messages(struct review *r, struct arena *arena, const struct automation *a,
                           const struct cluster_config *config);

/* The reviews of changes. Only a resume, or an edit that lets people in, goes on uncounted. */
void review_start_define(struct review *r, struct arena *arena, const struct automation *a,
                         const struct cluster_config *config, bool leaves_out, bool lets_in);
/* Of a saved segment, a computed trait or the levels. */
void review_start_edit(struct review *r, struct arena *arena, const struct review_change *change);
void review_start_resume(struct review *r, struct arena *arena, const struct review_change *change,
                         const struct cluster_config *config);
/* The next entrants from `*at` on that the owner must mark; NULL: no more. */
const struct review_entrants *review_next_left_out(const struct review *r, size_t *at);
struct oneid_call *review_ask_change(const struct review_change *c, struct oneid_client *client);

bool review_is_over(const struct review *r);
struct oneid_call *review_ask(struct review *r, struct oneid_client *client);
/* Borrows the result, also a failed one. */
void review_take(struct review *r, const struct oneid_result *result);

/* "running", "paused", or "starting" while `from: now` marks those who match already. */
const char *review_state_of(const struct oneid_automation *a);
/* Of a review that has succeeded. */
void review_emit(struct emit *e, const struct review *r);
/* The same, into an object that the caller has opened. */
void review_emit_keys(struct emit *e, const struct review *r);
/* `made`: the result of the change; NULL: a dry run. */
void review_emit_change(struct emit *e, const struct review *r, const struct oneid_result *made);
/* `config` has the webhooks, and may be NULL. */
void review_emit_list(struct emit *e, const struct oneid_automations *all,
                      const struct cluster_config *config);

#endif
