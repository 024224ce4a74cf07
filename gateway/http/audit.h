/* Sign-ins and changes of the gateway's files, on their way to a router's audit log. Nothing waits
 * for them, so admins can sign in while no router answers. They leave one at a time, in order. */
#ifndef HTTP_AUDIT_H
#define HTTP_AUDIT_H

#include <cluster/accounts.h>
#include <http/gateway.h>

struct exchange;

struct file_copy {
    struct buf marks, next;
    bool is_read; /* the first reading is compared with nothing */
};

struct audit_outbox {
    const struct gateway *gateway;
    struct buf notes; /* packed AuditAccess messages; the first is being sent */
    bool is_stuck;    /* the last attempt has failed */
    bool has_lost;    /* notes, since it was last empty */
    msec_t last_ms;   /* of the newest note */
    struct loop_timer pause, period;
    uint32_t n_listed, n_unlisted; /* failed sign-ins, in this period */
    struct file_copy accounts, sources;
};

void audit_outbox_start(struct audit_outbox *o, const struct gateway *g);
/* Before a stop: counts the open period, and tries once more without a pause. */
void audit_outbox_hurry(struct audit_outbox *o);
void audit_outbox_stop(struct audit_outbox *o);
/* A gateway does not see a proxy's sign-in, so an account's first request stands for it. */
void audit_note_proxy(const struct exchange *x, const struct account *a);
/* These note the differences from their last call. `list` may be NULL. */
void audit_follow_accounts(struct audit_outbox *o, const struct accounts *list);
void audit_follow_sources(struct audit_outbox *o, const struct cluster_source *list, size_t n);

#endif
