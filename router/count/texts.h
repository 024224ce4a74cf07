/* Reads the expressions and measures of one query as its key may: checks them against the
 * catalogue and the key's permissions. Sets `names_segments`, `digest` and the notes of
 * the gather, and leaves errors in its `err`. */
#ifndef COUNT_TEXTS_H
#define COUNT_TEXTS_H

#include "gather_internal.h"

/* It points to itself, so it must not move. */
struct texts {
    struct gather *g;
    struct permit_view view;
    struct expr_scope permitted;
    struct expr_scope scope; /* for parsing; a look-up in it makes the catalogue matter */
    struct arena scratch;
};

void texts_open(struct texts *t, struct gather *g);
void texts_close(struct texts *t);

/* Notes whether the query reads look-up tables outside its texts: in the key's scope, or in the
 * saved segments of a REFRESH. */
void texts_take_unnamed(struct texts *t);
enum error_code texts_take_expr(struct texts *t, struct bytes text);
/* Passes on the code of a parse in `scope`, unless that has met a hidden computed trait. */
enum error_code texts_parsed(struct texts *t, enum error_code code);
/* `*out` lives until the next text is parsed. */
enum error_code texts_parse_measure(struct texts *t, struct bytes text, struct measure **out);
/* Of a measure that was parsed in `scope`. */
enum error_code texts_take_measure(struct texts *t, const struct measure *m);

#endif
