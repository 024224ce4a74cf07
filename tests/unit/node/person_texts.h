/* Random conditions and measures for the schema of test_person.c. The parser refuses a few. */
#ifndef TESTS_PERSON_TEXTS_H
#define TESTS_PERSON_TEXTS_H

#include <base/bytes.h>
#include <base/rng.h>

/* Appends `pattern`, with a random choice for each of $C (a condition), $N (a number), $D (a date)
 * and $T (a text). They name the saved segments s0 to s2 and the computed traits net and stage. */
void person_text(struct rng *rng, const char *pattern, struct buf *out);

#endif
