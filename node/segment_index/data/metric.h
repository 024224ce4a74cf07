/* The counts and sums of one event. Each chunk and day has one block of append-only columns. A row
 * is one addition: position, combination of enum values, count, and a sum per summed field. A
 * correction is a row with negative numbers. Rows of one member and combination are merged when a
 * block grows, and when one with corrections is saved. A day's saved rows are a further block, in a
 * mapped file (metric_saved.h).
 *
 * Lines have a second combination, of the fields that they carry from their order. With only one,
 * SKU, shop and guide would make nearly every line a new combination.
 *
 * A metric may keep single events. A row with a second then stands for |count| equal events, each
 * with the numbers sum / count, and is merged only with its equals. A row without one is bulk: a
 * sum of unknown events, which has no part in a minimum, a condition on a number or a window in
 * hours. */
#ifndef SEGMENT_INDEX_METRIC_H
#define SEGMENT_INDEX_METRIC_H

#include "combos.h"
#include "dict.h"
#include "mem.h"

#include <cluster/schema.h>

enum { METRIC_CENT = 10000 }; /* a sum column of 4 bytes counts hundredths */

/* A row's detail is 0 for bulk. Else its low bits are the event's second, counted from the UTC day
 * before the block's, and above them bit i says that the event lacks the number of sum column i.
 * The rest of its 40 bits have as much of a line's tag as fits. */
enum { METRIC_SECOND_BITS = 18, METRIC_SECOND_MASK = (1 << METRIC_SECOND_BITS) - 1 };
enum { METRIC_DAY_SECONDS = 86400 };

/* A row's two combinations. */
enum metric_side { METRIC_OWN, METRIC_CARRIED, METRIC_SIDES };

/* The columns of a mapped block are not aligned. */
typedef uint16_t loose_u16 __attribute__((aligned(1)));
typedef uint32_t loose_u32 __attribute__((aligned(1)));
typedef int32_t loose_i32 __attribute__((aligned(1)));
typedef int64_t loose_i64 __attribute__((aligned(1)));

struct metric_block {
    union {
        /* positions u16 | combinations | counts | sums | details | carried, each `cap` long */
        uint8_t *data;
        const uint8_t *mapped;
    };
    const uint64_t *gone; /* the positions whose rows do not count; NULL unless it is mapped */
    int32_t day;
    uint32_t n, cap;       /* in RAM, `cap` is a multiple of 8 */
    uint32_t merged;       /* row count after the last merge */
    uint16_t wide_sums;    /* bit i: sum column i has 8 bytes of millionths, else 4 of hundredths */
    uint8_t combo_width;   /* 0 (all are 0), 1, 2 or 4 */
    uint8_t carried_width; /* likewise */
    uint8_t count_width;   /* 1 or 4, signed */
    uint8_t n_sums;
    uint8_t detail_width; /* 0 (all are bulk, as in a total), 3, 4 or 5 */
    bool is_mapped : 1;
    bool is_sealed : 1; /* it takes no new rows */
    bool is_sorted : 1; /* by position; only a mapped block can be */
};

/* The sums of the mapped blocks of the days `rows.day` to `last_day` (metric_totals.h). */
struct metric_total {
    struct metric_block rows;
    int32_t last_day;
};

/* The days of a chunk that share a row file. They follow those of the partition before, and no
 * period of totals lies in two. */
struct metric_partition {
    int32_t last_day; /* INT32_MAX in a chunk's last one */
    bool is_sealed;   /* a save may replace its sealed blocks */
    bool is_stale;    /* a scrub waits for a file without the rows that are gone */
    /* The positions that were cleaned since the mapped rows were saved, and since the last seal.
     * NULL: none. */
    uint64_t *gone, *gone_since_seal;
    uint64_t file;       /* the number of the row file that its mapped blocks lie in */
    uint64_t file_bytes; /* of that file's blocks, expired ones included */
};

struct metric_chunk {
    struct metric_block *blocks; /* sorted by day; a day's sealed ones first */
    uint32_t n, cap;
    struct metric_total *totals;         /* sorted by day */
    struct metric_partition *partitions; /* sorted by day; one at least, if there are blocks */
    uint32_t n_totals, n_partitions;
};

/* A search for the combinations that no row uses. */
struct metric_sweep {
    enum { SWEEP_NONE, SWEEP_SCRUB, SWEEP_EXPIRY } cause;
    uint32_t chunk; /* with `day`: the next rows to read */
    int64_t day;
};

struct metric {
    const struct schema_event *event;
    uint8_t n_enums, n_sums;
    int8_t enum_of[EVENT_FIELDS_MAX];     /* per field: its place among the enums, -1 for none */
    int8_t sum_of[EVENT_FIELDS_MAX];      /* per field: its sum column, -1 for none */
    struct dict values[EVENT_FIELDS_MAX]; /* by place; packed */
    struct combos combos[METRIC_SIDES];
    struct metric_sweep sweep;
    int32_t kept_from; /* days before it were dropped and are ignored */
    /* It keeps single events. Before the event's history_days, only the rows' sums mean anything: a
     * rebuild makes them bulk. */
    bool has_singles;
    struct metric_chunk *chunks;
    uint32_t n_chunks;
};

struct metric_row {
    uint16_t low;
    int32_t count;
    uint32_t combos[METRIC_SIDES];
    uint64_t detail;
    int64_t sums[EVENT_FIELDS_MAX];
};

void metric_init(struct metric *x, const struct schema_event *event, bool has_singles);
/* Has it enum fields of its own, and carried ones? */
bool metric_may_part(const struct metric *x);
/* Gives the carried fields of an empty metric their own combinations. It needs RULES_TABLES. */
void metric_part(struct metric *x);
void metric_close(struct mem *m, struct metric *x);
/* The field's index in the metric's event, -1 if unknown. */
int metric_field_place(const struct metric *x, const struct schema_field *f);
/* `lacks` has a bit for each sum column, and then the tag. 0: the second is not of that day in any
 * time zone. */
uint64_t metric_detail_of(int32_t day, int64_t second, uint32_t lacks);
/* The ordinal gives the row its position. */
void metric_add(struct mem *m, struct metric *x, uint32_t ordinal, int32_t day,
                struct metric_row *row);
/* The same for a row that corrects no other, so that its block need not be merged for it. */
void metric_add_net(struct mem *m, struct metric *x, uint32_t ordinal, int32_t day,
                    struct metric_row *row);
/* Drops the days before `from`. */
void metric_expire(struct mem *m, struct metric *x, int32_t from);
/* Drops the rows of the positions in `gone`. */
void metric_drop_chunk(struct mem *m, struct metric *x, uint32_t chunk, const uint64_t *gone);

/* The steps of a scrub, between which rows may be added: begin, mark each chunk, and drop the
 * combinations and texts that no row uses. */
void metric_begin_marking(struct metric *x);
/* False: the chunk needs another step. */
bool metric_mark_chunk(struct metric *x, uint32_t chunk);
void metric_drop_unused(struct mem *m, struct metric *x);
/* Begins the same without a scrub, about once a month, as the days before `from` expire. */
void metric_sweep_if_due(struct metric *x, int32_t from);
/* A short step of that. False: it has ended, or there is none. */
bool metric_sweep_step(struct mem *m, struct metric *x);

struct metric_chunk *metric_ensure_chunk(struct mem *m, struct metric *x, uint32_t chunk);
/* Makes room for a block at `at`. */
struct metric_block *metric_chunk_insert(struct mem *m, struct metric_chunk *c, uint32_t at);
void metric_chunk_close(struct mem *m, struct metric_chunk *c);
/* Makes room for a zeroed partition at `at`. */
struct metric_partition *metric_partition_insert(struct mem *m, struct metric_chunk *c,
                                                 uint32_t at);
/* A chunk that borrows one partition, with its blocks and totals. */
struct metric_chunk metric_partition_view(const struct metric_chunk *c, uint32_t at);
/* Removes `n` totals from `at` on. */
void metric_chunk_drop_totals(struct mem *m, struct metric_chunk *c, uint32_t at, uint32_t n);
/* May it have mapped rows that do not count? */
bool metric_chunk_has_gone(const struct metric_chunk *c);
/* The bytes of its mapped rows, or of those in RAM. */
uint64_t metric_chunk_bytes(const struct metric_chunk *c, bool is_mapped);
/* One block in RAM with the rows that count; `n` > 0 blocks of one day. */
struct metric_block metric_blocks_join(struct mem *m, const struct metric_block *blocks,
                                       uint32_t n);
void metric_block_close(struct mem *m, struct metric_block *b);
/* Sorts the rows by position, joins the bulk and the equal events of one member and combination,
 * and drops the rows that cancel out. The block is in RAM and not empty. */
void metric_block_merge(struct mem *m, struct metric_block *b);
/* Appends a row to a block in RAM. */
void metric_block_push(struct mem *m, struct metric_block *b, const struct metric_row *row);
/* The number of blocks before a day. */
uint32_t metric_blocks_before(const struct metric_chunk *c, int64_t day);
/* The number of totals that begin before it. */
uint32_t metric_totals_before(const struct metric_chunk *c, int64_t day);

/* A day's open block, created if new, and access to its rows. */
struct metric_block *metric_block_at(struct mem *m, struct metric *x, uint32_t chunk, int32_t day);
void metric_block_row(const struct metric_block *b, uint32_t i, struct metric_row *out);
size_t metric_block_bytes(const struct metric_block *b, uint32_t cap);

static inline enum metric_side metric_side_of(const struct metric *x, uint32_t place)
{
    return place < x->combos[METRIC_OWN].width ? METRIC_OWN : METRIC_CARRIED;
}
/* The value of the enum at `place` in a row with these combinations: its number + 1, or 0. */
static inline uint32_t metric_value_of(const struct metric *x, const uint32_t combos[METRIC_SIDES],
                                       uint32_t place)
{
    const enum metric_side side = metric_side_of(x, place);
    return combos_value(&x->combos[side], combos[side], place);
}

static inline const loose_u16 *metric_positions(const struct metric_block *b)
{
    return (const loose_u16 *)(const void *)b->data;
}
static inline bool metric_is_gone(const struct metric_block *b, uint32_t low)
{
    return b->gone && bit_get(b->gone, low);
}
static inline const uint8_t *metric_count_column(const struct metric_block *b)
{
    return b->data + (size_t)b->cap * (2u + b->combo_width);
}
static inline uint32_t metric_sum_width(const struct metric_block *b, uint32_t i)
{
    return b->wide_sums >> i & 1 ? 8 : 4;
}
const uint8_t *metric_sum_column(const struct metric_block *b, uint32_t i);
/* In millionths. */
int64_t metric_sum_at(const struct metric_block *b, uint32_t column, uint32_t i);

static inline int32_t metric_count_at(const struct metric_block *b, uint32_t i)
{
    const uint8_t *p = metric_count_column(b);
    return b->count_width == 1 ? (int8_t)p[i] : ((const loose_i32 *)(const void *)p)[i];
}

static inline const uint8_t *metric_detail_column(const struct metric_block *b)
{
    size_t before = 4 * (b->n_sums + (size_t)__builtin_popcount(b->wide_sums));
    return metric_count_column(b) + (size_t)b->cap * (b->count_width + before);
}
static inline uint64_t metric_detail_at(const struct metric_block *b, uint32_t i)
{
    if (b->detail_width == 0)
        return 0;
    const uint8_t *p = metric_detail_column(b) + (size_t)i * b->detail_width;
    uint32_t low = *(const loose_u16 *)(const void *)p | (uint32_t)p[2] << 16;
    if (b->detail_width == 3)
        return low;
    return low | (uint64_t)p[3] << 24 | (b->detail_width == 5 ? (uint64_t)p[4] << 32 : 0);
}
/* Seconds since 1970; 0: the row is bulk. */
static inline int64_t metric_second_of(int32_t day, uint64_t detail)
{
    return detail ? ((int64_t)day - 1) * METRIC_DAY_SECONDS + (int64_t)(detail & METRIC_SECOND_MASK)
                  : 0;
}
static inline int64_t metric_second_at(const struct metric_block *b, uint32_t i)
{
    return metric_second_of(b->day, metric_detail_at(b, i));
}
/* Do the row's events have the number of this sum column? False for bulk. */
static inline bool metric_has_number_at(const struct metric_block *b, uint32_t column, uint32_t i)
{
    uint64_t detail = metric_detail_at(b, i);
    return detail != 0 && !(detail >> (METRIC_SECOND_BITS + column) & 1);
}
/* The number of each of the row's events, in millionths. Not for bulk. */
static inline int64_t metric_number_at(const struct metric_block *b, uint32_t column, uint32_t i)
{
    int64_t sum = metric_sum_at(b, column, i);
    int32_t count = metric_count_at(b, i);
    if (count == -1)
        return (int64_t)(0 - (uint64_t)sum);
    return count == 0 || count == 1 ? sum : sum / count;
}

static inline uint8_t metric_combo_width(const struct metric_block *b, enum metric_side side)
{
    return side == METRIC_OWN ? b->combo_width : b->carried_width;
}
static inline const uint8_t *metric_combo_column(const struct metric_block *b,
                                                 enum metric_side side)
{
    return side == METRIC_OWN ? b->data + (size_t)b->cap * 2
                              : metric_detail_column(b) + (size_t)b->cap * b->detail_width;
}
static inline uint32_t metric_combo_in(const uint8_t *column, uint8_t width, uint32_t i)
{
    switch (width) {
    case 0:
        return 0;
    case 1:
        return column[i];
    case 2:
        return ((const loose_u16 *)(const void *)column)[i];
    default:
        return ((const loose_u32 *)(const void *)column)[i];
    }
}
/* It may be any number if the file was damaged after it was verified. */
static inline uint32_t metric_combo_at(const struct metric_block *b, enum metric_side side,
                                       uint32_t i)
{
    const uint8_t width = metric_combo_width(b, side);
    return width ? metric_combo_in(metric_combo_column(b, side), width, i) : 0;
}

#endif
