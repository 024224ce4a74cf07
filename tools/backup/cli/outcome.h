/* Tells the operator what a restore will do, and what it has done. */
#ifndef BACKUP_OUTCOME_H
#define BACKUP_OUTCOME_H

#include "options.h"

#include <restore/folders.h>

/* Zero it. */
struct outcome {
    struct buf affected; /* JSON lines, with personal data */
    uint64_t n_mended, n_lost, n_erased, n_to_judge, n_elsewhere;
    uint64_t people;
    struct work_path affected_path, plan_path; /* "": not written */
    bool has_audit_log;                        /* at least one was found */
    bool is_restored;
};

/* The callbacks of a refounding. */
void outcome_note_finding(void *outcome, const struct cross_report *r);
void outcome_note_erased(void *outcome, const struct erased_report *r);
/* Lists the erases of other lines that the plan does not repeat. */
void outcome_note_elsewhere(struct outcome *out, const struct plan *p, const struct erased *e);
void outcome_count_people(struct outcome *out, struct offline *o);
/* Writes the list of affected people to `path` with ".affected.jsonl", if there are any. */
enum error_code outcome_save_affected(struct outcome *out, const char *path, struct error *err);

/* The events since then must be sent again. 0: all events. */
msec_t outcome_resend_from_ms(const struct plan *p);

/* Before the question. */
void outcome_show_plan(const struct outcome *out, const struct plan *p,
                       const struct cluster_config *c);
/* Its last part, which a plan from a file has too: the new cluster, and what differs from `c`. */
void outcome_show_cluster(const struct plan *p, const struct cluster_config *c);
/* At the end: the rest of the text, or all as JSON. */
void outcome_show_end(const struct outcome *out, const struct plan *p, const struct folders *f,
                      bool is_json);

#endif
