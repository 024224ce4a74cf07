/* Finds a clause of a sentence by its code, so that a program can decide by it
 * (docs/internals/codes.md). Keeps no state: any thread may call it. Never base a permission on it.
 *
 *     struct clause c;
 *     if (clause_begins(text, CODE(in_field), &c)) ... c.args[0] is the 3 of "field 3: ..."
 */
#ifndef FORMATS_CLAUSE_H
#define FORMATS_CLAUSE_H

#include <base/bytes.h>

/* The build fails if no mark (base/coded.h) has this code. */
#define CODE(code) #code

enum { CLAUSE_ARGS_MAX = 12 };

struct clause {
    size_t from, to;                    /* offsets into the text; `to` is exclusive */
    struct bytes args[CLAUSE_ARGS_MAX]; /* borrow the text; a last %s ends with its first clause */
};

/* Does the text begin with that clause? `out` may be NULL, in all three. */
bool clause_begins(struct bytes text, const char *code, struct clause *out);
/* Finds the first such clause outside quotes. */
bool clause_find(struct bytes text, const char *code, struct clause *out);
/* The same for the first of these codes that the text has. NULL ends the list. */
bool clause_find_any(struct bytes text, const char *const *codes, struct clause *out);

#endif
