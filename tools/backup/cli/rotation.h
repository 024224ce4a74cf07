/* The program's log. A file is opened again at each SIGHUP, for logrotate. */
#ifndef BACKUP_ROTATION_H
#define BACKUP_ROTATION_H

#include <base/logger.h>

/* As log_open. Call it once, before any thread starts. */
enum error_code rotation_open(const char *path, enum log_level least, struct log **out,
                              struct error *err);
void rotation_close(struct log *log);

#endif
