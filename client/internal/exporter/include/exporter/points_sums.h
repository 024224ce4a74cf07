/* The groups of a report of points (docs/reference/points-report.md). No I/O. */
#ifndef EXPORTER_POINTS_SUMS_H
#define EXPORTER_POINTS_SUMS_H

#include <base/wide.h>
#include <formats/names.h>
#include <oneid/report.h>

enum { POINTS_KEYS_MAX = 4, POINTS_GROUPS_MAX = 50000 };

/* As StatementKind of statement.proto. */
enum points_kind {
    POINTS_CARRIED,
    POINTS_EARNED,
    POINTS_SPENT,
    POINTS_EXPIRED,
    POINTS_ADJUSTED,
    POINTS_PENDING,
    POINTS_KINDS
};

struct points_sums;

/* Keeps `keys`. Bit i of `periods` says that key i is a period, over which `owed` accumulates.
 * NULL: out of memory. */
struct points_sums *points_sums_open(const struct names *keys, unsigned periods);
/* Accepts NULL. */
void points_sums_close(struct points_sums *s);
/* `cells` has a text for each key; an empty one is no value. False: no room for another group. */
bool points_sums_add(struct points_sums *s, const struct bytes *cells, enum points_kind kind,
                     wide_t amount);
/* Call it once, after the last amount. The table lives as long as the sums. NULL: no room. */
const struct oneid_table *points_sums_table(struct points_sums *s);

#endif
