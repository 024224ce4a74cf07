/* count --explain: shows how the query ran. */
#ifndef CTL_EXPLAIN_H
#define CTL_EXPLAIN_H

#include "options.h"

#include <oneid/segments.h>

void explain_print(const struct options *o, const struct oneid_result *r,
                   const struct oneid_plan *plan);

#endif
