/* The parts of keygen that init and up share. */
#ifndef CTL_KEYGEN_H
#define CTL_KEYGEN_H

#include <cluster/config.h>

/* Makes the missing keys of a cluster file, and names them on standard output. False: reported. */
bool keygen_complete(const struct cluster_config *c);
/* mkdir -p, 0700. */
bool keygen_make_folder(const char *path, struct error *err);

#endif
