/* The value of a measure for one person, and the operators and functions on it. Every evaluator
 * gives the results of this file. */
#ifndef SEGMENT_VALUE_H
#define SEGMENT_VALUE_H

#include <base/birthday.h>
#include <base/hash.h>
#include <base/wide.h>
#include <segment/measure.h>

/* A text, or the fraction `above` / `below`, where `below` is positive. Zeroed: no value. */
struct measure_value {
    bool is_present;
    wide_t above, below;
    struct bytes text;
};

static inline struct measure_value value_of_whole(int64_t n)
{
    return (struct measure_value){.is_present = true, .above = n, .below = 1};
}
static inline struct measure_value value_of_millionths(int64_t n)
{
    return (struct measure_value){.is_present = true, .above = n, .below = DECIMAL_ONE};
}
static inline struct measure_value value_of_text(struct bytes text)
{
    return (struct measure_value){.is_present = true, .below = 1, .text = text};
}

/* A row of FUNCTION_LIST. */
struct value_function {
    enum measure_kind kind;
    const char *name;
    size_t least, most; /* arguments */
    enum function_takes takes;
    enum function_gives gives;
    bool reads_today;
};

/* NULL: the kind is no function. */
const struct value_function *value_function_of(enum measure_kind kind);
static inline bool value_function_chooses(const struct value_function *f)
{
    return f->takes == FUNCTION_TAKES_CHOICES || f->takes == FUNCTION_TAKES_ORDERED;
}

static inline bool value_is_first_day(enum measure_kind kind)
{
    return kind >= MEASURE_WEEK_OF && kind <= MEASURE_QUARTER_OF;
}

/* A kind from MEASURE_ADD on. A result whose fraction needs more than 38 digits has no value. */
struct measure_value value_apply(enum measure_kind kind, const struct measure_value *operands,
                                 size_t n, int32_t today);
/* Exact, for two present values of one type: negative, 0 or positive. */
int value_compare(const struct measure_value *a, const struct measure_value *b);
/* In a pattern, `*` stands for any text, also the empty one. The case of ASCII letters is ignored.
 */
bool value_is_like(struct bytes text, struct bytes pattern);
/* An EXPR_COMPARE, given the values of its measures. */
bool value_passes(const struct expr *e, const struct measure_value *subject,
                  const struct measure_value *others);
/* A present number as it is shown, grouped, sorted and added up in reports. AS_DECIMAL gives
 * millionths, rounded half away from zero. Clamped to 64 bits. */
int64_t value_shown(const struct measure_value *v, enum measure_type type);

/* In place of value_apply for a function with `is_of_birthday`. */
struct measure_value value_of_birthday(enum measure_kind kind, const struct measure_value *birthday,
                                       int32_t today);
/* A value of the date `m` as it is shown. False: it is no birthday, nor of the years 1 to 9999. */
bool value_date_text(const struct measure *m, int64_t day, struct iso_text *out);

/* 29 February falls on 1 March in other years. */
int32_t value_anniversary(int32_t date, int32_t today);

enum { VALUE_BUCKETS = 100 };
/* `salt` is the hash64 of its text. Experiments rely on the result: it must never change. */
static inline uint32_t value_bucket(uint64_t salt, uint64_t member)
{
    return (uint32_t)((hash_u64(member ^ salt) >> 32) * VALUE_BUCKETS >> 32);
}

#endif
