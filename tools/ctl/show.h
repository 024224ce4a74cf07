/* Prints values as text. Control and direction characters in external data are escaped, because a
 * terminal would obey them. */
#ifndef CTL_SHOW_H
#define CTL_SHOW_H

#include <formats/value.h>

#include <stdio.h>

void show_text(FILE *out, struct oneid_str s);
/* "ns:value" */
void show_identity(FILE *out, const struct oneid_identity *id);
void show_value(FILE *out, const struct oneid_value *v);
/* "2026-01-31 12:00:00Z" */
void show_time(FILE *out, int64_t ms);

#endif
