/* People made by real sagas, and shards that then lose the ends of their logs. */
#ifndef TESTS_CROSS_RIG_H
#define TESTS_CROSS_RIG_H

#include "node/saga_race.h"

#include <offline/cross_check.h>

extern struct world *w;

int cross_setup(void **state);
int cross_teardown(void **state);

/* m1, a1, d1: a member, an account, a device. p1: a phone, with the hash t1. The last digit of a
 * member, account or device modulo 3 is its shard. */
struct identity id_named(const char *word);
/* Identities, points (+5), an order with this key (o7), and the message (#1). */
struct saga_start start_event(const char *text);
/* UNLINK, FREE or ERASE of the first word's person. False: nobody has it. */
bool start_change(enum request_type type, const char *text, struct saga_start *out);
struct saga_answer run(struct saga_start start);
void send(const char *text);
void change(enum request_type type, const char *text);
/* 0: nobody. */
one_id find(struct identity id);
int64_t points_of(const char *word);

/* --- logs --- */

struct cut {
    size_t at[WORLD_SHARDS]; /* the number of commands of each log */
};
/* The shard of each command since the setup, in the order in which they ran. */
extern struct buf history;
struct cut cut_at_start(void);
struct cut cut_now(void);
/* New machines replay the logs up to the cut. The logs stay as they are. */
void go_back(struct cut cut);
/* The shard's machine runs the next command of its log. */
void go_on(unsigned shard);
/* Only this shard goes back. */
void lose(unsigned shard, struct cut to);

/* --- the cross-check --- */

struct found {
    char kind[32];
    one_id profile, other;
    bool is_lost, is_mended;
    uint64_t digest; /* 0: it names no identity */
};
extern struct buf findings; /* struct found, of the last run */
/* Returns the number of findings. */
size_t cross_check(bool mend);
size_t count_found(const char *kind, bool is_lost);
/* Mends, and checks without the cross-check's help that the shards agree afterwards. */
void mend_all(void);

#endif
