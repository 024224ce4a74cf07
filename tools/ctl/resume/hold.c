/* Keeps and ends the hold of automations. */
#include "interrupt.h"
#include "local/processes.h"
#include "resume_internal.h"

#include <cluster/generation.h>
#include <oneid/automations.h>

enum { CONFLICTS_MAX = 20 }; /* the lease's holder writes the bookmark too */

struct lease_bookmark {
    uint32_t version; /* 0: there is none */
    enum hold hold;
    bool has_holder;
};

static int read_bookmark(struct resuming *r, struct lease_bookmark *out)
{
    static struct webhook_state s; /* large */
    struct oneid_result *answer =
        session_wait(oneid_bookmarks(r->session.client, AUTOMATIONS_BOOKMARK, 0));
    const struct oneid_bookmarks *found = oneid_result_bookmarks(answer);
    int rc = result_check(answer);
    *out = (struct lease_bookmark){0};
    if (found && found->n_bookmarks > 0) {
        const struct oneid_bookmark *b = found->bookmarks[0];
        struct bytes value = bytes_of(b->value.data, b->value.len);
        *out = (struct lease_bookmark){b->version, hold_of(value),
                                       webhook_state_take(value, &s) && s.holder};
    }
    oneid_result_free(answer);
    return rc;
}

/* Writes `value`, unless the bookmark has that kind of hold already. */
static int write_bookmark(struct resuming *r, struct bytes value, struct lease_bookmark *was)
{
    struct oneid_str text = {(const char *)value.data, value.len};
    for (unsigned conflicts = 0;; conflicts++) {
        int rc = read_bookmark(r, was);
        if (rc != EXIT_OK || was->hold == hold_of(value))
            return rc;
        struct oneid_result *answer = session_wait(
            oneid_bookmark_set(r->session.client, AUTOMATIONS_BOOKMARK, text, was->version, 0));
        bool retries = oneid_result_code(answer) == ONEID_ERR_CONFLICT && conflicts < CONFLICTS_MAX;
        rc = retries ? EXIT_PROBLEM : result_check(answer);
        oneid_result_free(answer);
        if (!retries)
            return rc;
    }
}

static int keep_hold(struct resuming *r)
{
    struct lease_bookmark was;
    int rc = write_bookmark(r, bytes_of_str(HOLD_KEPT_VALUE), &was);
    r->facts.hold = HOLD_KEPT;
    if (rc != EXIT_OK || !was.has_holder)
        return rc;
    complain("a gateway runs the automations; waiting for the end of its lease");
    for (msec_t end_ms = clock_mono_ms() + WEBHOOK_LEASE_MS;
         clock_mono_ms() < end_ms && !interrupted();)
        processes_rest();
    return interrupted() ? EXIT_PROBLEM : EXIT_OK;
}

int resume_choose_hold(struct resuming *r)
{
    struct lease_bookmark b;
    if (generation_is_rehearsal(r->generation))
        return EXIT_OK;
    int rc = read_bookmark(r, &b);
    r->facts.hold = b.hold;
    const bool keeps = r->o.holds || (b.hold == HOLD_RESTORED && !r->wishes.releases);
    return rc == EXIT_OK && keeps ? keep_hold(r) : rc;
}

/* -1: the cluster cannot tell, as while it rebuilds its index. */
static int64_t count_due_of(struct oneid_client *c, const struct oneid_automation *a)
{
    char expr[256];
    (void)snprintf(expr, sizeof expr, "%s >= 0", a->field);
    return session_count(c, expr);
}

static int64_t count_due(struct oneid_client *c)
{
    struct oneid_result *listed = session_wait(oneid_automations(c, NULL, 0));
    const struct oneid_automations *all = oneid_result_automations(listed);
    int64_t sum = all ? 0 : -1;
    for (size_t i = 0; all && sum >= 0 && i < all->n_automations; i++) {
        const struct oneid_automation *a = all->automations[i];
        int64_t n = a->paused || !a->begun ? 0 : count_due_of(c, a);
        sum = n < 0 ? -1 : sum + n;
    }
    oneid_result_free(listed);
    return sum;
}

int resume_end_hold(struct resuming *r)
{
    if (!resume_ends_hold(&r->wishes, &r->facts))
        return EXIT_OK;
    struct webhook_state free_lease = webhook_state_new(r->generation, true);
    struct lease_bookmark was;
    struct buf value = {0};
    r->facts.n_due = count_due(r->session.client);
    webhook_state_put(&free_lease, &value);
    int rc = write_bookmark(r, buf_bytes(&value), &was);
    buf_free(&value);
    if (rc != EXIT_OK) {
        complain("the automations may still be held; run this again");
        return rc;
    }
    r->facts.hold = HOLD_NONE;
    r->facts.is_released = true;
    return EXIT_OK;
}
