/* Sign-ins and changes of the gateway's files, on their way to a router's audit log. Nothing waits
 * for them, so admins can sign in while no router answers. They leave one at a time, in order. */
#ifndef HTTP_AUDIT_H
#define HTTP_AUDIT_H

#include <cluster/accounts.h>
#include <http/gateway.h>

struct audit_outbox {
    const struct gateway *gateway;
    struct buf notes; /* packed AuditAccess messages; the first is being sent */
    bool is_stuck;    /* the last attempt has failed */
    struct loop_timer pause, period;
    uint32_t n_failures;          /* of sign-ins, in this period */
    struct buf accounts, sources; /* copies of the files' entries */
};

void audit_outbox_start(struct audit_outbox *o, const struct gateway *g);
void audit_outbox_stop(struct audit_outbox *o);
/* These note the differences from their last call. `list` may be NULL. */
void audit_follow_accounts(struct audit_outbox *o, const struct accounts *list);
void audit_follow_sources(struct audit_outbox *o, const struct cluster_source *list, size_t n);

#endif
