/* Declarations shared by the files of the gather core. */
#ifndef GATHER_INTERNAL_H
#define GATHER_INTERNAL_H

#include "pages.h"

#include <count/gather.h>
#include <permit/permit.h>
#include <report/join.h>
#include <report/top.h>

enum { LIST_DEFAULT = 100, LIST_MAX = 10000, GROUPS_MAX = 200000 };
enum { DAYS_DEFAULT = 30, SIZES_ROWS_MAX = 50000 };

enum phase {
    PHASE_ASKING,
    PHASE_PINNING,
    PHASE_SETTLING,
    PHASE_FETCHING,
    PHASE_CHANGING,
    PHASE_CARRYING
};

enum part_state {
    PART_IDLE,
    PART_ASKED,
    PART_BEHIND, /* it is being sent the catalogue, and is then asked again */
    PART_ANSWERED
};

struct part {
    enum part_state state;
    uint32_t call; /* of the newest request; replies to older ones are ignored */
    unsigned sends;
    msec_t resend_ms;
    struct command *follow_up; /* a read that is asked after the query; in the arena, or NULL */
};

/* Of a REPORT or a TOP (tables.h). */
struct gather_table {
    struct report_query query;
    bool has_query, is_later_round;
    struct report_join *join;
    struct top_list top;
};

struct gather {
    struct arena arena;
    const struct schema *schema;
    const node_id *node_of_shard;
    struct grant *grant;
    bool stale_ok;
    enum request_type type; /* REQUEST_TYPE_END: there is no client */
    shard_id fetch_from;
    shard_id n_shards;
    const struct cluster_map *map;
    uint32_t generation; /* of the cluster */
    struct part *parts;
    size_t n_answered;
    msec_t began_ms;
    msec_t resend_ms;  /* no part is due before */
    uint32_t asked_ms; /* CHECK: as the request says */
    uint64_t expected; /* as in proto/versions.h. AUTOMATION_BEGIN: the automation's `created` */
    msec_t deadline_ms, carry_until_ms, settle_until_ms, pin_until_ms;
    struct crossings crossings; /* of all shards, as they were read */
    int64_t now;                /* for the commands */
    msec_t time_ms;             /* the cluster's, at the start */
    struct coupon_kinds *kinds; /* the router's; may be NULL */
    uint64_t listing;           /* of this query's pages; 0: none */
    bool is_new;                /* it has not begun: the shards are asked to hold it */
    unsigned n_holds;           /* that failed because of a merge in flight */
    msec_t again_ms;            /* when the next one is due; 0: none is */
    uint64_t held;              /* members of those that do */
    uint64_t begun_later;       /* SETTLING: merges ever begun at the shards that have answered */
    enum phase phase;
    unsigned rounds; /* through FETCHING and CHANGING */
    struct command command, fetch, change, sync, settle, hold, keep, ping;
    struct buf sync_content;
    bool query, done;
    bool names_segments;   /* the catalogue matters */
    bool has_unknown_word; /* a text has a word that is no trait and no known computed trait */
    bool reads_tables;     /* look-up tables, so all shards must read one version of them */
    uint64_t tables;       /* that version, plus one; 0: it has not been chosen */
    bool wanted_there;     /* a drop: the definition existed at the first lookup */
    struct bytes name;
    shard_id at; /* paged: the shard whose turn it is; LEAD: the only one */
    uint32_t wanted;
    struct bytes given_cursor; /* from the request */
    uint64_t digest;           /* of the expression's meaning */
    struct catalogue *catalogue;
    struct schema_version *replaced; /* in force when the change was last sent; NULL: it was not */
    const uint64_t *versions;
    struct gather_table table;
    struct activity_reading *activity; /* in the arena; NULL until shard 0 has answered */
    struct gather_search *search;      /* in the arena; NULL in other requests */
    struct gather_campaign *campaign;  /* likewise */
    struct gather_model *model;        /* likewise; of MODEL_DEFINE and MODEL_DELETE */
    struct response answer;
    size_t groups_cap, findings_cap;
    struct pages pages;
    struct error err;
};

static inline bool gather_has_listings(const struct gather *g)
{
    return request_is(g->type, REQUEST_IS_HELD_LIST);
}

static inline bool gather_is_paged(const struct gather *g)
{
    return gather_has_listings(g) || request_answer(g->type) == REQUEST_ANSWER_REFUSALS;
}

static inline bool gather_is_of_traits(const struct gather *g)
{
    return request_is(g->type, REQUEST_IS_OF_TRAITS);
}

static inline const char *gather_not_found_text(const struct gather *g)
{
    return gather_is_of_traits(g) ? CODED(no_such_computed_trait, "no such computed trait")
                                  : "no such saved segment";
}

/* --- plan.c: from a request to commands --- */
/* Checks the syntax; needs no catalogue. */
enum error_code plan_command(struct gather *g, const struct gather_start *s);
/* Checks the cursor, and the named segments against the catalogue. */
enum error_code plan_check(struct gather *g);
/* Picks a new number for the next listing. */
void plan_new_listing(struct gather *g);

/* --- fold.c: adding up --- */
bool fold_prepare(struct gather *g);
/* Clears the sums. */
void fold_reset(struct gather *g);
/* ERR_TOO_LARGE: too many groups. */
enum error_code fold_reply(struct gather *g, shard_id shard, const struct reply *r);
/* Call it after the last reply, also on an error. */
void fold_finish(struct gather *g);
/* The definitions themselves. ERR_NOT_FOUND. */
enum error_code fold_segments(struct gather *g);

/* --- change.c: definitions, the schema, the rules and undos --- */
/* Asks shard 0 for the change, or carries the catalogue on if it has the change already. */
void change_advance(struct gather *g, msec_t now, struct gather_effects *fx);
/* ERR_CONFLICT: `g->catalogue` has another version of the definition than the request names. */
enum error_code change_check_version(struct gather *g);
/* Sends the catalogue to the shards that may lack it. */
void change_carry(struct gather *g, msec_t now, struct gather_effects *fx);

/* --- automations.c --- */
/* The version of the request's automation. A pause does not change it. */
uint64_t automations_version(struct gather *g);
/* Makes `change` from the request and the catalogue. */
enum error_code automations_plan(struct gather *g);
/* Checks a campaign against the catalogue and its rules, and sets `a->event`. Errors in `g->err`.
 */
struct automation;
enum error_code automations_check_campaign(struct gather *g, struct automation *a);
/* Can each step give its coupon to a person who enters on `day`? Errors in `g->err`. */
enum error_code automations_check_coupons(struct gather *g, const struct automation *a,
                                          int32_t day);
/* Answers AUTOMATIONS and AUTOMATION_CHECK. */
enum error_code automations_list(struct gather *g);
/* Shard 0 knows an automation's conditions, but not its changes and its `params`. */
enum error_code automations_check_change(struct gather *g);

/* --- models.c: what the edit or deletion of `g->model` takes away --- */
/* The catalogue afterwards; drop it. NULL: the change takes nothing away, or has a mistake. */
struct catalogue *models_catalogue_after(struct gather *g);
/* ERR_CONFLICT: it takes this list away. */
enum error_code models_check_list(const struct gather *g, const char *list, struct error *err);
/* ERR_CONFLICT: the condition reads a prediction without weights, also through other definitions.
 */
enum error_code models_check_trained(const struct catalogue *c, const struct expr *e,
                                     struct error *err);

/* --- sizes.c: the daily sizes of saved segments --- */
/* Checks the request against the catalogue. */
enum error_code sizes_plan(struct gather *g);
/* Makes the answer from the reply of shard 0. */
enum error_code sizes_take(struct gather *g, const struct reply *r);

/* --- activity.c: the daily activity. Shard 0 has the figures, and all shards have names --- */
enum error_code activity_plan(struct gather *g);
/* Takes the figures, which turns the gather into a query for the names; then a shard's names. */
enum error_code activity_take(struct gather *g, const struct reply *reply);
bool activity_lacks_names(const struct gather *g);
/* A channel without a name counts among the others. */
enum error_code activity_answer(struct gather *g);

/* The request names one shard and one node. */
static inline bool gather_is_of_replica(const struct gather *g)
{
    return request_is(g->type, REQUEST_IS_OF_REPLICA);
}

/* Only shard `at` is asked. Bookmarks, daily figures and the list of ignored parts are at shard 0.
 */
static inline bool gather_is_of_one_shard(const struct gather *g)
{
    return gather_is_of_replica(g) || g->campaign || request_is(g->type, REQUEST_IS_OF_MODELS) ||
           (request_is(g->type, REQUEST_IS_AT_SHARD_0) && !g->activity);
}

#endif
