/* Counts the parts of events that did not fit the schema and were left out, so that operators see
 * what their producers send. It stores names and reasons, never values. A new row evicts the least
 * recently seen one. One thread. */
#ifndef ROUTE_IGNORED_H
#define ROUTE_IGNORED_H

#include <base/clock.h>
#include <cluster/schema.h>
#include <proto/status.h>

enum { IGNORED_ROWS = 256, IGNORED_WHAT_MAX = 160 };

struct ignored_row {
    char source[SOURCE_MAX_LEN];
    char what[IGNORED_WHAT_MAX];
    uint16_t source_len, what_len;
    uint64_t count;
    msec_t last_ms;
};

struct ignored {
    uint64_t hashes[IGNORED_ROWS]; /* of rows[i]: looked through for each part */
    struct ignored_row rows[IGNORED_ROWS];
    size_t n;
    uint64_t others; /* counts of rows that are gone */
};

void ignored_note(struct ignored *g, struct bytes source, struct bytes what, msec_t now_ms);
/* Borrows from `g`. */
size_t ignored_list(const struct ignored *g, Oneid__V1__StatusIgnored out[IGNORED_ROWS]);

#endif
