/* Finds the dates that stand for an unknown birthday, by their frequency. */
#include "query.h"

#include <base/hash.h>

enum { MEMBERS_MIN = 10, SHARE = 20, EPOCH_SHARE = 1000 };

static uint64_t hash_day(const void *cell)
{
    return hash64(bytes_of(cell, strcspn(cell, " ")));
}

bool birthdays_is_unknown(const struct birthdays *b, struct bytes cell)
{
    size_t i = 0;
    while (i < b->n && b->unknown[i] != hash_day(cell.data))
        i++;
    return i < b->n;
}

/* Chance puts no ten members of a small table on one day. Day 0 needs less proof, as in a file. A
 * full disk also stops the full pass, which reports it. */
void birthdays_count(struct birthdays *b, const struct sql_answer *a, size_t column)
{
    const uint64_t epoch = hash_day("1970-01-01"), eve = hash_day("1969-12-31");
    for (uint64_t r = 0, n; r < a->n_rows; r++) {
        const struct bytes cell = sql_cell(a, r, column);
        b->all += cell.len && !tally_add(&b->counts, hash_day(cell.data), &n, &(struct error){0});
    }
    for (size_t r = 0; r < a->n_rows && b->n < BIRTHDAYS_MAX; r++) {
        const struct bytes cell = sql_cell(a, r, column);
        const uint64_t day = hash_day(cell.len ? cell.data : (const void *)"");
        const uint64_t n = tally_count(&b->counts, day);
        if ((day == epoch || day == eve ? n > 1 && n * EPOCH_SHARE >= b->all
                                        : n >= MEMBERS_MIN && n * SHARE >= b->all) &&
            !birthdays_is_unknown(b, cell))
            b->unknown[b->n++] = day;
    }
}
