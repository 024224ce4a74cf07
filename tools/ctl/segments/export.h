/* export: pages of members to a file. */
#ifndef CTL_EXPORT_H
#define CTL_EXPORT_H

#include "namespaces.h"
#include "session.h"

#include <formats/export.h>

/* The identities of the members of one page: by row and namespace. */
struct export_ids {
    struct arena arena;
    struct export_id_list *lists;   /* n_rows * n_namespaces */
    const struct oneid_row **found; /* for export_keep_consenting */
    size_t open;                    /* requests in flight */
    enum oneid_code code;           /* the first error */
    char text[240];
};

/* Fetches the identities of all members of the page concurrently. They live until the next page. */
bool export_ids_load(struct export_ids *ids, struct oneid_client *client,
                     const struct export_plan *plan, const struct oneid_rows *page);
void export_ids_close(struct export_ids *ids);

#endif
