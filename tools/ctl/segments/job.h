/* The job of an update, from the command line. */
#ifndef CTL_JOB_H
#define CTL_JOB_H

#include "options.h"

#include <formats/job.h>

/* As job_read. */
enum error_code job_read_options(struct job *j, const struct options *o, struct error *err);
/* Notes on standard error, where a change does not do what it seems to. */
void job_note_merges(const struct job *j, const struct schema *schema);
void job_note_commas(const struct options *o);

#endif
