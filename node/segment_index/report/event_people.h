/* Counts the people of each group in a report over events: the members whose rows in it have a
 * positive net count. Each member of a chunk must be counted in only one of three ways.
 *
 * Sorting is exact. It puts the rows' groups in the order of their members, in batches of members
 * whose rows fit a buffer.
 *
 * Marking is faster for few groups: each has a bitmap of members. Sampling costs almost nothing,
 * but stops at REPORT_ANONYMOUS_MEMBERS. Both leave the members with corrections to sorting. */
#ifndef SEGMENT_INDEX_EVENT_PEOPLE_H
#define SEGMENT_INDEX_EVENT_PEOPLE_H

#include "scan.h"

#include <segment/report_cells.h>

struct event_people {
    _Alignas(64) uint64_t corrected[CHUNK_WORDS]; /* members with a row whose count is below 1 */
    uint64_t unsure[CHUNK_WORDS];                 /* members who are left to sorting */
    uint64_t batch[CHUNK_WORDS];
    struct metric_walk unread; /* the blocks that `corrected` lacks */
    struct arena *arena;
    uint32_t *counts;                              /* by group, like the next two */
    int64_t *nets;                                 /* of one member; else 0 */
    uint32_t (*samples)[REPORT_ANONYMOUS_MEMBERS]; /* ordinals + 1 */
    uint32_t n_groups;
    uint32_t first_small;          /* all groups before it have enough people */
    uint64_t *marks;               /* a bitmap for each group from 1 */
    uint32_t n_marked, marked_max; /* groups, in this chunk */
    uint32_t *entries;             /* a group and a count each */
    uint32_t room;
    uint32_t next_low;          /* where the next batch begins */
    uint32_t sizes[CHUNK_SIZE]; /* the most entries that a member needs */
    uint32_t ends[CHUNK_SIZE];  /* of a member's entries so far */
};

/* For the groups 1 to `groups_max`. NULL: no memory. */
struct event_people *event_people_new(size_t groups_max, struct arena *arena);
void event_people_add_group(struct event_people *p);

void event_people_begin_chunk(struct event_people *p, const struct selection *rows, uint32_t chunk);

/* False: sort all members instead. */
bool event_people_begin_marking(struct event_people *p, const uint64_t *members);
void event_people_mark(struct event_people *p, const struct scan *s, const uint32_t *groups);
/* If too many groups have appeared, all members are unsure. */
void event_people_end_marking(struct event_people *p, const uint64_t *members);

void event_people_sample(struct event_people *p, const struct scan *s, const uint32_t *groups);
/* Has a group fewer than REPORT_ANONYMOUS_MEMBERS so far? */
bool event_people_has_small_group(struct event_people *p);

/* False: no memory. */
bool event_people_begin_sorting(struct event_people *p, const struct selection *rows,
                                uint32_t chunk);
/* Sets `batch`. False: no members are left. */
bool event_people_next_batch(struct event_people *p, const uint64_t *members);
/* Takes rows of the batch's members. */
void event_people_sort(struct event_people *p, struct scan *s, const uint32_t *groups);
void event_people_end_batch(struct event_people *p);

#endif
