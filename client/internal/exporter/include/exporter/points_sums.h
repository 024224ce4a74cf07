/* The groups of a report of points (docs/reference/points-report.md). No I/O. */
#ifndef EXPORTER_POINTS_SUMS_H
#define EXPORTER_POINTS_SUMS_H

#include <base/emit.h>
#include <base/wide.h>
#include <formats/names.h>
#include <oneid/report.h>

enum { POINTS_KEYS_MAX = 4, POINTS_GROUPS_MAX = 500000 };

/* As StatementKind of statement.proto. */
enum points_kind {
    POINTS_CARRIED,
    POINTS_EARNED,
    POINTS_SPENT,
    POINTS_EXPIRED,
    POINTS_ADJUSTED,
    POINTS_PENDING,
    POINTS_WRITTEN_OFF,
    POINTS_DEBT,
    POINTS_KINDS
};

struct points_sums;

/* Keeps `keys`. Bit i of `periods` says that key i is a period, over which `owed` and `debts`
 * accumulate. NULL: out of memory. */
struct points_sums *points_sums_open(const struct names *keys, unsigned periods);
/* Accepts NULL. */
void points_sums_close(struct points_sums *s);
/* `cells` has a text for each key; an empty one is no value. False: no room for another group. */
bool points_sums_add(struct points_sums *s, const struct bytes *cells, enum points_kind kind,
                     wide_t amount);
/* Call it once, after the last amount and before the calls below. False: no room. */
bool points_sums_finish(struct points_sums *s);
/* As table_emit_rows, but without the table, which takes about 700 bytes a row. */
void points_sums_emit(struct emit *e, const struct points_sums *s);
/* Call it once. The table lives as long as the sums. NULL: out of memory. */
const struct oneid_table *points_sums_table(struct points_sums *s);

#endif
