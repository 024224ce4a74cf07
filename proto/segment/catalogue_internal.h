/* Shared by the files of the catalogue: catalogue.c looks up and checks, catalogue_build.c makes
 * one of rows, and catalogue_change.c derives one from another. */
#ifndef SEGMENT_CATALOGUE_INTERNAL_H
#define SEGMENT_CATALOGUE_INTERNAL_H

#include "saved.h"

/* `traits` follows `entries` in one array, which has this many. */
static inline size_t catalogue_size(const struct catalogue *c)
{
    return c->n + c->n_traits;
}

static inline const struct catalogue_entry *catalogue_entry(const struct catalogue *c,
                                                            bool is_trait, struct bytes name)
{
    return is_trait ? catalogue_find_trait(c, name) : catalogue_find(c, name);
}

static inline enum error_code catalogue_nomem(struct error *err)
{
    return error_set(err, ERR_NOMEM, "no memory for the saved segments");
}

#endif
