#include <segment/suggestion.h>

#include <cluster/schema.h>

enum { EDIT_DISTANCE_MAX = 2 };

static uint8_t lower(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c - 'A' + 'a') : c;
}

/* Levenshtein distance, ignoring ASCII case; capped at EDIT_DISTANCE_MAX + 1. */
static size_t edit_distance(struct bytes a, struct bytes b)
{
    size_t row[NAME_MAX_LEN + 1];
    if (a.len > NAME_MAX_LEN || b.len > NAME_MAX_LEN || a.len > b.len + EDIT_DISTANCE_MAX ||
        b.len > a.len + EDIT_DISTANCE_MAX)
        return EDIT_DISTANCE_MAX + 1;
    for (size_t j = 0; j <= b.len; j++)
        row[j] = j;
    for (size_t i = 0; i < a.len; i++) {
        size_t diagonal = row[0];
        row[0] = i + 1;
        for (size_t j = 0; j < b.len; j++) {
            size_t best = diagonal + (lower(a.data[i]) != lower(b.data[j]));
            diagonal = row[j + 1];
            if (row[j] + 1 < best)
                best = row[j] + 1;
            if (diagonal + 1 < best)
                best = diagonal + 1;
            row[j + 1] = best;
        }
    }
    return row[b.len] <= EDIT_DISTANCE_MAX ? row[b.len] : EDIT_DISTANCE_MAX + 1;
}

void suggestion_add(struct suggestion *s, struct bytes name)
{
    size_t d = edit_distance(s->wanted, name);
    if (d <= EDIT_DISTANCE_MAX && d < s->wanted.len && (!s->best.len || d < s->distance)) {
        s->best = name;
        s->distance = d;
    }
}
