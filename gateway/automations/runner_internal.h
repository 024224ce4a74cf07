/* The shell around the agenda. */
#ifndef AUTOMATIONS_RUNNER_INTERNAL_H
#define AUTOMATIONS_RUNNER_INTERNAL_H

#include "agenda.h"
#include "letter.h"
#include "letter_lists.h"

#include <baseline/baseline.h>
#include <begin/lease.h>
#include <http/gateway.h>
#include <push/receiver.h>
#include <receipts/collector.h>

enum { EVENT_NAME_SIZE = 32 };

/* Follows one version of an automation or a campaign that is not paused. */
struct follower {
    LIST_ENTRY(follower) link; /* of an automation */
    struct runner *runner;
    const char *name;
    struct oneid_result *list;             /* owns `stored` */
    const struct oneid_automation *stored; /* NULL: it is a campaign's */
    struct arena arena;
    struct automation definition;
    const char *due;         /* the measure whose value says which step is due */
    struct agenda_flow flow; /* without a definition if that cannot be read */
    struct baseline baseline;
    bool is_retired, has_begun;
    int64_t n_marks;            /* at the last look before it has begun; -1: there was none */
    struct oneid_result *batch; /* the last one, for its cursor; NULL: watch from the start */
    uint64_t fetch;             /* the number of the open watch call; 0: none */
    bool wants_listing;
    int64_t looked_period;      /* timetable_period at the last look for runs after `ends` */
    bool is_over;               /* that look found none, so the watch is stopped */
    bool is_asking;             /* the baseline, a count or a pause is open */
    int32_t asked_day;          /* of the open count of entries */
    bool is_resting, has_asked; /* no fetch, and none of those, before the next tick */
    char watch_error[AGENDA_REASON_SIZE], ask_error[AGENDA_REASON_SIZE]; /* "": none */
    bool is_stalled;
    const char *ended_coupon; /* a kind for which people wait. It pauses a campaign */
};

struct runner {
    const struct gateway *g;
    struct webhook_lease lease;
    struct arena webhooks;                   /* has the agenda's config */
    bool has_old_webhooks;                   /* they are replaced once all followers have ended */
    struct receiver receivers[WEBHOOKS_MAX]; /* of the step webhooks */
    LIST_HEAD(, follower) followers;         /* of the automations */
    struct roster *roster;                   /* of the campaigns */
    size_t n_followers;                      /* of both */
    struct figures *figures;
    struct oneid_result *list; /* of the definitions; NULL until the first */
    bool is_listing;           /* the call for the definitions is open */
    msec_t denied_ms;          /* no such call until then */
    bool is_needed;            /* the cluster has had an automation or a campaign */
    json_t *labels;            /* of the directory; NULL: none */
    struct automation_claim last_claim;
    struct collector *collector;
    struct letter_lists lists;
    msec_t asked_event_ms; /* the event of messages is not asked for again until then */
    /* The names of the built-in events; "": the cluster lacks it. */
    char step_event[EVENT_NAME_SIZE], campaign_event[EVENT_NAME_SIZE];
    LIST_HEAD(, test_message) tests;
    bool is_draining, is_stopped, has_logged_rehearsal;
    int64_t wall_seconds; /* of the agenda's `second` */
    struct loop_timer tick, turn;
    struct agenda agenda;
};

/* Each callback begins with this. It sets the agenda's time, retires all followers if the lease has
 * run out, and asks for a turn. */
void runner_enter(struct runner *r);

/* Does it hold the lease, and know the webhooks? */
bool runner_may_follow(const struct runner *r);

/* For a campaign. It keeps `name`. The caller gives it a definition and a flow. */
struct follower *follower_new(struct runner *r, const char *name);
/* Keeps the text of a failure that no retry mends, and forgets it after a success. */
void follower_note(char error[AGENDA_REASON_SIZE], enum oneid_code code, const char *text);
/* For an automation, which it adds to the runner. `stored` is of `list`. */
void follower_open(struct runner *r, const struct oneid_result *list,
                   const struct oneid_automation *stored);
/* Starts the calls that it needs. */
void follower_advance(struct follower *f);
/* Once a second. True: it is stalled, for that reason. */
bool follower_tick(struct follower *f, char reason[AGENDA_REASON_SIZE]);
/* Accepts one that is retired. */
void follower_retire(struct follower *f);
/* Is it retired, and without calls and tasks? */
bool follower_has_ended(const struct follower *f);
void follower_close(struct follower *f);

void roster_open(struct runner *r);
/* Once a second, for the holder. True: a campaign is stalled, for that reason. */
bool roster_tick(struct runner *r, char reason[AGENDA_REASON_SIZE]);
/* In each turn. True: it needs another soon. */
bool roster_advance(struct runner *r);
void roster_retire(struct runner *r);
void roster_put_metrics(const struct runner *r, struct buf *out);
void roster_close(struct runner *r);

/* Starts all that the agenda allows. */
void actions_start(struct runner *r);
/* Has the cluster add the event of messages, if an automation from before its upgrade needs it. */
void actions_ask_for_event(struct runner *r);
/* Cuts the open posts for good. */
void actions_stop(struct runner *r);
/* Sends the test message that oneidctl asks for in this bookmark, if any. `ctx` is the runner. */
void test_message_take(void *ctx, const struct oneid_result *result);
/* Frees the tests that have ended. After the stop, it cuts those that wait for a receiver. */
void test_message_sweep(struct runner *r);
/* NULL: it is no whole number. */
static inline const int64_t *whole_number_of(const struct oneid_value *v)
{
    return v->type == ONEID_INTEGER ? &v->integer : NULL;
}

#endif
