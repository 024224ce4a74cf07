/* The parts of keygen that init, up and `key add` share. */
#ifndef CTL_KEYGEN_H
#define CTL_KEYGEN_H

#include "options.h"

#include <cluster/config.h>

/* Makes the missing keys of a cluster file, and names them on standard output. False: reported.
 * While the list has a bad line it makes none, and only warns. */
bool keygen_complete(const struct cluster_config *c);
/* Makes the pair of --name, and appends its line to `line`. Returns the exit status. */
int keygen_make_named(const struct options *o, const struct cluster_config *c, struct buf *line);

extern const struct command_option KEY_PAIR_OPTIONS[];

#endif
