/* Tasks that ask every node for its status: runs gather/survey.h. */
#ifndef ROUTE_SURVEYS_H
#define ROUTE_SURVEYS_H

#include "ignored.h"
#include "atlas.h"
#include "schemas.h"
#include "tasks.h"

struct surveys {
    struct turn *turn;
    struct tasks *tasks;
    struct nodes *nodes;
    struct atlas *atlas;
    const struct schemas *schemas;
    const struct ignored *ignored;
    msec_t opened_ms; /* when the router began */
};

extern const struct task_kind SURVEYS_KIND;

/* Does this message of a node answer a survey? */
bool surveys_is_answer(const struct envelope *e);
void surveys_on_answer(struct surveys *s, node_id node, const struct envelope *e);

#endif
