/* The folders of the nodes that a restore fills. The new ones are built aside, and then take the
 * places of the old ones, which stay under another name. */
#ifndef RESTORE_FOLDERS_H
#define RESTORE_FOLDERS_H

#include <restore/plan.h>

/* Zero it, and set the nodes. */
struct folders {
    size_t n;
    node_id nodes[CLUSTER_NODES_MAX];
    struct work_path kept[CLUSTER_NODES_MAX]; /* where the old folder went; "": there was none */
    size_t n_locks;
    int locks[CLUSTER_NODES_MAX];
};

/* Keeps the nodes from starting. ERR_BUSY: one runs. ERR_CONFLICT: a folder cannot be renamed. */
enum error_code folders_lock(struct folders *f, const struct cluster_config *c, struct error *err);
/* ERR_CONFLICT: a node has a folder that no rehearsal has made. */
enum error_code folders_check_rehearsal(const struct folders *f, const struct cluster_config *c,
                                        struct error *err);
/* Takes the states of the plan's replay. Until the last step, a failure changes nothing; after it,
 * the restore can be repeated. */
enum error_code folders_fill(struct folders *f, struct work *w, struct plan *p, struct error *err);
void folders_unlock(struct folders *f);

#endif
