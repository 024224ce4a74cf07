/* Restores of the world of records_rig.h. Each of its commands has a millisecond of its own, so
 * every time is a cut. */
#ifndef TESTS_ERASED_RIG_H
#define TESTS_ERASED_RIG_H

#include "node/records_rig.h"

#include <offline/erased.h>
#include <profiles/lineage.h>

enum { REPORTS_MAX = 256 };

struct restored {
    struct world *w;
    struct erased_report reports[REPORTS_MAX];
    size_t n_reports;
};

int erased_setup(void **state);
/* With another world than that of records_setup. */
int erased_setup_by(void **state, int (*setup)(void **state));
/* Also ends all copies. */
int erased_teardown(void **state);

/* A copy in which each shard has its log up to its own time. */
struct world *copy_ragged(const struct world *w, const msec_t at_ms[WORLD_SHARDS]);
struct world *copy_at(const struct world *w, msec_t at_ms);
/* Borrows the world's machines, until offline_return. */
struct offline *offline_of(struct world *w);
void offline_return(struct offline *o);
enum error_code settle(struct world *w);

/* `absent`: a shard that is closed; WORLD_SHARDS: none. */
void collect(struct erased *e, struct world *later, unsigned absent, msec_t after_ms);
/* Settles a cut, applies `e` and frees it. The state must pass the check, a replay of the entries
 * must give the same, and a second application must write nothing. */
struct restored *restore_with(const struct world *w, msec_t at_ms, struct erased *e);
/* With the erases of the world's present state. */
struct restored *restore(struct world *w, msec_t at_ms);
size_t count_reports(const struct restored *r, enum erased_outcome outcome);

/* 0: nobody has it. */
one_id holder_of(struct world *w, struct identity id);
one_id who(struct world *w, unsigned person);
struct identity mail(struct world *w, const char *value);
/* By the saga, as the operator "ann". False: it is refused. */
bool change(struct world *w, struct command c, struct identity of);
one_id erase(struct world *w, unsigned person, bool forever);
void free_identity(struct world *w, struct identity id);
/* At the shard of the identity. */
struct lineage_barrier barrier_of(struct world *w, struct identity id);
/* Does any key or row contain the text? */
bool has_bytes(struct world *w, struct bytes text);
bool has_text(struct world *w, const char *text);

#endif
