/* The values of an event's enum field that the members of one chunk have in a window: a member has
 * value v if `count(event where field = v, window) >= 1`. Scratch of one query, inside the gate. */
#ifndef SEGMENT_INDEX_FIELD_VALUES_H
#define SEGMENT_INDEX_FIELD_VALUES_H

#include "program_internal.h"

struct rowless;

struct field_values {
    struct joined values;
    struct rowless *rowless; /* the caller may set it */
    const struct metric *metric;
    uint32_t place;           /* index of the field in a combination */
    int64_t day_from, day_to; /* inclusive */
    uint32_t *heads;          /* per position: its first link; 0: none */
    struct field_link {
        uint32_t next, value; /* the member's next link; a number of `values` */
        int32_t count;
    } * links; /* one per row of the window, from 1 */
    size_t n_links, room;
    int64_t *counts; /* per value; 0 between uses */
    int64_t *found;  /* the result of field_values_of */
};

/* ERR_UNKNOWN_NAME, ERR_NOMEM. field_values_close accepts a zeroed or half-built struct. */
enum error_code field_values_init(struct field_values *v, const struct core *c,
                                  const struct expr_field *field, const struct index_query *q,
                                  struct error *err);
void field_values_close(struct field_values *v);
/* Reads the rows of the members in run->result. ERR_NOMEM, or an error of run_check. */
enum error_code field_values_load(struct field_values *v, struct run *run, uint32_t chunk,
                                  struct error *err);
/* Puts the distinct values of one of these members into v->found; returns how many there are. */
size_t field_values_of(struct field_values *v, uint32_t low);

#endif
