/* Refused links, shared keys and the list of docs/reference/ignored.md as JSON, for oneidctl and
 * the gateway. Each function writes a whole answer. */
#ifndef FORMATS_REFUSED_H
#define FORMATS_REFUSED_H

#include <base/emit.h>
#include <formats/shared_keys.h>
#include <oneid/admin.h>

/* `r` gives the cursor, and tells whether the page is partial. */
void refused_emit_links(struct emit *e, const struct oneid_result *r,
                        const struct oneid_refused_links *page);
/* The first `n` of the sorted keys. */
void refused_emit_keys(struct emit *e, const struct shared_keys *keys, size_t n, bool is_partial);

struct ignored_rows {
    struct oneid_ignored *rows; /* the owner frees them; their texts are borrowed */
    size_t n;
    uint64_t others;
};

/* Aborts when out of memory. */
struct ignored_rows ignored_rows_of(const struct oneid_ignored_list *list);
/* The highest count first. */
void ignored_rows_sort(struct ignored_rows *l);
void ignored_rows_emit(struct emit *e, const struct ignored_rows *l, bool is_partial);

#endif
