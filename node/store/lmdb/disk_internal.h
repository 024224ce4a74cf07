/* The steps of disk_open, for the converter of release 0.1. */
#ifndef DISK_INTERNAL_H
#define DISK_INTERNAL_H

#include "disk.h"

/* Makes d->env; `flags` are added to the usual ones. */
enum error_code disk_open_env(struct disk *d, const char *path, unsigned flags, struct error *err);
/* Reads the stamp and the handles of an open environment; *found: it has a stamp. */
enum error_code disk_open_existing(struct disk *d, bool *found, struct error *err);

#endif
