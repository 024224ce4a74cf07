/* The part of a feeder that writes look-up tables: a feed's rows, and the names of `name_of`. One
 * write is in flight at a time, so rows keep their order, and gather while they wait. */
#ifndef IMPORTER_LOOKUP_QUEUE_H
#define IMPORTER_LOOKUP_QUEUE_H

#include <base/emit.h>
#include <formats/csv_lookup.h>
#include <importer/tally.h>

struct feeder;

/* Zero it to start. The feeder's owner only reads it. */
struct lookup_queue {
    struct lookup_waiting *first; /* it is in flight */
    size_t n_waiting;
    struct tally named; /* the keys whose names were sent lately, with a hash of the first */
    bool has_names;     /* a row has had one */
    uint64_t names_filled;
    uint64_t names_different; /* from the name that their row keeps; up to two of each key */
    char names_problem[320];  /* "": none. After one, no more names are sent */
};

/* False: a feeder takes no further row until a write has its answer. */
bool lookup_queue_has_room(const struct lookup_queue *q);
/* These two copy the rows, but borrow the schema. A name that is not written fails no line. */
void lookup_queue_fill_names(struct feeder *f, const struct csv_lookup *names, size_t n);
/* False: the line has failed. Otherwise `on_settled` gets `tag`, perhaps at once. */
bool lookup_queue_write(struct feeder *f, const struct csv_lookup *row, uint64_t line, void *tag);
/* Forgets the problem, so that names are sent again. */
void lookup_queue_resume_names(struct lookup_queue *q);
/* If a row has had a name: the key `names`, into an object that is open. */
void lookup_queue_emit(struct emit *e, const struct lookup_queue *q);
/* No write may be in flight. */
void lookup_queue_close(struct lookup_queue *q);

#endif
