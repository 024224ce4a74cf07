/* Exports the events of a segment's members (docs/reference/exports.md#orders). It lists the
 * members, and reads the histories of some of them ahead. It never waits: the caller polls the
 * client, on the same thread. Times are in the zone of clock_set_timezone.
 *
 * With `counter` it reads statements instead (docs/reference/points-report.md). */
#ifndef EXPORTER_EXPORTER_H
#define EXPORTER_EXPORTER_H

#include <audit/calls.h>
#include <cluster/schema.h>
#include <exporter/points_sums.h>
#include <formats/table.h>
#include <oneid/history.h>

/* The exporter keeps all pointers. */
struct exporter_options {
    const char *expr, *event;
    const char *counter;            /* in place of `event` */
    const struct names *by;         /* with `counter`: no rows, but a table with these keys */
    const char *during;             /* with `by`: a window; NULL: all days */
    bool has_lines;                 /* a row for each line */
    const struct export_plan *plan; /* with `event` it has no fields */
    const struct schema *schema;
    struct audited_job *job;                   /* the caller ends it */
    struct oneid_client *(*client)(void *ctx); /* for one call */
    /* A call has ended. It may step, and close. May be NULL. */
    void (*on_answer)(void *ctx);
    /* With `event`: borrows each event in place of its rows. A person's events come together,
     * unless she merges or is split meanwhile. May be NULL. */
    void (*on_item)(void *ctx, uint64_t person, const struct oneid_history_item *item);
    void *ctx;
};

enum exporter_state {
    EXPORTER_WAITS,   /* step again after an answer */
    EXPORTER_IS_FULL, /* step again when the text has been taken */
    EXPORTER_ENDED    /* whole or failed; no call is open */
};

struct exporter_progress {
    const struct oneid_result
        *first; /* page of the listing, with notes and totals; NULL: none yet */
    uint64_t rows;
    uint64_t people, late; /* whose histories were read; of those, from the second listing */
    uint64_t unchecked;    /* events with too many twins, which a merge may have doubled */
    enum oneid_code code;  /* the first error */
    char text[240];
    /* With `counter`. */
    uint64_t members;         /* about so many will be read */
    struct points_sums *sums; /* with `by`, at a good end */
    char note[160];           /* empty: none */
};

struct exporter;

/* ERR_USAGE begins with the option's name. Other errors are those of written.h. */
enum error_code exporter_open(const struct exporter_options *o, struct exporter **out,
                              struct error *err);
/* Starts calls, and appends whole rows to `out`. The head comes with the listing's first page. */
enum exporter_state exporter_step(struct exporter *x, struct buf *out);
/* Fails the export. Step until it has ended. */
void exporter_cancel(struct exporter *x);
const struct exporter_progress *exporter_progress(const struct exporter *x);
/* Writes a report's progress as an object, with the sums if it has them. */
void exporter_emit_report(struct emit *e, const struct exporter_progress *p);
/* No call may be open. Accepts NULL. */
void exporter_close(struct exporter *x);

#endif
