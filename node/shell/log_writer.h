/* Performs effects.log (turn/mail.h).
 *
 * A loop commits small writes itself while the log is free and syncs are quick, which saves two
 * thread changes. The log thread does the rest: it puts the waiting writes of all loops into one
 * record, waits out a full disk, and tidies, seals and scrubs the log in between. */
#ifndef HOST_LOG_WRITER_H
#define HOST_LOG_WRITER_H

#include "files/shared_log.h"
#include "threads/pool.h"
#include "threads/process.h"

struct log_writer;

/* `files` gets each OPEN, INSTALL and REMOVE once the log has done its part. Close `*out` after a
 * failure, too. */
enum error_code log_writer_open(struct process *p, struct shared_log *log, struct pool *files,
                                struct log_writer **out, struct error *err);
/* Commits the waiting writes. Unfinished REMOVEs are left to the next start. Accepts NULL. */
void log_writer_close(struct log_writer *w);

/* Any loop. Takes the jobs. They come back through the loop's mailbox, or at once in `durable`;
 * then all earlier writes are in the mailbox already, and the loop must take those first. */
void log_writer_put(struct log_writer *w, struct mails *jobs, struct mails *durable);

#endif
