/* The option --ids of export and watch. Both functions report problems and return an exit status.
 */
#ifndef CTL_NAMESPACES_H
#define CTL_NAMESPACES_H

#include <cluster/config.h>
#include <formats/export.h>

/* `list` may be NULL. The names live in `arena`. */
int namespaces_parse(struct names *out, const char *list, struct arena *arena);
/* Without a cluster file (`config` NULL), an unknown namespace shows as one that nobody has. */
int namespaces_check(const struct names *ids, const struct cluster_config *config);

#endif
