/* The option --ids of export and watch. Both functions report problems and return an exit status.
 */
#ifndef CTL_NAMESPACES_H
#define CTL_NAMESPACES_H

#include <base/arena.h>
#include <cluster/config.h>

enum { IDS_NAMESPACES_MAX = 16 };

struct namespaces {
    const char *names[IDS_NAMESPACES_MAX];
    size_t n;
};

/* `list` may be NULL. The names live in `arena`. */
int namespaces_parse(struct namespaces *out, const char *list, struct arena *arena);
/* Without a cluster file (`config` NULL), an unknown namespace shows as one that nobody has. */
int namespaces_check(const struct namespaces *ids, const struct cluster_config *config);

#endif
