/* Sends the rows of a mapping with `hold` to the cluster's row holds, and waits for each answer. */
#ifndef CTL_IMPORT_HELD_H
#define CTL_IMPORT_HELD_H

#include <formats/holding.h>
#include <importer/feeder.h>

/* Zero it to start. */
struct held_import {
    struct feeder *feeder;
    uint64_t file_place;                /* with a line, the feeder's number for it */
    struct holding_batch *batch;        /* in flight; may be NULL */
    uint64_t rows, waits, waiting_line; /* of the files that have ended */
};

/* For one file. A failure stops the feeder. */
struct envelope_cluster held_begin(struct held_import *h, struct feeder *f, uint64_t file_place);
void held_end(struct held_import *h, const struct holding *of_file);
/* Both say nothing unless rows were held. */
void held_summarize(const struct held_import *h);
void held_emit(const struct held_import *h, struct emit *e);

#endif
