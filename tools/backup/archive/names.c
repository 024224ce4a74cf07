#include "names.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

__attribute__((format(printf, 1, 2))) static struct name name_of(const char *fmt, ...)
{
    struct name name;
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(name.text, sizeof name.text, fmt, args);
    va_end(args);
    return name;
}

struct name name_of_stem(struct stem s)
{
    return name_of("%010" PRIu32 "-%015" PRId64, s.generation, s.id);
}

struct name name_of_key(uint64_t archive, uint64_t key)
{
    return name_of("keys/%016" PRIx64 "-%016" PRIx64, archive, key);
}

struct name name_of_base(struct stem base)
{
    return name_of(NAME_BASES "%s", name_of_stem(base).text);
}

struct name name_of_copies(struct stem base)
{
    return name_of(NAME_COPIES "%s/", name_of_stem(base).text);
}

struct name name_of_piece(struct stem base, size_t shard, uint64_t token, uint64_t piece)
{
    return name_of("%s%05zu-%016" PRIx64 "-%07" PRIu64, name_of_copies(base).text, shard, token,
                   piece);
}

struct name name_of_series(struct stem series)
{
    return name_of(NAME_ROUNDS "%s/", name_of_stem(series).text);
}

struct name name_of_rounds(struct stem series, uint64_t round)
{
    return name_of("%s%07" PRIu64 "/", name_of_series(series).text, round / ROUNDS_IN_FOLDER);
}

struct name name_of_round(struct stem series, uint64_t round)
{
    return name_of("%s%03" PRIu64, name_of_rounds(series, round).text, round % ROUNDS_IN_FOLDER);
}

/* In `shape`, 9 is a decimal digit and f a hex digit. */
static bool has_shape(const char *text, const char *shape)
{
    for (; *shape; text++, shape++) {
        bool is_digit = *text >= '0' && *text <= '9', is_letter = *text >= 'a' && *text <= 'f';
        if (*shape == '9' ? !is_digit : *shape == 'f' ? !is_digit && !is_letter : *text != *shape)
            return false;
    }
    return *text == 0;
}

bool name_is_stem(const char *text, struct stem *out)
{
    if (!has_shape(text, "9999999999-999999999999999"))
        return false;
    char *dash;
    uint64_t generation = strtoull(text, &dash, 10);
    *out = (struct stem){(uint32_t)generation, strtoll(dash + 1, NULL, 10)};
    return generation <= UINT32_MAX;
}

bool name_is_piece(const char *text)
{
    return has_shape(text, "99999-ffffffffffffffff-9999999");
}

bool name_is_rounds(const char *text, uint64_t *first_round)
{
    *first_round = strtoull(text, NULL, 10) * ROUNDS_IN_FOLDER;
    return has_shape(text, "9999999");
}

bool name_is_round(const char *text, uint64_t *offset)
{
    *offset = strtoull(text, NULL, 10);
    return has_shape(text, "999");
}
