/* Makes, shows and begins the plan of a node task. */
#ifndef CTL_PLAN_H
#define CTL_PLAN_H

#include "survey.h"

#include <base/emit.h>

/* Large. Zero-initialised is ready. */
struct task_plan {
    struct survey survey;
    struct planner_aim aim;
    const char *endpoint; /* of a joining node; may be NULL */
    struct planner_plan plan;
};

/* --- plan.c --- */
/* --rate, --simulate or --force */
bool plan_option_given(const struct options *o);
/* Reads --rate into the aim. False: it is invalid, and that was reported. */
bool plan_read_rate(struct task_plan *t, const struct options *o);
/* The node that comes in; 0: none. */
uint16_t plan_joiner(const struct task_plan *t);
/* Plans with the map that the survey has read. EXIT_PROBLEM: the reason was reported. */
int plan_make(struct task_plan *t, struct session *s);
/* False: it does not fit, and what would was reported. --force only warns. */
bool plan_may_begin(const struct task_plan *t, const struct options *o);
struct oneid_call *plan_begin(const struct task_plan *t, struct session *s);

/* --- plan_show.c --- */
/* As text, or into the open object `e` if that is not NULL. */
void plan_show(const struct task_plan *t, struct emit *e);
/* Notes on standard error if replicas share a zone. */
void plan_note_zones(const struct task_plan *t);
/* Reports what each node lacks, and what would fit. */
void plan_show_lacks(const struct task_plan *t);

/* --- node_plan.c --- */
/* Shows the plan of a node's task. */
int node_simulate(struct task_plan *t, struct session *s, const struct options *o);
/* Plans and sends a node's task. With EXIT_OK, `*out` is the answer, which may be a refusal. */
int node_begin(struct task_plan *t, struct session *s, const struct options *o,
               struct oneid_result **out);

/* --- rebalance.c --- */
/* Plans `t->aim`, shows the plan, asks, and begins it. */
int rebalance_run(struct task_plan *t, const struct options *o);

extern const struct command_option PLAN_OPTIONS[];

#endif
