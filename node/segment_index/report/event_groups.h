/* Gives each row of a scan the number of its group in a report over events, from 1.
 *
 * A part is a largest term of a key that has one input. A table gives each value of that input a
 * class, and inputs of one class give the part the same value. The classes of a row are then
 * paired, part after part, and the last pair gives the group. Keys are evaluated only for a row
 * that finds a table's entry empty. Two classes or pairs may mean the same; two groups never do. */
#ifndef SEGMENT_INDEX_EVENT_GROUPS_H
#define SEGMENT_INDEX_EVENT_GROUPS_H

#include "event_keys.h"
#include "memo.h"
#include "rowless.h"
#include "scan.h"

struct event_part {
    const struct event_term *term;
    const struct report_key *ranges; /* the key, if the part is all of it and it has ranges */
    struct memo classes;             /* by the part's value */
    uint32_t n_classes;
    uint32_t *by_input;      /* the class of each value of the input; 0: not known yet */
    uint32_t *by_member;     /* that of each member of the chunk */
    struct memo_pairs pairs; /* of the pair so far and the class */
    uint32_t n_pairs;
    uint64_t n_joined;   /* rows whose value in an enum column was looked up */
    uint32_t *of_combos; /* that value for each combination, once there were many; or NULL */
};

/* Set `keys` as it says, and zero the rest. */
struct event_groups {
    struct event_keys keys;
    struct event_part parts[EVENT_PARTS_MAX]; /* those of the day come first */
    size_t n_parts, n_day_parts;
    struct report_label *labels; /* n_keys for each group; texts borrow from the index */
    uint32_t n;
    uint32_t *slots;            /* a hash table of the groups by their labels */
    uint32_t of_day;            /* the pair of the piece's day parts */
    struct memo_pairs by_combo; /* of that and a combination */
    unsigned sides;             /* a bit for each side of which a key reads a field */
    uint32_t n_evaluated;       /* in this piece */
    uint32_t last;              /* the group that was last evaluated in this piece, or 0 */
    bool has_too_many, is_out_of_memory;
    uint32_t of_rows[SCAN_PIECE]; /* of the last piece */
};

/* The errors of event_keys_compile. */
enum error_code event_groups_init(struct event_groups *g, const struct core *c,
                                  const struct index_query *q, struct error *err);
/* Evaluates the measures of these members; only their rows may follow. The errors of run_check. */
enum error_code event_groups_begin_chunk(struct event_groups *g, struct run *run, uint32_t chunk,
                                         const uint64_t *members, struct error *err);
/* The same for a chunk's walk-ins. */
void event_groups_begin_walk_ins(struct event_groups *g, const uint64_t *walk_ins);
void event_groups_begin_piece(struct event_groups *g, const struct scan *s);
/* A table with an entry for each combination, at first 0, which the caller may set to its group.
 * It serves all days that are like the piece's. NULL: a key reads the member, none reads a field,
 * keys read both of a row's combinations, or the tables would be too large. */
uint32_t *event_groups_by_combo(struct event_groups *g);
/* Fills `of_rows`. ERR_TOO_LARGE, and the errors of run_check. */
enum error_code event_groups_find(struct event_groups *g, struct scan *s, struct error *err);

/* After event_groups_find: notes the keys of the piece that have no row in their table. */
void event_groups_note_rowless(const struct event_groups *g, struct scan *s, struct rowless *out);
/* Has a key that is a table's column no value in this group? */
bool event_groups_lacks_join(const struct event_groups *g, uint32_t group);

/* Whose combinations that table has. */
static inline enum metric_side event_groups_side(const struct event_groups *g)
{
    return g->sides == 1U << METRIC_CARRIED ? METRIC_CARRIED : METRIC_OWN;
}
/* Are all rows of a piece in one group? */
static inline bool event_groups_are_by_day(const struct event_groups *g)
{
    return g->n_parts == g->n_day_parts;
}
static inline struct report_label *event_groups_labels(const struct event_groups *g, uint32_t group)
{
    return &g->labels[group * g->keys.report->n_keys];
}

#endif
