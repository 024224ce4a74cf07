/* Keeps the cluster file of a rehearsal apart from production's. Both refuse with ERR_CONFLICT. */
#ifndef RESTORE_REHEARSAL_H
#define RESTORE_REHEARSAL_H

#include <cluster/map.h>

/* No node has an address of `archived`, unless that is the map of a rehearsal. */
enum error_code rehearsal_check_map(const struct cluster_config *c,
                                    const struct cluster_map *archived, struct error *err);
/* Nothing listens at the address of a node, router or gateway. The archive knows only the nodes.
 * It waits a second for each address that does not answer. */
enum error_code rehearsal_check_silence(const struct cluster_config *c, struct error *err);

#endif
