/* import --group: holds the rows back, and sends them person by person. A node then finds a
 * person's rows in its memtable (docs/reference/files.md#large-imports-with---group). */
#ifndef CTL_GROUPED_H
#define CTL_GROUPED_H

#include "progress.h"
#include "row_keys.h"
#include "session.h"

#include <importer/feeder.h>
#include <importer/lanes.h>
#include <importer/parcel.h>

/* Zero it to start. Failures go to the feeder. */
struct grouped {
    struct feeder *feeder;
    struct schema_version *schema;
    struct row_keys keys;
    struct sorter sorter;
    struct lanes lanes;
    uint64_t first_place; /* of the rows in the sorter; 0: none is there, or the lanes have them */
    uint64_t n_added;
    usec_t wall_offset_us;   /* from the monotonic clock */
    int64_t moment, sent_us; /* the last stamps */
    struct buf packed;
    struct arena arena;
};

/* Fetches the schema. Returns EXIT_OK, or reports the problem and returns the exit status. The
 * feeder's `on_settled` must call lanes_settle. */
int grouped_open(struct grouped *g, struct session *s, struct feeder *feeder);
/* No line may be pending. */
void grouped_close(struct grouped *g);

/* Stamps the row and keeps a copy. Places rise, from 1. */
void grouped_add(struct grouped *g, uint64_t place, struct parcel *p);
/* True: memory is used up, and grouped_send must come before the next row. */
bool grouped_is_full(const struct grouped *g);
/* Sends the rows that are held, and waits for their answers. */
void grouped_send(struct grouped *g, struct progress *progress);
/* The least place that is held back; UINT64_MAX: none. */
uint64_t grouped_first_unsent(const struct grouped *g);

#endif
