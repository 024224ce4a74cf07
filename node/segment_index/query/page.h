/* One page of the members that satisfy a query, in ascending One-ID order. */
#ifndef SEGMENT_INDEX_PAGE_H
#define SEGMENT_INDEX_PAGE_H

#include "session.h"

struct page_row {
    one_id member;
    uint32_t ordinal;
};

struct page {
    struct page_row *rows; /* sorted by One-ID */
    size_t n;
    uint64_t next; /* the next cursor; 0: last page */
};

/* At most `limit` members after `cursor`. The rows live in the session's arena. */
enum error_code page_collect(struct session *s, const struct node *root, one_id cursor,
                             size_t limit, struct page *out, struct error *err);

/* --- rows.c --- */
/* Chooses the members of a page, in any order. */
typedef enum error_code (*rows_page_cb)(void *ctx, struct session *s, const struct node *root,
                                        struct page *out, struct error *err);
/* As index_list_rows, for those members. */
enum error_code rows_of_page(struct index *ix, const struct index_query *q, rows_page_cb choose,
                             void *ctx, const struct index_field *fields, size_t n_fields,
                             struct arena *arena, struct index_rows *out, struct error *err);

#endif
