/* The store of the simulation's archive: objects in RAM, in place of a folder or S3. */
#ifndef SIM_SHELF_H
#define SIM_SHELF_H

#include "sim.h"

#include <archive/archive.h>

/* An archive on the shelf, which the first writer makes. */
struct archive *shelf_open_archive(bool may_write);
/* From now on, so many of 1000 changes fail; half of these take effect all the same. */
void shelf_set_failures(uint32_t of_1000);
/* The writer dies in the midst of a job: only this many more changes arrive. */
void shelf_limit_changes(uint32_t n);
void shelf_clear(void);

#endif
