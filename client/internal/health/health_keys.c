/* Health findings and warnings about the lists of allowed keys. */
#include "health_internal.h"

#include <base/coded.h>
#include <base/alloc.h>
#include <health/status.h>

#include <stdio.h>
#include <stdlib.h>

/* --- mistakes --- */

static void say_damaged(struct finding *f, const char *who, const char *mistake, bool is_stale)
{
    finding_says(
        f,
        is_stale
            ? CODED_AROUND(key_list_unusable, (1, 2),
                           "the list of allowed keys of %s is unusable, so the old one stays, with "
                           "keys that were revoked since: %s")
            : CODED_AROUND(key_list_bad_line, (1, 2),
                           "the list of allowed keys of %s has a bad line, which is left out: %s"),
        who, mistake);
    finding_remedy(f, CODED(correct_key_list,
                            "correct it; oneidctl key check on that machine lists all mistakes"));
}

static bool has_mistake(const struct reporter *r, const char *mistake)
{
    return strcmp(r->setup->keys_mistake, mistake) == 0;
}

/* The first process with this mistake; NULL: none. */
static const struct reporter *first_with(const struct reporters *all, const char *mistake)
{
    for (size_t i = 0; i < all->n; i++) {
        if (has_mistake(&all->list[i], mistake))
            return &all->list[i];
    }
    return NULL;
}

void health_check_keys(struct look *l)
{
    const struct reporters *all = l->reporters;
    const struct trust_list *here = l->v->allowed;
    for (const struct reporter *r = all->list; r < all->list + all->n; r++) {
        const char *mistake = r->setup->keys_mistake;
        struct roll who = {0};
        if (!mistake[0] || first_with(all, mistake) != r)
            continue;
        for (const struct reporter *other = r; other < all->list + all->n; other++) {
            if (has_mistake(other, mistake))
                roll_add(&who, other->name);
        }
        struct finding *f = finding_add(l, FINDING_KEYS_DAMAGED);
        f->node = r->node;
        f->router = r->router;
        say_damaged(f, who.text, mistake, r->setup->are_keys_stale);
    }
    if (here && here->n_mistakes > 0 && !first_with(all, here->mistakes[0].msg))
        say_damaged(finding_add(l, FINDING_KEYS_DAMAGED), CODED(word_this_machine, "this machine"),
                    here->mistakes[0].msg, false);
}

/* --- warnings --- */

/* A node that only the cluster file names is about to be added, unless a task has removed it. */
static bool is_unused(const struct cluster_status *v, const struct trusted *t)
{
    const struct cluster_config *c = v->config;
    unsigned node = trust_node_of_name(t->name);
    char name[KEY_NAME_MAX + 1];
    if (node && (!cluster_status_map(v) || cluster_status_place(v, (uint16_t)node)))
        return false;
    for (size_t i = 0; i < c->n_nodes; i++) {
        if (c->nodes[i].id == node)
            return cluster_status_removal(v, (uint16_t)node) != NULL;
    }
    for (size_t i = 0; i < c->n_routers; i++) {
        (void)snprintf(name, sizeof name, "router-%u", c->routers[i].id);
        if (strcmp(name, t->name) == 0)
            return false;
    }
    return true;
}

void health_warn_of_keys(const struct cluster_status *v, struct findings *f)
{
    if (!v->allowed)
        return;
    struct reporters *all = alloc_or_abort(sizeof *all);
    uint64_t digest = trust_digest(v->allowed);
    reporters_list(v, all);
    for (const struct reporter *r = all->list; r < all->list + all->n; r++) {
        if (r->setup->keys_digest != digest)
            warning_add(f, WARNING_KEYS_DIFFER, bytes_of_str(r->name));
    }
    free(all);
    if (status_is_rehearsal(v)) /* it may share its list with production */
        return;
    for (const struct trusted *t = v->allowed->keys; t < v->allowed->keys + v->allowed->n; t++) {
        if ((t->roles & ROLE_NODE) && is_unused(v, t))
            warning_add(f, WARNING_KEY_UNUSED, bytes_of_str(t->name));
    }
}
