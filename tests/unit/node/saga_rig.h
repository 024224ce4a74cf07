/* Real sagas on the machines of machine_rig.h, and looks at the people that they make. */
#ifndef TESTS_SAGA_RIG_H
#define TESTS_SAGA_RIG_H

#include "machine_rig.h"

#include <merge/saga.h>

int32_t today(const struct world *w);
void go_to_day(struct world *w, int32_t day);
int32_t date(const char *text);

/* People are numbers from 1; neighbours are on different shards. */
struct identity id_of(struct world *w, unsigned person);
struct saga_answer run_saga(struct world *w, const struct saga_start *start);

/* Of the counter `points`. */
int64_t balance(struct world *w, unsigned person);
struct statement_account statement(struct world *w, unsigned person);
/* The text must be canonical. */
uint64_t count(struct world *w, const char *text);

#endif
