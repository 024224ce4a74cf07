/* export: pages of members to a file. */
#ifndef CTL_EXPORT_H
#define CTL_EXPORT_H

#include "namespaces.h"
#include "session.h"

#include <base/arena.h>

#include <stdio.h>

enum { EXPORT_FIELDS_MAX = 64, EXPORT_PAGE = 10000 };

/* The exported fields. */
struct export_plan {
    const char *fields[EXPORT_FIELDS_MAX]; /* without one_id */
    size_t n_fields;
    struct namespaces ids;
    bool csv;
    bool is_raw; /* CSV: formulas are not escaped */
    struct arena names;
};

/* The identities of the members of one page: by row and namespace. */
struct export_id_list {
    struct oneid_str *values;
    size_t n;
    bool has_current; /* that is the first one */
};
struct export_ids {
    struct arena arena;
    struct export_id_list *lists; /* n_rows * n_namespaces */
    size_t open;                  /* requests in flight */
    enum oneid_code code;         /* the first error */
    char text[240];
};

/* --- export_ids.c --- */
/* Fetches the identities of all members of the page concurrently. They live until the next page. */
bool export_ids_load(struct export_ids *ids, struct oneid_client *client,
                     const struct export_plan *plan, const struct oneid_rows *page);
void export_ids_close(struct export_ids *ids);

/* --- export_write.c --- */
void export_write_head(FILE *out, const struct export_plan *plan);
/* `ids` NULL: none were asked for. */
void export_write_page(FILE *out, const struct export_plan *plan, const struct oneid_rows *page,
                       const struct export_ids *ids);

#endif
