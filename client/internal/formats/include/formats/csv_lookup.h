/* The rows of look-up tables that the rows of a file give: by `into`, or by `name_of`. */
#ifndef FORMATS_CSV_LOOKUP_H
#define FORMATS_CSV_LOOKUP_H

#include <cluster/tables.h>
#include <formats/csv_event.h>
#include <oneid/v1/tables.pb-c.h>

struct csv_lookup {
    const struct schema_table *table;
    Oneid__V1__TableRow row; /* as a client writes it */
};

uint64_t csv_key_hash(struct bytes key);
/* For qsort and bsearch. */
int csv_compare_key_hashes(const void *a, const void *b);

/* A csv_name_cb: does the guess know this name, given the struct schema_table? */
bool csv_lookup_is_familiar(const void *table, struct bytes name);
/* Is each name of the head `key`, or that of a column of the table? */
bool csv_lookup_has_own_names(const struct schema_table *t, const struct csv_row *head);
/* As csv_guess, for a mapping with `into`. */
bool csv_lookup_guess(const struct csv_sample *sample, const struct schema *schema,
                      const struct schema_table *t, struct buf *out, const char **notes,
                      char problem[CSV_PROBLEM_MAX]);

#endif
