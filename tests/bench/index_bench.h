/* The state and the helpers that the files of index_bench share. */
#ifndef BENCH_INDEX_BENCH_H
#define BENCH_INDEX_BENCH_H

#include <base/rng.h>
#include <cluster/config.h>
#include <segment_index/index.h>

enum {
    TODAY = 20000,
    TAGS = 1000,
    CITIES = 300,
    HISTORY_DAYS = 120,
    REPEATS = 7,
    SEGMENTS = 100,
    PAGE = 1000,
    ROWS_MAX = 64,
    NAME_ROOM = 64,
};

enum change_kind { CHANGE_TAG, CHANGE_POINTS, CHANGE_ORDER, CHANGE_KINDS };
enum { HINT_FAR = 8, HINT_NEAR = 4 };

struct row {
    char name[NAME_ROOM];
    const char *unit;
    double value;
};

struct bench {
    struct cluster_config *config;
    struct index *ix;
    struct arena arena;
    struct rng rng;
    uint64_t n, orders, days, ordered, changes;
    char (*cities)[16];
    char (*tags)[16];
    name_id order, city, points, birth;
    const char *only;
    struct row rows[ROWS_MAX];
    size_t n_rows;
};

/* index_bench.c */
void stop(const char *what, const struct error *err);
double cpu_s(void);
double wall_s(void);
void put(struct bench *b, const char *name, const char *unit, double value);
void put_order_at(struct bench *b, one_id m, uint64_t age);
one_id random_member(struct bench *b);
void change(struct bench *b, one_id m, enum change_kind kind);
double count_ms(struct bench *b, const char *text, uint64_t *members);
void register_windows(struct bench *b);

/* index_bench_files.c */
void save_and_load(struct bench *b);
void history(struct bench *b);

#endif
