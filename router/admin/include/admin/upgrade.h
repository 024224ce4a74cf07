/* Decides the next step of a switch to newer rules, from the statuses of all nodes. No log may have
 * the switch before every node's folder does, so that an older program never meets such an entry
 * (docs/internals/rules.md). */
#ifndef ADMIN_UPGRADE_H
#define ADMIN_UPGRADE_H

#include <proto/request.h>

enum upgrade_step {
    UPGRADE_REFUSE, /* `err` says why */
    UPGRADE_RECORD, /* every node supports the rules: each must now record them in its folder */
    UPGRADE_SWITCH  /* every node has recorded them: shard 0 may log them */
};

/* `has_begun`: the nodes were told to record the rules, and these are their answers. */
enum upgrade_step upgrade_next(const struct node_answer *nodes, size_t n, uint32_t rules,
                               bool has_begun, struct error *err);

#endif
