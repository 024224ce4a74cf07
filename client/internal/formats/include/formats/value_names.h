/* How the values of an answer are shown: by their label, else by the name of their row in a look-up
 * table, else as they are. It has no I/O:
 *
 *     while ((q = value_names_next(v)) != NULL)
 *         value_names_take(v, the result of tables_ask(client, NULL, q, 0)); */
#ifndef FORMATS_VALUE_NAMES_H
#define FORMATS_VALUE_NAMES_H

#include <base/emit.h>
#include <client/tables.h>
#include <oneid/report.h>

struct value_names;

/* Collects the texts in a report, a top list or a breakdown. `by` is only for a
 * breakdown: its keys, of which the second may be NULL. `labels` is the directory's entry, or
 * empty. The names live in `arena`, and borrow `r`. */
struct value_names *value_names_open(const struct oneid_result *r, const char *const by[2],
                                     struct bytes labels, struct arena *arena);
/* The next keys to look up. NULL: all are done. */
const Oneid__V1__TableQuery *value_names_next(struct value_names *v);
/* False: the call has failed, and the names cannot be completed. */
bool value_names_take(struct value_names *v, const struct oneid_result *r);

/* These accept a NULL `v`, which has no names. */
struct oneid_str value_names_show(const struct value_names *v, size_t column, struct oneid_str key);
/* Replaces the values in a table that begins with the columns of the result. */
void value_names_apply(const struct value_names *v, struct oneid_table *t);
/* For CSV, where two values may have one name: keeps the values of such a table, and adds a column
 * such as store.name after each that has names. */
void value_names_add_columns(const struct value_names *v, struct oneid_table *t);
/* Writes "names":{column:{key:name}} into an object that is open. */
void value_names_emit(struct emit *e, const struct value_names *v);

#endif
