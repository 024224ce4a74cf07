/* The state of a query, and its moves (docs/internals/sql-feed.md#states). A core.
 *
 * Invariants:
 * - A query whose file the brake has not let pass never settles a pass, because it sends nothing.
 * - Only a query that follows lets the brake judge while a full pass reads.
 * - A wish is taken only while a full pass runs. */
#ifndef FEED_SQL_STATE_H
#define FEED_SQL_STATE_H

#include <progress.pb-c.h>

#include <stdbool.h>
#include <stdint.h>

enum query_stage {
    STAGE_NONE,     /* the query has no number yet, or this copy lacks the lease */
    STAGE_LOADS,    /* no full pass has ended, and no other file has sent rows */
    STAGE_EDITED,   /* another file has, so a dry pass must mark the rows that this one loses */
    STAGE_SURVEYED, /* it has, and the brake judges their number */
    STAGE_CORRECTS, /* the brake has let the file pass, and no full pass has ended since */
    STAGE_FOLLOWS,
    STAGES
};

/* Of the full pass. The brake judges nothing in the three phases from PASS_BROKEN. */
enum query_pass {
    PASS_IDLE = 1,
    PASS_READS,
    PASS_BROKEN,  /* the last one has failed after it may have marked rows; the next is due */
    PASS_MARKS,   /* it reads, and some rows may be marked */
    PASS_MERGES,  /* it sends and marks the rows that differ */
    PASS_SETTLES, /* it waits for a removal pass */
    PASSES
};

/* A full pass may be wished for, whatever the schedule says. */
enum query_wish {
    WISH_NONE = 1,
    WISH_OPEN,
    WISH_TAKEN, /* by the pass under way */
    WISHES
};

enum query_move {
    MOVE_WISH,
    MOVE_BEGIN, /* of a full pass */
    MOVE_READ,  /* it has read all rows */
    MOVE_MERGE, /* it has sent or marked all that differ; a dry pass ends with that */
    MOVE_END,
    MOVE_FAIL,    /* its temporary files are lost */
    MOVE_APPROVE, /* the brake lets an edited file pass */
    MOVES
};

/* Only these functions change it. */
struct query_state {
    enum query_stage stage;
    enum query_pass pass;
    enum query_wish wish;
};

/* The state in which a copy takes a query over. `file` is the hash of the query's file. It begins
 * the progress anew if that is of another file. `has_rows`: oneid has rows of the query. */
struct query_state state_resume(Oneid__Feed__QueryProgress *p, uint64_t file, bool has_rows);
/* Wishes for a full pass of a query that is not resumed yet. */
void state_wish_stored(Oneid__Feed__QueryProgress *p);
/* Is the move in the table? */
bool state_allows(struct query_state s, enum query_move move);
/* Asserts that it is, makes it, and writes the outcome into the progress. */
void state_move(struct query_state *s, enum query_move move, Oneid__Feed__QueryProgress *p,
                uint64_t file);

/* May the query send? Else its passes are dry. */
static inline bool state_sends(struct query_state s)
{
    return s.stage == STAGE_LOADS || s.stage == STAGE_CORRECTS || s.stage == STAGE_FOLLOWS;
}

static inline bool state_is_passing(struct query_state s)
{
    return s.pass != PASS_IDLE && s.pass != PASS_BROKEN;
}

/* Are all rows marked that the brake must count? */
static inline bool state_has_all_marks(struct query_state s)
{
    return s.stage != STAGE_EDITED && (s.pass < PASS_BROKEN || s.pass > PASS_MERGES);
}

/* Is a full pass due, whatever the schedule says? */
static inline bool state_needs_pass(struct query_state s)
{
    return s.wish == WISH_OPEN || s.pass == PASS_BROKEN ||
           (s.stage != STAGE_FOLLOWS && s.stage != STAGE_SURVEYED);
}

#endif
