/* The folder router-N.audit.people, with two files for each job (docs/reference/audit-jobs.md).
 * Only the router's thread uses it. Functions return 0 or an errno, as the ports do. */
#ifndef SERVE_JOB_FILES_H
#define SERVE_JOB_FILES_H

#include "audit_file.h"

#include <dirent.h>

struct job_files {
    char folder[1200];
    struct audit_file *log; /* its barrier syncs these files too */
    uint32_t keep_days;
    DIR *sweep;      /* NULL: none runs */
    msec_t swept_ms; /* wall clock at the start of the last sweep */
};

/* Keeps `log`. The first job creates the folder. */
void job_files_init(struct job_files *f, const char *data, uint16_t router, uint32_t keep_days,
                    struct audit_file *log);
/* Accepts a zeroed struct. */
void job_files_close(struct job_files *f);

int job_files_append(struct job_files *f, uint64_t job, enum job_file file, struct bytes data);
int job_files_read(const struct job_files *f, uint64_t job, enum job_file file, uint64_t offset,
                   size_t max, struct buf *out);
int job_files_list(const struct job_files *f, struct buf *jobs);
/* Call it in each turn. Once a day it goes through the folder, a few files at a time, and removes
 * those that were last written over `keep_days` ago. */
void job_files_sweep(struct job_files *f, msec_t wall_ms);

#endif
