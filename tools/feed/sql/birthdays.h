/* Finds the dates that stand for an unknown birthday, by their frequency. One thread. */
#ifndef FEED_SQL_BIRTHDAYS_H
#define FEED_SQL_BIRTHDAYS_H

#include <cluster/schema.h>
#include <importer/tally.h>

enum { BIRTHDAYS_MAX = 32 };

/* docs/internals/sql-rows.md#unknown-birthdays. Zero it to start. */
struct birthdays {
    uint64_t unknown[BIRTHDAYS_MAX]; /* hashes of dates; the owner stores them */
    size_t n;
    struct tally counts; /* the owner may clear these two, to count anew */
    uint64_t all;
};

/* `t` may be NULL. */
bool birthdays_are_in(const struct schema_trait *t);
/* A time after the date is ignored. */
uint64_t birthdays_hash(const void *text);
/* Counts one member's date. */
void birthdays_count(struct birthdays *b, uint64_t day);
/* These two return whether the date has just become unknown. */
bool birthdays_add_unknown(struct birthdays *b, uint64_t day);
bool birthdays_judge(struct birthdays *b, uint64_t day);
bool birthdays_is_unknown(const struct birthdays *b, uint64_t day);

#endif
