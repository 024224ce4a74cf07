/* The names that people give to columns, in English and Chinese. */
#ifndef FORMATS_CSV_NAMES_H
#define FORMATS_CSV_NAMES_H

#include <base/bytes.h>

/* Does a column's `name` stand for `word`, a name of the schema or a role of the mapping? Ignores
 * case, punctuation and a remark in parentheses. */
bool csv_name_means(struct bytes name, const char *word);
/* Does it name a change of the counter `word`, such as "points earned"? */
bool csv_name_is_change(struct bytes name, const char *word);
/* Does it speak of a shop, a referrer or another party than the row's person? */
bool csv_name_is_third_party(struct bytes name);

#endif
