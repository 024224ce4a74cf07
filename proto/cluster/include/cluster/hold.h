/* The hold of automations after a restore (docs/internals/backup.md). It is a value of
 * AUTOMATIONS_BOOKMARK that is no webhook_state, so no gateway of any release takes the lease. */
#ifndef CLUSTER_HOLD_H
#define CLUSTER_HOLD_H

#include <cluster/webhooks.h>

#define HOLD_RESTORED_VALUE "hold"
#define HOLD_KEPT_VALUE "hold until release"

enum hold {
    HOLD_NONE,
    HOLD_RESTORED, /* the restore has set it, and `oneidctl resume` ends it */
    HOLD_KEPT      /* only `oneidctl resume --release` ends it */
};

static inline enum hold hold_of(struct bytes value)
{
    if (bytes_equal(value, bytes_of_str(HOLD_RESTORED_VALUE)))
        return HOLD_RESTORED;
    return bytes_equal(value, bytes_of_str(HOLD_KEPT_VALUE)) ? HOLD_KEPT : HOLD_NONE;
}

#endif
