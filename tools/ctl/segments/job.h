/* The event that an update sends to each member, from the command line. */
#ifndef CTL_JOB_H
#define CTL_JOB_H

#include "options.h"

#include <base/arena.h>
#include <cluster/schema.h>
#include <oneid/oneid.h>

enum { JOB_NAME_MAX = 100 };

struct job {
    struct oneid_event event; /* without its One-ID; it points into the job and the options */
    struct oneid_str tags_add[EDITS_MAX], tags_remove[EDITS_MAX];
    struct oneid_value traits[EDITS_MAX], counters[EDITS_MAX];
    char message_id[MESSAGE_ID_MAX];
    struct arena names;
};

/* `j` is zeroed, and is closed in any case. ERR_USAGE, ERR_NOMEM. */
enum error_code job_read(struct job *j, const struct options *o, struct error *err);
/* Turns the texts of number traits into numbers, as a strict cluster needs them. */
void job_apply_schema(struct job *j, const struct schema *schema);
/* Notes on standard error, where a change does not do what it seems to. */
void job_note_merges(const struct job *j, const struct schema *schema);
void job_note_commas(const struct options *o);
void job_close(struct job *j);

#endif
