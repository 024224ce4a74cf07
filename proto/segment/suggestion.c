#include <segment/suggestion.h>

#include <base/character.h>
#include <cluster/schema.h>

enum { EDIT_DISTANCE_MAX = 2 };

/* The characters of a name, with ASCII in lower case. */
struct letters {
    uint32_t codes[NAME_MAX_LEN];
    size_t n;
};

/* False: it has a slip of an input method, for which there is a better hint. */
static bool read_letters(struct bytes name, struct letters *out)
{
    out->n = 0;
    for (size_t at = 0; at < name.len;) {
        struct character c = character_at(name, at);
        if (c.len > 1 && character_meant(c.code))
            return false;
        out->codes[out->n++] = c.code >= 'A' && c.code <= 'Z' ? c.code - 'A' + 'a' : c.code;
        at += c.len;
    }
    return true;
}

/* Levenshtein distance; any number beyond EDIT_DISTANCE_MAX stands for all of them. */
static size_t edit_distance(const struct letters *a, const struct letters *b)
{
    size_t row[NAME_MAX_LEN + 1];
    if (a->n > b->n + EDIT_DISTANCE_MAX || b->n > a->n + EDIT_DISTANCE_MAX)
        return EDIT_DISTANCE_MAX + 1;
    for (size_t j = 0; j <= b->n; j++)
        row[j] = j;
    for (size_t i = 0; i < a->n; i++) {
        size_t diagonal = row[0];
        row[0] = i + 1;
        for (size_t j = 0; j < b->n; j++) {
            size_t best = diagonal + (a->codes[i] != b->codes[j]);
            diagonal = row[j + 1];
            if (row[j] + 1 < best)
                best = row[j] + 1;
            if (diagonal + 1 < best)
                best = diagonal + 1;
            row[j + 1] = best;
        }
    }
    return row[b->n];
}

void suggestion_add(struct suggestion *s, struct bytes name)
{
    struct letters wanted, offered;
    if (s->wanted.len > NAME_MAX_LEN || name.len > NAME_MAX_LEN ||
        !read_letters(s->wanted, &wanted) || !read_letters(name, &offered))
        return;
    size_t d = edit_distance(&wanted, &offered);
    /* A Chinese character says more than a letter, so half of such a name must be right. */
    bool is_close = wanted.n == s->wanted.len ? d < wanted.n : 2 * d <= wanted.n;
    if (d <= EDIT_DISTANCE_MAX && is_close && (!s->best.len || d < s->distance)) {
        s->best = name;
        s->distance = d;
    }
}
