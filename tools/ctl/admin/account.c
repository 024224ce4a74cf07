/* account: the people who may sign in at the console. */
#include "account_file.h"
#include "account_password.h"
#include "commands.h"
#include "session.h"

#include <base/emit.h>
#include <proto/grant.h>

#include <stdio.h>
#include <unistd.h>

/* One command's change of one account. */
struct change {
    const struct options *o;
    const struct cluster_config *config;
    char name[ACCOUNT_NAME_MAX + 1];
    enum account_role role; /* ACCOUNT_ROLES: not given */
    struct new_password password;
    struct buf permissions;
    struct account result; /* borrows from the list, and from the fields above */
};

/* --- showing --- */

static void emit_names(struct emit *e, const char *key, struct bytes names)
{
    emit_array(e, key);
    for (size_t at = 0, len; at < names.len; at += len + 1) {
        const uint8_t *comma = memchr(names.data + at, ',', names.len - at);
        len = (comma ? (size_t)(comma - names.data) : names.len) - at;
        emit_text(e, NULL, bytes_of(names.data + at, len));
    }
    emit_end(e);
}

/* Into an open object. */
static void emit_account(struct emit *e, const struct account *a)
{
    struct bytes names;
    emit_string(e, "name", a->name);
    emit_string(e, "role", ACCOUNT_ROLE_NAMES[a->role]);
    emit_bool(e, "has_password", a->password != NULL);
    for (enum grant_list list = 0; list < GRANT_LISTS; list++) {
        if (account_permission(a, grant_list_name(list), &names))
            emit_names(e, grant_list_name(list), names);
    }
}

static void print_account(const struct account *a)
{
    struct bytes names;
    (void)printf("%-24s %s%s", a->name, ACCOUNT_ROLE_NAMES[a->role],
                 a->password ? "" : "  (no password)");
    for (enum grant_list list = 0; list < GRANT_LISTS; list++) {
        if (account_permission(a, grant_list_name(list), &names))
            (void)printf("  %s=[%.*s]", grant_list_name(list), (int)names.len,
                         (const char *)names.data);
    }
    (void)putchar('\n');
}

static void show_all(const struct options *o, const char *path, const struct accounts *list)
{
    struct emit e;
    if (!o->json) {
        for (size_t i = 0; i < list->n; i++)
            print_account(&list->all[i]);
        if (list->n == 0)
            complain("note: %s has no accounts: see oneidctl account --help", path);
        return;
    }
    emit_init(&e, stdout);
    emit_object(&e, NULL);
    emit_string(&e, "path", path);
    emit_array(&e, "accounts");
    for (size_t i = 0; i < list->n; i++) {
        emit_object(&e, NULL);
        emit_account(&e, &list->all[i]);
        emit_end(&e);
    }
    emit_end(&e);
    emit_end(&e);
}

static void show_change(const struct change *c, const char *done)
{
    struct emit e;
    if (c->config->n_gateways > 1)
        complain("note: copy %s to the other machines that have a console",
                 c->config->accounts_file);
    if (!c->o->json) {
        (void)printf("%-9s ", done);
        print_account(&c->result);
        if (c->password.made[0])
            (void)printf("password  %s\n", c->password.made);
        return;
    }
    emit_init(&e, stdout);
    emit_object(&e, NULL);
    emit_string(&e, "outcome", done);
    emit_account(&e, &c->result);
    if (c->password.made[0])
        emit_string(&e, "password", c->password.made);
    emit_end(&e);
}

/* --- permissions --- */

/* Drops the brackets and the spaces that the list of allowed keys permits. */
static void put_names(const char *text, struct buf *out)
{
    for (bool is_first = true; *(text += strspn(text, "[], ")); is_first = false) {
        size_t len = strcspn(text, ",]"), kept = len;
        while (text[kept - 1] == ' ')
            kept--;
        if (!is_first)
            buf_put_u8(out, ',');
        buf_put(out, text, kept);
        text += len;
    }
}

/* A list that the command does not give stays as it is. */
static enum error_code set_permissions(struct change *c, struct account *a, struct error *err)
{
    const struct options *o = c->o;
    const char *const given[GRANT_LISTS] = {o->fields, o->mask, o->write, o->watch};
    struct buf *text = &c->permissions;
    struct grant *grant = NULL;
    buf_reset(text);
    for (enum grant_list list = 0; list < GRANT_LISTS; list++) {
        const char *key = grant_list_name(list);
        struct bytes kept = {0};
        if (given[list] && strchr(given[list], '\n'))
            return error_set(err, ERR_USAGE, "--%s: expected names on one line", key);
        if (!given[list] && (o->unrestricted || !account_permission(a, key, &kept)))
            continue;
        buf_put(text, key, strlen(key));
        buf_put_u8(text, '=');
        buf_put(text, kept.data, kept.len);
        put_names(given[list] ? given[list] : "", text);
        buf_put_u8(text, '\n');
    }
    enum error_code rc = grant_parse(buf_bytes(text), NULL, &grant, err);
    rc = rc == ERR_OK ? grant_check(grant, &c->config->schema, err)
                      : error_wrap(err, "permissions: expected");
    grant_drop(grant);
    buf_put_u8(text, '\0');
    a->permissions = text->len > 1 ? (const char *)text->data : NULL;
    return rc == ERR_OK ? rc : ERR_USAGE;
}

/* --- verbs --- */

enum { NEW = 1, TERMS = 2, PASSWORD = 4, GONE = 8 };

static const struct verb {
    const char *name, *usage, *done;
    unsigned changes;
} VERBS[] = {
    {"list", "", NULL, 0},
    {"add", "NAME --role agent|analyst|admin [permissions] [one way to give the password]", "added",
     NEW | TERMS | PASSWORD},
    {"set", "NAME [--role agent|analyst|admin] [--unrestricted] [permissions]", "changed", TERMS},
    {"password", "NAME [--password-stdin | --generate | --no-password]", "changed", PASSWORD},
    {"remove", "NAME", "removed", GONE},
};
enum { N_VERBS = sizeof VERBS / sizeof *VERBS };

static enum error_code apply(const struct verb *v, struct change *c, struct accounts *list,
                             struct error *err)
{
    struct account *a = accounts_find(list, c->name);
    if (a && v->changes & NEW)
        return error_set(err, ERR_CONFLICT, "%s is there already: see oneidctl account set",
                         c->name);
    if (!a && !(v->changes & NEW))
        return error_set(err, ERR_NOT_FOUND, "there is no account %s: see oneidctl account list",
                         c->name);
    if (!a) {
        a = &list->all[list->n++];
        *a = (struct account){.name = c->name};
    }
    if (c->role != ACCOUNT_ROLES)
        a->role = c->role;
    if (v->changes & PASSWORD)
        a->password = c->password.hash[0] ? c->password.hash : NULL;
    enum error_code rc = v->changes & TERMS ? set_permissions(c, a, err) : ERR_OK;
    c->result = *a;
    if (v->changes & GONE)
        memmove(a, a + 1, (size_t)(list->all + --list->n - a) * sizeof *a);
    return rc;
}

/* `lock` -1: only tries it. Returns the exit status. */
static int run_verb(const struct verb *v, struct change *c, int lock)
{
    const char *path = c->config->accounts_file;
    struct accounts *list = NULL;
    struct error err;
    enum error_code rc = accounts_open(path, &list, &err);
    if (rc == ERR_OK && v->changes)
        rc = apply(v, c, list, &err);
    if (rc == ERR_OK && lock >= 0)
        rc = account_file_replace(path, lock, list, &err);
    if (rc != ERR_OK)
        complain("%s", err.msg);
    else if (!v->changes)
        show_all(c->o, path, list);
    else if (lock >= 0)
        show_change(c, v->done);
    accounts_close(list);
    return rc == ERR_OK ? EXIT_OK : rc == ERR_USAGE ? EXIT_USAGE : EXIT_PROBLEM;
}

/* Nobody types a password for a change that must fail, or while others wait for the lock. */
static int run_change(const struct verb *v, struct change *c)
{
    struct error err;
    int rc = run_verb(v, c, -1);
    if (rc == EXIT_OK && v->changes & PASSWORD)
        rc = account_password_get(c->o, &c->password);
    if (rc != EXIT_OK)
        return rc;
    int lock = account_file_lock(c->config->accounts_file, &err);
    if (lock < 0) {
        complain("%s", err.msg);
        return EXIT_PROBLEM;
    }
    rc = run_verb(v, c, lock);
    (void)close(lock);
    return rc;
}

static bool fits(const struct verb *v, const struct change *c)
{
    const struct options *o = c->o;
    bool has_terms = o->role || o->fields || o->mask || o->write || o->watch || o->unrestricted;
    int ways = o->password_stdin + o->generate + o->no_password;
    return o->n_args == (v->changes ? 2U : 1U) && has_terms == ((v->changes & TERMS) != 0) &&
           ways <= ((v->changes & PASSWORD) != 0) &&
           (c->role != ACCOUNT_ROLES || !(o->role || v->changes & NEW));
}

int run_account(const struct options *o)
{
    struct change c = {.o = o};
    const struct verb *v = VERBS;
    while (v < VERBS + N_VERBS && strcmp(v->name, o->args[0]) != 0)
        v++;
    while (c.role < ACCOUNT_ROLES && !(o->role && strcmp(o->role, ACCOUNT_ROLE_NAMES[c.role]) == 0))
        c.role++;
    if (v == VERBS + N_VERBS) {
        complain("account: unknown verb %.40s (try: oneidctl account --help)", o->args[0]);
        return EXIT_USAGE;
    }
    if (!fits(v, &c)) {
        complain("usage: oneidctl account %s %s", v->name, v->usage);
        return EXIT_USAGE;
    }
    if (v->changes && !account_name_fold(bytes_of_str(o->args[1]), c.name)) {
        complain("account: a name has " ACCOUNT_NAME_RULE);
        return EXIT_USAGE;
    }
    struct cluster_config *config = session_config(o);
    int rc = EXIT_PROBLEM;
    c.config = config;
    if (config && !config->accounts_file)
        complain("%s names no file of accounts: add the line `accounts: ./keys/accounts.yml`",
                 config->path);
    else if (config)
        rc = v->changes ? run_change(v, &c) : run_verb(v, &c, -1);
    cluster_config_close(config);
    buf_free(&c.permissions);
    return rc;
}
