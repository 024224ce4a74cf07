#include "access.h"

#include <cluster/password.h>
#include <proto/source_check.h>

#include <stdlib.h>

/* --- reading --- */

static const struct oneid_directory_entry *entry_at(const void *element)
{
    return *(const struct oneid_directory_entry *const *)element;
}

static int by_name(const void *a, const void *b)
{
    const struct oneid_directory_entry *x = entry_at(a), *y = entry_at(b);
    return x->kind == y->kind ? strcmp(x->name, y->name) : x->kind < y->kind ? -1 : 1;
}

static int by_name_and_version(const void *a, const void *b)
{
    uint64_t x = entry_at(a)->version, y = entry_at(b)->version;
    int order = by_name(a, b);
    return order ? order : (x > y) - (x < y);
}

/* An entry that has changed between two pages comes twice. */
static void keep_newest(struct directory_access *d)
{
    const struct oneid_directory_entry **all = d->entries = (void *)d->pointers.data;
    size_t n = d->pointers.len / sizeof(void *);
    if (n > 0)
        qsort((void *)all, n, sizeof(void *), by_name_and_version);
    for (size_t i = 0; i < n; i++) {
        if (!all[i]->removed && (i + 1 == n || by_name((void *)&all[i], (void *)&all[i + 1]) != 0))
            all[d->n++] = all[i];
    }
}

int directory_access_read(struct directory_access *d, struct oneid_client *client)
{
    for (const struct oneid_entries *page = NULL; !page || page->more;) {
        void *r = session_wait(oneid_directory_changes(client, page ? page->cursor : NULL, 0));
        buf_put(&d->pages, (const void *)&r, sizeof r);
        if (!(page = oneid_result_entries(r)))
            return result_check(r);
        if (page->from_start)
            buf_reset(&d->pointers);
        buf_put(&d->pointers, (const void *)page->entries, page->n_entries * sizeof(void *));
    }
    keep_newest(d);
    return EXIT_OK;
}

/* With the event of automations, which permissions may name. */
static int read_schema(struct directory_access *d)
{
    struct error err;
    struct oneid_result *r = session_wait(oneid_schema_get(d->session.client, 0));
    const struct oneid_schema *s = oneid_result_schema(r);
    int rc = result_check(r);
    if (s &&
        schema_version_open_with(s->version, bytes_of_str(s->text),
                                 bytes_of_str(s->built_in_events), &d->schema, &err) != ERR_OK) {
        complain("%s", err.msg);
        rc = EXIT_PROBLEM;
    }
    oneid_result_free(r);
    return rc;
}

int directory_access_open(struct directory_access *d, const struct options *o)
{
    d->config = session_config(o);
    int rc = d->config ? session_open(&d->session, o) : EXIT_PROBLEM;
    if (rc == EXIT_OK)
        rc = read_schema(d);
    return rc == EXIT_OK ? directory_access_read(d, d->session.client) : rc;
}

void directory_access_close(struct directory_access *d)
{
    void **pages = (void *)d->pages.data;
    for (size_t i = 0; i < d->pages.len / sizeof *pages; i++)
        oneid_result_free(pages[i]);
    buf_free(&d->pages);
    buf_free(&d->pointers);
    arena_close(&d->arena);
    password_wipe(&d->secret, sizeof d->secret);
    schema_version_drop(d->schema);
    cluster_config_close(d->config);
    if (d->session.client || d->session.config)
        session_close(&d->session);
}

const struct oneid_directory_entry *directory_access_find(const struct directory_access *d,
                                                          enum oneid_entry_kind kind,
                                                          const char *name)
{
    const struct oneid_directory_entry sought = {.kind = kind, .name = name}, *key = &sought;
    const void *found =
        d->n ? bsearch((void *)&key, (void *)d->entries, d->n, sizeof(void *), by_name) : NULL;
    return found ? entry_at(found) : NULL;
}

size_t directory_access_count_suspended(const struct directory_access *d)
{
    size_t n = 0;
    for (size_t i = 0; i < d->n; i++)
        n += d->entries[i]->suspended;
    return n;
}

/* --- the secret --- */

/* `s` NULL: all that have a secret. */
static size_t count_unreadable(struct directory_access *d, const struct gateways_secret *s)
{
    struct bytes clear;
    struct error err;
    size_t n = 0;
    for (size_t i = 0; i < d->n; i++)
        n += d->entries[i]->secret.len > 0 &&
             entry_unseal(s, d->entries[i], &d->arena, &clear, &err) != ERR_OK;
    return n;
}

static enum error_code make_secret(struct directory_access *d, const char *path, struct error *err)
{
    if (count_unreadable(d, NULL) > 0)
        return error_set(err, ERR_NOT_FOUND,
                         "%s is missing, and the directory has secrets: copy it from a gateway. If "
                         "it is lost, see oneidctl directory --help",
                         path);
    if (gateways_secret_make(d->config, err) != ERR_OK)
        return err->code;
    complain("note: made %s. Copy it to each gateway and operator; no backup has it", path);
    return gateways_secret_read(d->config, &d->secret, err);
}

int directory_access_need_secret(struct directory_access *d)
{
    char path[GATEWAYS_SECRET_PATH_SIZE];
    struct error err;
    gateways_secret_path(d->config, path);
    enum error_code rc = gateways_secret_read(d->config, &d->secret, &err);
    if (rc == ERR_NOT_FOUND)
        rc = make_secret(d, path, &err);
    if (rc != ERR_OK) {
        complain("%s", err.msg);
        return EXIT_PROBLEM;
    }
    size_t n = count_unreadable(d, &d->secret);
    if (n > 0)
        complain("warning: %s cannot decrypt %zu of the directory's secrets. Gateways and "
                 "operators need the same file",
                 path, n);
    return EXIT_OK;
}

/* --- writing --- */

struct oneid_call *directory_access_start(struct directory_access *d,
                                          struct oneid_entry_change change)
{
    const struct oneid_directory_entry *old = directory_access_find(d, change.kind, change.name);
    change.size = sizeof change;
    change.replaces = old ? old->version : 0;
    return oneid_directory_set(d->session.client, &change, 0);
}

static bool is_in_file(struct cluster_config *c, enum oneid_entry_kind kind, const char *name)
{
    struct accounts *list = NULL;
    struct error err;
    bool is = kind == ONEID_ENTRY_ACCOUNT && c->accounts_file &&
              accounts_open(c->accounts_file, &list, &err) == ERR_OK && accounts_find(list, name);
    accounts_close(list);
    if (kind != ONEID_ENTRY_SOURCE || cluster_config_read_sources(c, &err) != ERR_OK)
        return is;
    for (size_t i = 0; i < c->n_sources; i++)
        is = is || strcmp(c->sources[i].name, name) == 0;
    return is;
}

int directory_access_write(struct directory_access *d, struct oneid_entry_change change)
{
    struct oneid_result *r = session_wait(directory_access_start(d, change));
    const struct oneid_entries *now = oneid_result_entries(r);
    int rc = result_check(r);
    if (now && now->n_entries > 0 && now->entries[0]->suspended)
        complain("note: it stays suspended until oneidctl directory resume");
    if (now && is_in_file(d->config, change.kind, change.name))
        complain("warning: this machine's file has %s too, and gateways use that one", change.name);
    oneid_result_free(r);
    return rc;
}

struct oneid_entry_change directory_access_account(struct directory_access *d,
                                                   const struct account *a)
{
    struct oneid_entry_change change = entry_of_account(&d->secret, a, &d->arena);
    const struct oneid_directory_entry *old = directory_access_find(d, change.kind, a->name);
    if (old && !a->password)
        change.secret = old->secret;
    return change;
}

enum error_code directory_access_check_source(const struct directory_access *d,
                                              const struct cluster_source *s, struct error *err)
{
    if (source_check(s, schema_version_schema(d->schema), err) != ERR_OK)
        return error_wrap(err, "source %s", s->name);
    return entry_check_source(s, err);
}

static int add_source(struct directory_access *d, const struct cluster_source *s)
{
    struct error err;
    if (directory_access_check_source(d, s, &err) != ERR_OK) {
        complain("%s", err.msg);
        return EXIT_USAGE;
    }
    if (directory_access_find(d, ONEID_ENTRY_SOURCE, s->name)) {
        complain("%s is there already: see oneidctl directory remove source %s", s->name, s->name);
        return EXIT_PROBLEM;
    }
    return directory_access_write(d, entry_of_source(s, &d->arena));
}

int directory_access_add_source(const struct options *o, const struct cluster_source *s)
{
    struct directory_access d = {0};
    int rc = directory_access_open(&d, o);
    if (rc == EXIT_OK)
        rc = add_source(&d, s);
    directory_access_close(&d);
    return rc;
}
