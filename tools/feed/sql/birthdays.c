#include "birthdays.h"

#include <base/hash.h>

enum { MEMBERS_MIN = 10, SHARE = 20, EPOCH_SHARE = 1000 };

bool birthdays_are_in(const struct schema_trait *t)
{
    return t && t->type == TRAIT_DATE && (t->is_birthday || strstr(t->name, "birth"));
}

uint64_t birthdays_hash(const void *text)
{
    return hash64(bytes_of(text, strcspn(text, " ")));
}

bool birthdays_is_unknown(const struct birthdays *b, uint64_t day)
{
    size_t i = 0;
    while (i < b->n && b->unknown[i] != day)
        i++;
    return i < b->n;
}

bool birthdays_add_unknown(struct birthdays *b, uint64_t day)
{
    if (b->n == BIRTHDAYS_MAX || birthdays_is_unknown(b, day))
        return false;
    b->unknown[b->n++] = day;
    return true;
}

/* A full disk also stops a full pass, which reports it. */
void birthdays_count(struct birthdays *b, uint64_t day)
{
    b->all += !tally_add(&b->counts, day, &(uint64_t){0}, &(struct error){0});
}

/* Chance puts no ten members of a small table on one day. Day 0 needs less proof, as in a file. */
bool birthdays_judge(struct birthdays *b, uint64_t day)
{
    const uint64_t n = tally_count(&b->counts, day);
    const bool is_frequent =
        day == birthdays_hash("1970-01-01") || day == birthdays_hash("1969-12-31")
            ? n > 1 && n * EPOCH_SHARE >= b->all
            : n >= MEMBERS_MIN && n * SHARE >= b->all;
    return is_frequent && birthdays_add_unknown(b, day);
}
