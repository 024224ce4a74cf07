/* `oneidctl key`: the list of allowed keys of this machine. */
#ifndef CTL_KEY_H
#define CTL_KEY_H

#include "options.h"

#include <health/cluster_status.h>

/* --- key_change.c --- */
int key_add(const struct options *o, const struct cluster_config *c);
int key_revoke(const struct options *o, const struct cluster_config *c);
/* These two follow a task that removes `node`. They write to standard error, and do nothing if the
 * list has no key of the node. `c` may be NULL. */
void key_advise_revoking(const struct cluster_config *c, uint16_t node, bool has_left);
void key_revoke_lost(const struct cluster_config *c, uint16_t node);

/* --- key_guard.c: pure functions --- */
bool key_list_has_operator(const struct trust_list *t);
bool key_list_has_name(const struct trust_list *t, const char *name);
/* ERR_CONFLICT: the new list would lock out the last admin, or a process that is in use. The map of
 * `v` says which nodes are; without one, the cluster file does. `v` may be zeroed. */
enum error_code key_guard(const struct trust_list *before, const struct trust_list *after,
                          const struct cluster_config *c, const struct cluster_status *v,
                          struct error *err);
/* The name of the file's i-th node, router or gateway. False: it has no more. */
bool key_process_name(const struct cluster_config *c, size_t i, char out[KEY_NAME_MAX + 1]);

#endif
