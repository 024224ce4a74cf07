/* Sagas that run at once on the machines of machine_rig.h, while their routers die and their
 * messages are lost, repeated and reordered. */
#ifndef TESTS_SAGA_RACE_H
#define TESTS_SAGA_RACE_H

#include "saga_rig.h"

enum { RACE_MAX = 16 };

/* Starts each request again until it has an answer. Late copies then arrive, and sweeps finish
 * what is left. Of an answer, only `code`, `profile` and `n_refused` are kept. */
void race_sagas(struct world *w, uint64_t seed, const struct saga_start *starts, size_t n,
                struct saga_answer *answers);

#endif
