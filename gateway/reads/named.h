/* The parameter `names` of reports, top lists and breakdowns. */
#ifndef READS_NAMED_H
#define READS_NAMED_H

#include "ask.h"

/* If the request has `names`, fills `a->names` between the call and its answer. Call it after
 * `a->delay` is set, and before ask_call. */
void named_prepare(struct ask *a);

#endif
