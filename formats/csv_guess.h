/* The state of a guess, for its two parts: csv_guess.c, and csv_guess_order.c. */
#ifndef FORMATS_CSV_GUESS_H
#define FORMATS_CSV_GUESS_H

#include <formats/csv_event.h>

enum {
    SAMPLE_ROWS = 5000,
    SAMPLE_CELLS = 500000,
    CROWD = 5,        /* a value that this many people have is shared */
    PERSON_LIMIT = 20 /* a namespace with a higher limit names things, such as orders */
};

struct proposal {
    struct column column;
    const char *note; /* may be NULL */
    bool is_repeat;   /* its name cannot be a key of the mapping */
};

struct pair {
    uint64_t value, owner;
};

struct guess {
    const struct schema *schema;
    const struct csv_row *head;
    struct arena arena, scratch;
    struct bytes *rows[SAMPLE_ROWS]; /* missing cells are empty */
    size_t n_rows;
    struct pair pairs[SAMPLE_ROWS];
    struct proposal columns[COLUMNS_MAX];
    size_t n_columns;
    const struct schema_event *event;
    const struct proposal *key; /* of the event; may be NULL */
    bool has_events, is_export;
};

/* No role is proposed for the column yet. */
static inline bool proposal_is_free(const struct proposal *p)
{
    return p->column.role == COLUMN_SKIP && !p->note;
}
/* `target` NULL: any. */
const struct column *guess_find_role(const struct guess *g, enum column_role role,
                                     const char *target);

/* Proposes the key of g->event, its lines, and the columns that make versions. */
void guess_order(struct guess *g);

#endif
