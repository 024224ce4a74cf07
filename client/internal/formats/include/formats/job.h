/* A job changes each member of a segment once (docs/reference/updates.md). This is its event, its
 * message id and the count of its outcomes. oneidctl and the gateway list the members and send the
 * events. */
#ifndef FORMATS_JOB_H
#define FORMATS_JOB_H

#include <base/arena.h>
#include <base/emit.h>
#include <base/error.h>
#include <cluster/schema.h>
#include <oneid/oneid.h>

enum {
    EDITS_MAX = 64,
    JOB_NAME_MAX = 100,
    JOB_LISTINGS_MAX = 10, /* a listing ends with its shard's leader, or when it is idle */
    JOB_FAILURES_SHOWN = 10,
    /* A One-ID from before the first cluster. The router checks names, values and permissions
     * before it looks for the person, so a valid event to it gets ONEID_ERR_NOT_FOUND. */
    JOB_NOBODY = 1
};

/* One of the changes of a job. */
struct edit {
    const char *option; /* "tag", "untag", "set", "unset" or "add" */
    const char *text;
};

bool edit_is_of_tag(const struct edit *e);

struct job_order {
    const char *name; /* NULL: a dry run */
    const struct edit *edits;
    size_t n_edits;     /* up to EDITS_MAX */
    const char *dashes; /* precede a parameter's name in errors */
};

struct job {
    struct oneid_event event; /* without its One-ID; it points into the job and the edits' texts */
    struct oneid_str tags_add[EDITS_MAX], tags_remove[EDITS_MAX];
    struct oneid_value traits[EDITS_MAX], counters[EDITS_MAX];
    char message_id[MESSAGE_ID_MAX];
    struct arena names;
};

/* `j` is zeroed, and is closed in any case. ERR_USAGE, ERR_NOMEM. */
enum error_code job_read(struct job *j, const struct job_order *o, struct error *err);
/* Turns the texts of number traits into numbers, as a strict cluster needs them. */
void job_apply_schema(struct job *j, const struct schema *schema);
void job_close(struct job *j);

struct job_tally {
    uint64_t members;                 /* by a count before the first page */
    uint64_t changed, failed_in_part; /* in all listings; a repeat would not find these again */
    uint64_t done, gone, failed;      /* in this listing */
    uint64_t uncertain;               /* members that this listing may miss */
};

/* JOB_NO_ROOM and JOB_REFUSED are failures of one member. */
enum job_verdict { JOB_GOES_ON, JOB_NO_ROOM, JOB_REFUSED, JOB_STOPS };

static inline uint64_t job_failures(const struct job_tally *t)
{
    return t->failed + t->failed_in_part;
}

void job_begin_listing(struct job_tally *t);
/* Counts the answer to one member's event. */
enum job_verdict job_count(struct job_tally *t, enum oneid_code code,
                           const struct oneid_outcome *outcome);
/* Both write keys into an object that is open. */
void job_emit_progress(struct emit *e, const struct job_tally *t);
void job_emit_summary(struct emit *e, const struct job *j, const struct job_tally *t,
                      bool is_dry_run, bool is_complete);

#endif
