/* Health findings about processes that run, but are kept apart. */
#include "health_internal.h"

#include <base/coded.h>
#include <cluster/listen.h>
#include <health/node_set.h>

#include <stdio.h>

/* --- keys and addresses --- */

static bool network_holds(const char *network, struct ip address)
{
    for (size_t n; *network; network += n + (network[n] == ',')) {
        char text[SUBNET_TEXT_SIZE];
        struct subnet s;
        n = strcspn(network, ",");
        (void)snprintf(text, sizeof text, "%.*s", (int)n, network);
        if (subnet_parse(text, &s) && subnets_contain(&s, 1, address))
            return true;
    }
    return false;
}

/* Goes by the list that the node runs with, or else by the cluster file here. */
static bool is_outside(const struct look *l, const struct reporter *who, uint16_t node)
{
    const struct oneid_node *n = cluster_status_heard(l->v, node);
    const struct cluster_config *c = l->v->config;
    struct ip address;
    if (!listen_source(who->endpoint, &address))
        return false;
    if (n && n->setup)
        return n->setup->network[0] && !network_holds(n->setup->network, address);
    return c && c->n_subnets > 0 && !subnets_contain(c->subnets, c->n_subnets, address);
}

static enum finding_kind kind_of(const struct look *l, const struct reporter *who,
                                 const struct oneid_link *link)
{
    if (link->trouble == ONEID_KEY_UNLISTED)
        return FINDING_KEY_NOT_LISTED;
    if (link->trouble == ONEID_KEY_REFUSED)
        return FINDING_KEY_REFUSED;
    if (link->trouble == ONEID_OTHER_RESTORE)
        return FINDING_GENERATION_DIFFERS; /* check_founding reports it */
    return is_outside(l, who, link->node) ? FINDING_ADDRESS_REFUSED : FINDING_HANDSHAKE_FAILS;
}

static void say_trouble(struct finding *f, const char *who)
{
    unsigned node = f->node;
    if (f->kind == FINDING_KEY_NOT_LISTED) {
        finding_says(f,
                     CODED_AROUND(node_key_unlisted, (2),
                                  "the key of node %u is not on the list of allowed keys of %s"),
                     node, who);
        finding_remedy(
            f,
            CODED(add_node_key,
                  "oneidctl key add node-%u.pub, unless the list here has it, and copy the "
                  "list to all machines; if it was revoked on purpose, replace or remove the "
                  "node"),
            node);
    } else if (f->kind == FINDING_KEY_REFUSED) {
        finding_says(f,
                     CODED_AROUND(node_lacks_key, (2),
                                  "node %u runs, but its list of allowed keys lacks the key of %s"),
                     node, who);
        finding_remedy(
            f,
            CODED(copy_key_list,
                  "copy the list to the machine of node %u; it is reloaded within a second"),
            node);
    } else if (f->kind == FINDING_ADDRESS_REFUSED) {
        finding_says(f,
                     CODED_AROUND(node_lacks_address, (2),
                                  "node %u runs, but its cluster_network lacks the address of %s"),
                     node, who);
        finding_remedy(f,
                       CODED(add_cluster_network,
                             "add it in the cluster file of node %u, and restart that node"),
                       node);
    } else {
        finding_says(f,
                     CODED_AROUND(handshake_fails, (2),
                                  "the port of node %u is open, but the handshake fails for %s"),
                     node, who);
        finding_remedy(
            f,
            CODED(check_node_key,
                  "on its machine, oneidctl key check shows whether node-%u.key is the listed "
                  "one; also compare security, cluster_network and listen in its cluster file"),
            node);
    }
}

static void check_node(struct look *l, uint16_t node)
{
    static const enum finding_kind KINDS[] = {FINDING_KEY_NOT_LISTED, FINDING_KEY_REFUSED,
                                              FINDING_ADDRESS_REFUSED, FINDING_HANDSHAKE_FAILS};
    for (size_t k = 0; k < sizeof KINDS / sizeof *KINDS; k++) {
        struct roll who = {0};
        for (size_t i = 0; i < l->reporters->n; i++) {
            const struct reporter *r = &l->reporters->list[i];
            const struct oneid_link *link = setup_link(r->setup, node);
            if (link && kind_of(l, r, link) == KINDS[k])
                roll_add(&who, r->name);
        }
        if (who.n == 0)
            continue;
        struct finding *f = finding_add(l, KINDS[k]);
        f->node = node;
        say_trouble(f, who.text);
    }
}

/* --- cluster files --- */

static void check_names(struct look *l)
{
    const struct reporters *all = l->reporters;
    if (all->n == 0)
        return;
    const char *name = l->v->config ? l->v->config->name : all->list[0].setup->cluster;
    for (const struct reporter *r = all->list; r < all->list + all->n; r++) {
        if (strcmp(r->setup->cluster, name) == 0)
            continue;
        struct finding *f = finding_add(l, FINDING_OTHER_CLUSTER);
        f->node = r->node;
        f->router = r->router;
        finding_says(
            f,
            CODED_AROUND(of_other_cluster, (1), "%s at %.100s is of the cluster %.64s, not %.64s"),
            r->name, r->endpoint, r->setup->cluster, name);
        finding_remedy(f,
                       CODED(correct_cluster_address,
                             "correct the address here, or restart it with this cluster's file; a "
                             "node's folder of another cluster must be moved away first"));
    }
}

/* The nodes that have one trouble with a node. */
struct objectors {
    struct node_set nodes;
    const char *text; /* of the first */
};

static void list_objectors(const struct look *l, uint16_t node, enum oneid_trouble trouble,
                           struct objectors *out)
{
    out->nodes.n = 0;
    for (size_t i = 0; i < l->any->n_nodes; i++) {
        const struct oneid_node *n = cluster_status_heard(l->v, l->any->nodes[i]->node);
        for (size_t k = 0; n && k < n->n_awaited; k++) {
            if (n->awaited[k]->node != node || n->awaited[k]->trouble != trouble)
                continue;
            out->text = out->nodes.n == 0 ? n->awaited[k]->text : out->text;
            node_set_add(&out->nodes, n->node);
        }
    }
}

/* Objections are mutual, so a node is blamed only if none of its objectors has more. */
static bool is_blamed(const struct look *l, uint16_t node, enum oneid_trouble trouble,
                      struct objectors *by)
{
    struct objectors theirs;
    list_objectors(l, node, trouble, by);
    for (size_t i = 0; i < by->nodes.n; i++) {
        list_objectors(l, by->nodes.nodes[i], trouble, &theirs);
        if (theirs.nodes.n > by->nodes.n)
            return false;
    }
    return by->nodes.n > 0;
}

/* A router may be the only one that has met the node. */
static void check_outdated(struct look *l, uint16_t node)
{
    for (size_t i = 0; i < l->reporters->n; i++) {
        const struct reporter *r = &l->reporters->list[i];
        const struct oneid_link *link = setup_link(r->setup, node);
        if (!link || link->trouble != ONEID_OTHER_RESTORE)
            continue;
        struct finding *f = finding_add(l, FINDING_GENERATION_DIFFERS);
        f->node = node;
        finding_says(f,
                     CODED(folder_before_restore,
                           "the folder of node %u is from before the cluster's restore"),
                     node);
        finding_remedy(f, CODED_AROUND(reporter_on_node, (1, 3), "%s reports: node %u %s"), r->name,
                       node, link->text);
        return;
    }
}

static void check_founding(struct look *l, uint16_t node)
{
    struct objectors by = {.text = ""};
    struct finding *f;
    if (is_blamed(l, node, ONEID_OTHER_FILE, &by)) {
        f = finding_add(l, FINDING_CLUSTER_FILE_DIFFERS);
        finding_says(
            f,
            CODED_AROUND(
                founding_files_differ, (2),
                "a new cluster waits, because the cluster file of node %u has other nodes, "
                "node order, shards or replicas than that of %s"),
            node, node_set_names(&by.nodes).text);
        finding_remedy(f, CODED(align_cluster_files,
                                "give all machines the same file, and restart the nodes whose file "
                                "changed"));
    } else if (is_blamed(l, node, ONEID_OTHER_RESTORE, &by)) {
        f = finding_add(l, FINDING_GENERATION_DIFFERS);
        finding_says(f,
                     CODED_AROUND(folder_of_other_restore, (2),
                                  "the folder of node %u is not of the same restore as that of %s"),
                     node, node_set_names(&by.nodes).text);
        finding_remedy(f, CODED_AROUND(node_reports_node, (3), "node %u reports: node %u %s"),
                       by.nodes.nodes[0], node, by.text);
    } else {
        check_outdated(l, node);
        return;
    }
    f->node = node;
}

static void say_forming(struct look *l, const struct oneid_node *n)
{
    struct node_set awaited = {0};
    for (size_t i = 0; i < n->n_awaited; i++)
        node_set_add(&awaited, n->awaited[i]->node);
    struct finding *f = finding_add(l, FINDING_CLUSTER_WAITS);
    f->node = n->node;
    finding_says(
        f, CODED_AROUND(new_folder_waits, (2), "node %u runs with a new folder, and waits for %s"),
        n->node, awaited.n ? node_set_names(&awaited).text : CODED(word_its_disk, "its disk"));
    finding_remedy(
        f,
        CODED(check_founding_network,
              "check the network between them, and their addresses in its cluster file; see "
              "hello_refused and link_refused in the log of node %u"),
        n->node);
}

static bool has_node_finding(const struct findings *f)
{
    for (size_t i = 0; i < f->n; i++) {
        if (f->list[i].node)
            return true;
    }
    return false;
}

void health_check_links(struct look *l)
{
    check_names(l);
    for (size_t i = 0; i < l->any->n_nodes; i++) {
        uint16_t node = l->any->nodes[i]->node;
        if (!cluster_status_is_idle(l->v, node))
            check_node(l, node);
        check_founding(l, node);
    }
    if (health_is_forming(l) && has_node_finding(l->out))
        return; /* all founders wait for the same cause */
    for (size_t i = 0; i < l->any->n_nodes; i++) {
        const struct oneid_node *n = cluster_status_heard(l->v, l->any->nodes[i]->node);
        if (n && n->is_forming)
            say_forming(l, n);
    }
}
