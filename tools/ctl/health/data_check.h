/* The data checks of `check` and `fix`: running them within a time, and telling their outcome. */
#ifndef CTL_DATA_CHECK_H
#define CTL_DATA_CHECK_H

#include "budget.h"

#include <base/emit.h>

/* Zeroed: the checks were not asked for. */
struct data_check {
    struct oneid_result *result; /* the last answer, also of unfinished checks; NULL: none */
    char unchecked[400];         /* what was not checked, and why; empty: the checks have ended */
    const char *remedy;          /* of that */
    bool is_across;              /* only the check across shards is unfinished */
};

/* Checks the files and rows of all replicas, and compares the shards. Damaged replicas are replaced
 * and reported. Ends with the budget, or when nothing advances. */
void data_check_run(struct data_check *d, struct oneid_client *c, const struct time_budget *b);
/* Notes that the checks are left out. Keeps `remedy`. */
void data_check_skip(struct data_check *d, const char *why, const char *remedy);
void data_check_close(struct data_check *d);

/* NULL: there is no answer. */
const struct oneid_findings *data_check_findings(const struct data_check *d);
/* True if all shards have answered in full. */
bool data_check_is_whole(const struct data_check *d);
/* True if they have found nothing, too. */
bool data_check_is_consistent(const struct data_check *d);
void data_check_emit(struct emit *e, const struct data_check *d);
void data_check_show(const struct data_check *d);

#endif
