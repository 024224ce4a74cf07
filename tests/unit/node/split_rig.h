/* Splits on the world of records_rig.h, founded with one shard. Every command is a log entry, and
 * one segment is watched. */
#ifndef TESTS_SPLIT_RIG_H
#define TESTS_SPLIT_RIG_H

#include "records_rig.h"

#include <profiles/split.h>

#define STEP(name) ONEID__V1__SPLIT_STEP_KIND__SPLIT_##name
#define WATCHED "growth >= 100"

/* A copy of a parent that follows its log. It will be the world's next shard. */
struct mirror {
    uint64_t split;
    unsigned parent;
    struct store *store;
    struct machine *machine; /* NULL: there is none */
    struct index *index;
    struct logged **next;
    uint64_t applied;
};

int split_setup(void **state);
int split_setup_with(void **state, uint32_t rules);
/* Lets the indexes and watches see all commands so far. Fails unless each member's enters and exits
 * alternate. */
void split_end_entries(struct world *w);
/* By the transitions of all shards. */
size_t split_watched_members(void);

struct reply split_log_step(struct world *w, unsigned shard, uint64_t split,
                            Oneid__V1__SplitStepKind kind, unsigned border);
/* The middle of the shard's range. */
slot_id split_border(const struct world *w, unsigned shard);

void mirror_open(struct world *w, struct mirror *out, unsigned parent, uint64_t split);
void mirror_reopen(struct world *w, struct mirror *x);
void mirror_close(struct mirror *x);
/* Applies the parent's new entries. Until its fork it must then have the parent's digest. */
void mirror_follow(struct world *w, struct mirror *x);
/* After FORK: the mirror becomes a shard of the world and its map. */
void mirror_settle(struct world *w, struct mirror *x);
/* All steps up to the fork. */
void split_now(struct world *w, unsigned parent, uint64_t split);

/* The shard's next PRUNE, which lives as long as the world. */
struct command split_next_prune(struct world *w, unsigned shard, struct buf *place);
void split_prune(struct world *w, unsigned shard);
/* Has a key or value of the store this text? Rows of the kinds in `except` are left out. */
bool store_has_text(struct store *s, const char *text, const char *except);

#endif
