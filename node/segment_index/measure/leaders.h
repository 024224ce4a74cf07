/* The heaviest values of one member under top(). They decide most new rows without the old ones.
 *
 * It is a Space-Saving summary (Metwally, Agrawal and El Abbadi, 2005): a value that is not listed
 * weighs at most `rest`, and enters the list with that doubt. Weights are counts or hundredths, and
 * never negative. Zeroed, it is of a member without rows. */
#ifndef SEGMENT_INDEX_LEADERS_H
#define SEGMENT_INDEX_LEADERS_H

#include "joined.h"

#include <base/wide.h>

enum { LEADERS_MAX = 7 }; /* fills a cache line */

struct leaders {
    uint32_t values[LEADERS_MAX];  /* numbers of texts; the favourite first */
    uint32_t weights[LEADERS_MAX]; /* upper bounds */
    uint32_t rest;                 /* never falls */
    uint16_t n;
    uint8_t doubtful; /* bit i: weights[i] may be too high, by at most `rest` */
    bool is_unfit;    /* a weight does not fit, so it decides nothing */
};

/* Lists a value with all its rows added up. Call it once for each value of a zeroed summary, and
 * then name the favourite. `unit` is that of the listed weights. */
void leaders_list(struct leaders *l, uint32_t value, wide_t weight, int64_t unit);
void leaders_name_favourite(struct leaders *l, uint32_t value);
/* Adds the weight of new events. True: values[0] is the favourite. False: only the member's rows
 * can tell, and the summary is unfit. */
bool leaders_add(struct leaders *l, uint32_t value, wide_t weight, int64_t unit,
                 const struct joined *texts);

#endif
