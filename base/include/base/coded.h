/* Gives the text of a refusal or finding a stable code (docs/internals/codes.md).
 *
 *     error_set(err, ERR_INVALID, CODED(too_many_tags, "more than %d tags"), TAGS_MAX);
 *
 * Each mark expands to its format. The build collects the marks into one table, as xgettext does.
 */
#ifndef BASE_CODED_H
#define BASE_CODED_H

/* `format` is made of string literals and PRI macros. Its arguments are never translated. */
#define CODED(code, format) format
/* The arguments at `positions`, such as (1, 3), are coded texts themselves. */
#define CODED_AROUND(code, positions, format) format

#endif
