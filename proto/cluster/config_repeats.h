/* Finds a repeated key by sorting, because a column's translations may have thousands of keys. */
#ifndef CLUSTER_CONFIG_REPEATS_H
#define CLUSTER_CONFIG_REPEATS_H

#include <base/bytes.h>

struct config_key_place {
    struct bytes text;
    size_t place;
};

/* The least place of a key that also has an earlier one. SIZE_MAX: none. It reorders `keys`. */
size_t config_repeats_find(struct config_key_place *keys, size_t n);

#endif
