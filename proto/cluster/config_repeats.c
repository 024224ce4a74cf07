#include "config_repeats.h"

#include <stdlib.h>

static int compare_keys(const void *a, const void *b)
{
    const struct config_key_place *x = a, *y = b;
    int order = bytes_compare(x->text, y->text);
    return order ? order : (x->place > y->place) - (x->place < y->place);
}

size_t config_repeats_find(struct config_key_place *keys, size_t n)
{
    size_t first = SIZE_MAX;
    if (n > 1)
        qsort(keys, n, sizeof *keys, compare_keys);
    for (size_t i = 1; i < n; i++) {
        if (keys[i].place < first && bytes_equal(keys[i - 1].text, keys[i].text))
            first = keys[i].place;
    }
    return first;
}
