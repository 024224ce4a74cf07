/* upgrade: switches the cluster to the newest rules that all its processes support. */
#include "commands.h"
#include "session.h"
#include "health/probe.h"
#include "upgrade_changes.h"
#include "upgrade_feeds.h"
#include "upgrade_phones.h"
#include "upgrade_steps.h"

#include <cluster/rules.h>
#include <health/releases.h>

#include <stdio.h>

static void complain_of(const char *process, const struct oneid_release *r, uint32_t rules)
{
    if (!r)
        complain("%s does not answer: start it with the new release, or remove it", process);
    else if (r->newest_rules < rules)
        complain("%s runs release %s, with rules up to %u: restart it with the new release",
                 process, releases_name(r), r->newest_rules);
}

static int refuse(const struct cluster_status *v, const struct releases *all)
{
    const struct oneid_reports *any = cluster_status_any(v);
    char process[300];
    for (size_t i = 0; i < v->n_routers; i++) {
        const struct router_state *r = &v->routers[i];
        (void)snprintf(process, sizeof process, "router %s", r->endpoint);
        complain_of(process, r->status ? r->status->router->release : NULL, all->newest);
    }
    for (size_t i = 0; any && i < any->n_nodes; i++) {
        const struct oneid_node *n = cluster_status_node(v, any->nodes[i]->node);
        (void)snprintf(process, sizeof process, "node %u", any->nodes[i]->node);
        complain_of(process, n ? n->release : NULL, all->newest);
    }
    if (all->active < all->newest)
        complain("the cluster cannot switch to rules %u yet; nothing was changed", all->newest);
    return EXIT_PROBLEM;
}

/* `done` is NULL if there was nothing to do. */
static void emit_outcome(uint32_t was, uint32_t rules, const struct oneid_catalogue *done)
{
    struct emit e = emit_begin(stdout);
    emit_bool(&e, "switched", done != NULL);
    emit_unsigned(&e, "from", was);
    emit_unsigned(&e, "rules", rules);
    emit_array(&e, "pending");
    for (size_t i = 0; done && i < done->n_pending; i++)
        emit_unsigned(&e, NULL, done->pending[i]);
    emit_end(&e);
    emit_end(&e);
}

static void show_outcome(const struct options *o, uint32_t was, uint32_t rules,
                         const struct oneid_catalogue *done)
{
    if (o->json)
        emit_outcome(was, rules, done);
    else if (!done)
        (void)printf("nothing to do: the cluster has rules %u, the newest\n", rules);
    else if (done->n_pending)
        (void)printf("switched to rules %u; %zu %s a leader\n", rules, done->n_pending,
                     done->n_pending == 1 ? "shard follows as soon as it has"
                                          : "shards follow as soon as they have");
    else
        (void)printf("switched to rules %u\n", rules);
}

/* One call for each part of the cluster that behaves differently after the switch. */
static void show_changes(struct session *s, FILE *out)
{
    upgrade_show_phones(s, out);
    upgrade_show_senders(s, out);
    upgrade_show_feeds(s, out);
    upgrade_show_schema(s, out);
}

static int switch_rules(struct session *s, const struct options *o, const struct releases *all)
{
    if (!o->json && all->recorded >= all->common)
        (void)printf("a switch to rules %u has begun; this finishes it\n", all->common);
    else if (!o->json)
        (void)printf("the cluster has rules %u, and all its routers and nodes support %u\n"
                     "after the switch, older releases refuse its data: there is no way back\n",
                     all->active, all->common);
    if (all->active >= RULES_SERVED) /* an older cluster answers no questions */
        show_changes(s, o->json ? stderr : stdout);
    if (all->active >= RULES_SERVED && upgrade_steps_check(s) != EXIT_OK)
        return EXIT_PROBLEM;
    if (!is_agreed(o, "Switch the cluster?"))
        return EXIT_PROBLEM;
    struct oneid_result *r = session_wait(oneid_upgrade(s->client, all->common, 0));
    const int rc = result_check(r);
    if (rc == EXIT_OK)
        show_outcome(o, all->active, all->common, oneid_result_catalogue(r));
    oneid_result_free(r);
    return rc;
}

/* Also after a switch, whose last step may have failed. */
static int upgrade(const struct options *o, const struct releases *all, bool is_switched)
{
    struct session s;
    int rc = session_open(&s, o);
    if (rc == EXIT_OK && is_switched)
        show_outcome(o, all->active, all->active, NULL);
    else if (rc == EXIT_OK)
        rc = switch_rules(&s, o, all);
    const bool has_one_model = (is_switched ? all->active : all->common) >= RULES_ONE_MODEL;
    if (rc == EXIT_OK && has_one_model)
        rc = upgrade_steps_renew(&s);
    if (rc == EXIT_OK && has_one_model)
        rc = upgrade_complete_schema(&s, o->json ? NULL : stdout);
    session_close(&s);
    return rc;
}

static int run_upgrade(const struct options *o)
{
    static struct cluster_status v;
    if (o->json && !o->yes) {
        complain("upgrade --json cannot ask for confirmation: add --yes");
        return EXIT_USAGE;
    }
    int rc = cluster_status_open(&v, o, false);
    if (rc != EXIT_OK)
        return rc;
    struct releases all = releases_of(&v);
    if (all.active >= all.newest && (!all.common || all.common >= all.active))
        rc = upgrade(o, &all, true);
    else
        rc = all.common > all.active && all.common >= all.recorded ? upgrade(o, &all, false)
                                                                   : refuse(&v, &all);
    cluster_status_close(&v);
    return rc;
}

static const struct command_option UPGRADE_OPTIONS[] = {OPTION_YES, OPTIONS_END};
static const char UPGRADE_ABOUT[] =
    "The last step of an upgrade, once every router and node runs the new release. It first\n"
    "shows what will change for this cluster. Afterwards older releases refuse the cluster's "
    "data.\n"
    "Needs an admin key.";
COMMAND(UPGRADE_COMMAND, "upgrade", "",
        "Switch the cluster to the newest rules that all its processes support", .run = run_upgrade,
        .about = UPGRADE_ABOUT, .options = UPGRADE_OPTIONS);
