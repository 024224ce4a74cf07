/* Decides whether keys may be revoked. */
#include "key.h"

#include <base/alloc.h>
#include <health/reporters.h>
#include <health/status.h>

#include <stdio.h>
#include <stdlib.h>

/* True: an unrestricted admin that is no gateway. */
static bool key_is_operator(const struct trusted *t)
{
    return (t->roles & ROLE_ADMIN) && !t->grant &&
           strncmp(t->name, "gateway-", strlen("gateway-")) != 0;
}

bool key_list_has_operator(const struct trust_list *t)
{
    for (size_t i = 0; i < t->n; i++) {
        if (key_is_operator(&t->keys[i]))
            return true;
    }
    return false;
}

bool key_list_has_name(const struct trust_list *t, const char *name)
{
    for (size_t i = 0; i < t->n; i++) {
        if (strcmp(t->keys[i].name, name) == 0)
            return true;
    }
    return false;
}

bool key_process_name(const struct cluster_config *c, size_t i, char out[KEY_NAME_MAX + 1])
{
    size_t n_servers = c->n_nodes + c->n_routers;
    if (i < c->n_nodes)
        (void)snprintf(out, KEY_NAME_MAX + 1, "node-%u", c->nodes[i].id);
    else if (i < n_servers)
        (void)snprintf(out, KEY_NAME_MAX + 1, "router-%u", c->routers[i - c->n_nodes].id);
    else if (i < n_servers + c->n_gateways)
        (void)snprintf(out, KEY_NAME_MAX + 1, "gateway-%u", c->gateways[i - n_servers].id);
    return i < n_servers + c->n_gateways;
}

static bool is_in_file(const struct cluster_config *c, const char *name)
{
    char of_process[KEY_NAME_MAX + 1];
    for (size_t i = 0; key_process_name(c, i, of_process); i++) {
        if (strcmp(of_process, name) == 0)
            return true;
    }
    return false;
}

static bool is_running_with(const struct cluster_status *v, const struct trusted *t)
{
    struct reporters *all = alloc_or_abort(sizeof *all);
    bool is_used = false;
    reporters_list(v, all);
    for (size_t i = 0; i < all->n; i++)
        is_used |= strcmp(all->list[i].setup->fingerprint, t->fingerprint) == 0;
    free(all);
    return is_used;
}

static bool is_running_with_other(const struct cluster_status *v, const struct trust_list *after,
                                  const char *name)
{
    for (const struct trusted *t = after->keys; t < after->keys + after->n; t++) {
        if (strcmp(t->name, name) == 0 && is_running_with(v, t))
            return true;
    }
    return false;
}

static bool has_backup_key(const struct trust_list *t)
{
    for (size_t i = 0; i < t->n; i++) {
        if (t->keys[i].roles & ROLE_BACKUP)
            return true;
    }
    return false;
}

static enum error_code check_key(const struct trusted *t, const struct trust_list *after,
                                 const struct cluster_config *c, const struct cluster_status *v,
                                 struct error *err)
{
    uint16_t node = (uint16_t)trust_node_of_name(t->name);
    if ((t->roles & ROLE_NODE) && status_is_rehearsal(v))
        return error_set(err, ERR_CONFLICT,
                         "this cluster is a rehearsal, and production may need the key of %s",
                         t->name);
    if (key_is_operator(t) && !key_list_has_operator(after))
        return error_set(err, ERR_CONFLICT, "%s is the last admin: add another one first", t->name);
    if ((t->roles & ROLE_BACKUP) && !has_backup_key(after))
        return error_set(err, ERR_CONFLICT, "%s is the last key for backups: add another one first",
                         t->name);
    if (key_list_has_name(after, t->name) && (t->roles & ROLE_NODE) && is_running_with(v, t))
        return error_set(err, ERR_CONFLICT,
                         "%s runs with this key: restart it with its other key first", t->name);
    bool is_in_map = node && cluster_status_place(v, node);
    bool is_named = (!node || !cluster_status_map(v)) && is_in_file(c, t->name);
    if (key_list_has_name(after, t->name)) {
        if ((t->roles & ROLE_NODE) && (is_in_map || is_named) &&
            !is_running_with_other(v, after, t->name))
            return error_set(err, ERR_CONFLICT,
                             "%s does not say which key it runs with: see oneidctl check", t->name);
        return ERR_OK;
    }
    if (is_in_map)
        return error_set(
            err, ERR_CONFLICT,
            "node %u is in the cluster: remove or replace it first, or add its new key", node);
    if (is_named)
        return error_set(err, ERR_CONFLICT,
                         "%s is in the cluster file: take it out first, or add its new key",
                         t->name);
    return ERR_OK;
}

enum error_code key_guard(const struct trust_list *before, const struct trust_list *after,
                          const struct cluster_config *c, const struct cluster_status *v,
                          struct error *err)
{
    enum error_code rc = ERR_OK;
    for (size_t i = 0; i < before->n && rc == ERR_OK; i++) {
        if (!trust_find(after, before->keys[i].key))
            rc = check_key(&before->keys[i], after, c, v, err);
    }
    return rc;
}
