/* All data of one person as one JSON file (docs/reference/exports.md#one-person). It never waits:
 * the caller makes the call of person_file_ask, and passes its result to person_file_take.
 *
 *     PROFILE -> DEFINITIONS -> COMPUTED* -> CONSENTS -> GRAPH -> HISTORY* -> AUDIT -> DONE
 *        ^-----------------------------------------------------------'        (* in pages)
 *
 * These reads are no snapshot, so they are repeated until two passes give the same text. Times are
 * in the zone of clock_set_timezone. */
#ifndef EXPORTER_PERSON_FILE_H
#define EXPORTER_PERSON_FILE_H

#include <base/bytes.h>
#include <oneid/oneid.h>

enum person_file_step {
    PERSON_FILE_PROFILE,
    PERSON_FILE_DEFINITIONS, /* of the computed traits */
    PERSON_FILE_COMPUTED,
    PERSON_FILE_CONSENTS,
    PERSON_FILE_GRAPH, /* only a restricted cluster key is denied: relay no lists of permissions */
    PERSON_FILE_HISTORY,
    PERSON_FILE_AUDIT,
    PERSON_FILE_DONE
};

/* Zero it, and name the person. */
struct person_file {
    const struct oneid_identity *id; /* it keeps this; NULL: by `one_id` */
    uint64_t one_id;
    enum person_file_step step;
    struct buf head, history; /* the file's two parts; they may leave only at PERSON_FILE_DONE */
    const char *text;         /* of an error; it may borrow from the result */
    uint64_t person;
    struct json_t *left_out; /* NULL: nothing */
    /* private */
    struct json_t *parts, *unlisted, *unread;
    uint64_t digest;
    unsigned n_passes;
    bool lacks_computed;
    struct buf cursor;
};

/* Lists `prefix` and `name` as withheld from the caller. "links" and "statement" are then removed;
 * the router hides all else. */
void person_file_leave_out(struct person_file *f, const char *prefix, const char *name);
struct oneid_call *person_file_ask(struct person_file *f, struct oneid_client *c);
/* Any error ends the file. ONEID_ERR_CONFLICT: the person changed in each pass. */
enum oneid_code person_file_take(struct person_file *f, const struct oneid_result *r);
void person_file_close(struct person_file *f);

#endif
