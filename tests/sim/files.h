/* The simulated files of a replica, and the jobs of turn/mail.h that open, replace and remove them.
 * Each function is one atomic step; crashes come between them. */
#ifndef SIM_FILES_H
#define SIM_FILES_H

#include "sim.h"

/* The map in the node's log, valid until the next call. NULL: none. */
const struct cluster_map *files_map(const struct sim_node *n);

/* Is it a version of the tables that has expired, in a seed where that may happen? */
bool files_may_expire(const struct world *w, const struct error *err);

/* The two steps of OPEN. */
void files_prepare(struct hosted *h, const struct opening *o);
void files_open(struct hosted *h, struct mail *job);
void files_fetch(struct hosted *h, struct mail *job);
void files_find_foreign(struct hosted *h, struct mail *job);
/* The second step of INSTALL. */
void files_install(struct hosted *h, struct mail *job);
/* The two steps of REMOVE; the second includes the first. */
void files_forget_log(struct hosted *h);
void files_remove(struct hosted *h);
/* Drops all state that is not on disk. */
void files_close(struct hosted *h);

#endif
