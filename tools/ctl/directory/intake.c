#include "intake.h"

#include "admin/account_password.h"

#include <base/file.h>
#include <cluster/config_node.h>
#include <formats/value.h>
#include <proto/directory.h>
#include <proto/source_check.h>

#include <stdlib.h>

enum { IN_FLIGHT = 32 };
enum outcome { ADDED, CHANGED, UNCHANGED, OUTCOMES };
static const char *const OUTCOME_NAMES[OUTCOMES] = {"added", "changed", "unchanged"};

struct item {
    struct oneid_entry_change change;
    uint64_t line; /* of a table; else 0 */
    enum outcome outcome;
    bool gets_password;
    struct new_password password;
    struct oneid_call *call;
};

struct intake {
    struct directory_access *d;
    const struct options *o;
    struct buf memory; /* of `items` */
    struct item *items;
    size_t n, counts[OUTCOMES];
    struct emit json;
};

/* --- reading --- */

/* A roster_cb. */
static void add(void *ctx, struct oneid_entry_change change, uint64_t line)
{
    struct intake *in = ctx;
    const struct oneid_directory_entry *old =
        directory_access_find(in->d, change.kind, change.name);
    struct item item = {.change = change,
                        .line = line,
                        .outcome = old ? CHANGED : ADDED,
                        .gets_password = in->o->generate && change.secret.len == 0};
    if (old && !item.gets_password && is_same_str(old->value, change.value) &&
        is_same_str(old->secret, change.secret))
        item.outcome = UNCHANGED;
    buf_put(&in->memory, &item, sizeof item);
    in->items = (void *)in->memory.data;
    in->n++;
}

/* An old file must not undo a later change of a password. */
static enum error_code add_account(struct intake *in, struct account a, struct error *err)
{
    struct cluster_source terms = account_terms(&a);
    if (source_check(&terms, schema_version_schema(in->d->schema), err) != ERR_OK)
        return error_wrap(err, "account %s", a.name);
    if (directory_access_find(in->d, ONEID_ENTRY_ACCOUNT, a.name))
        a.password = NULL;
    add(in, directory_access_account(in->d, &a), 0);
    return ERR_OK;
}

static enum error_code read_accounts(struct intake *in, struct bytes text, struct error *err)
{
    struct accounts *list = NULL;
    enum error_code rc = accounts_parse(in->o->args[1], text, &list, err);
    if (rc == ERR_OK && !in->o->dry_run && directory_access_need_secret(in->d) != EXIT_OK)
        rc = error_set(err, ERR_CONFIG, "accounts need gateways.secret");
    for (size_t i = 0; rc == ERR_OK && i < list->n; i++)
        rc = add_account(in, list->all[i], err);
    accounts_close(list);
    return rc;
}

/* Either key may be the revoked one, so the operator must choose. */
static enum error_code check_key(struct directory_access *d, const struct cluster_source *s,
                                 struct error *err)
{
    const struct oneid_directory_entry *e = directory_access_find(d, ONEID_ENTRY_SOURCE, s->name);
    struct cluster_source old;
    if (!e || (entry_read_source(e, &d->arena, &old, err) == ERR_OK &&
               memcmp(old.hash, s->hash, sizeof old.hash) == 0))
        return ERR_OK;
    return error_set(err, ERR_INVALID,
                     "source %s has another key in the directory. Delete it from the file; or, to "
                     "use the file's key, first run oneidctl directory remove source NAME",
                     s->name);
}

static enum error_code read_sources(struct intake *in, struct error *err)
{
    struct cluster_config *c = in->d->config;
    c->sources_file = in->o->args[1];
    c->n_sources = 0;
    enum error_code rc = cluster_config_read_sources(c, err);
    for (size_t i = 0; rc == ERR_OK && i < c->n_sources; i++) {
        rc = directory_access_check_source(in->d, &c->sources[i], err);
        if (rc == ERR_OK)
            rc = check_key(in->d, &c->sources[i], err);
        add(in, entry_of_source(&c->sources[i], &in->d->arena), 0);
    }
    return rc;
}

static enum error_code read_yaml(struct intake *in, struct error *err)
{
    static char text[CONFIG_FILE_MAX + 2];
    const char *path = in->o->args[1];
    struct config_doc *doc;
    size_t len;
    if (roster_has_options(in->o))
        return error_set(err, ERR_USAGE, "a YAML file takes only the option --dry-run");
    int sys = file_read_start(path, text, sizeof text, &len);
    if (sys != 0)
        return error_set_sys(err, ERR_IO, sys, "%s", path);
    if (len > CONFIG_FILE_MAX)
        return error_set(err, ERR_TOO_LARGE, "%s: expected at most 1 MiB", path);
    if (config_doc_open(path, bytes_of(text, len), &in->d->arena, &doc, err) != ERR_OK)
        return err->code;
    bool is_list = config_is_list(config_doc_root(doc));
    config_doc_close(doc);
    return is_list ? read_sources(in, err) : read_accounts(in, bytes_of(text, len), err);
}

static bool is_yaml(const char *path)
{
    const char *dot = strrchr(path, '.');
    return dot && (strcmp(dot, ".yml") == 0 || strcmp(dot, ".yaml") == 0);
}

static int by_name(const void *a, const void *b)
{
    const struct item *x = a, *y = b;
    int order = strcmp(x->change.name, y->change.name);
    return order ? order : (x->line > y->line) - (x->line < y->line);
}

static enum error_code check_items(struct intake *in, struct error *err)
{
    if (in->n == 0)
        return error_set(err, ERR_INVALID, "%s has no accounts or sources", in->o->args[1]);
    const struct directory_kind *kind = directory_kind(in->items->change.kind);
    size_t total = 0;
    qsort(in->items, in->n, sizeof *in->items, by_name);
    for (const struct item *it = in->items; it < in->items + in->n; it++) {
        total += it->outcome == ADDED;
        if (it == in->items || strcmp(it[-1].change.name, it->change.name) != 0)
            continue;
        if (!it->line)
            return error_set(err, ERR_INVALID, "source %s has two keys; keep one", it->change.name);
        return error_set(err, ERR_INVALID, "lines %llu and %llu have the same account; keep one",
                         (unsigned long long)it[-1].line, (unsigned long long)it->line);
    }
    for (size_t i = 0; i < in->d->n; i++)
        total += in->d->entries[i]->kind == in->items->change.kind;
    if (total > kind->entries_max)
        return error_set(err, ERR_TOO_LARGE, "that makes %zu %ss, and the directory holds %u",
                         total, kind->name, kind->entries_max);
    return ERR_OK;
}

/* --- writing --- */

static int start(struct intake *in, struct item *it)
{
    struct oneid_entry_change *c = &it->change;
    if (in->o->dry_run || it->outcome == UNCHANGED)
        return EXIT_OK;
    if (it->gets_password && account_password_get(in->o, &it->password) != EXIT_OK)
        return EXIT_PROBLEM;
    if (it->gets_password)
        c->secret = entry_seal(&in->d->secret, c->kind, c->name, bytes_of_str(it->password.hash),
                               &in->d->arena);
    it->call = directory_access_start(in->d, *c);
    return EXIT_OK;
}

static void show(struct intake *in, const struct item *it)
{
    const struct oneid_entry_change *c = &it->change;
    if (in->o->json) {
        emit_object(&in->json, NULL);
        emit_string(&in->json, "name", c->name);
        emit_string(&in->json, "outcome", OUTCOME_NAMES[it->outcome]);
        if (it->password.made[0])
            emit_string(&in->json, "password", it->password.made);
        emit_end(&in->json);
    } else if (in->o->dry_run) {
        (void)printf("%-9s  %s\n", OUTCOME_NAMES[it->outcome], c->value.data);
    } else if (it->password.made[0]) {
        (void)printf("%s,%s\n", c->name, it->password.made);
    }
}

static int finish(struct intake *in, struct item *it)
{
    if (it->call) {
        struct oneid_result *r = session_wait(it->call);
        bool ok = oneid_result_code(r) == ONEID_OK;
        if (!ok)
            complain("%s: %s", it->change.name, oneid_result_text(r));
        oneid_result_free(r);
        if (!ok)
            return EXIT_PROBLEM;
    }
    in->counts[it->outcome]++;
    show(in, it);
    if (!it->gets_password || fflush(stdout) == 0)
        return EXIT_OK;
    complain("the password of %s cannot be printed: give it a new one", it->change.name);
    return EXIT_PROBLEM;
}

/* A password is printed before the next is stored, so an interruption loses at most one. */
static int write_items(struct intake *in)
{
    size_t window = in->o->generate ? 1 : IN_FLIGHT, begun = 0, done = 0;
    int rc = EXIT_OK;
    while (done < begun || (rc == EXIT_OK && begun < in->n)) {
        if (rc == EXIT_OK && begun < in->n && begun - done < window) {
            rc = start(in, &in->items[begun]);
            begun += rc == EXIT_OK;
        } else if (finish(in, &in->items[done++]) != EXIT_OK) {
            rc = EXIT_PROBLEM;
        }
    }
    return rc;
}

static int write_and_tell(struct intake *in)
{
    if (in->o->json) {
        in->json = emit_begin(stdout);
        emit_array(&in->json, "entries");
    }
    int rc = write_items(in);
    if (in->o->json) {
        emit_end(&in->json);
        for (size_t i = 0; i < OUTCOMES; i++)
            emit_unsigned(&in->json, OUTCOME_NAMES[i], in->counts[i]);
        emit_end(&in->json);
    }
    complain("%s%zu added, %zu changed, %zu unchanged%s", in->o->dry_run ? "dry run: " : "",
             in->counts[ADDED], in->counts[CHANGED], in->counts[UNCHANGED],
             rc == EXIT_OK ? "" : "; run it again for the rest");
    if (is_yaml(in->o->args[1]))
        complain("note: a gateway's file wins by name, so remove them there afterwards");
    else if (!in->o->generate && in->counts[ADDED] > 0)
        complain("note: new accounts have no password: use single sign-on, or add --generate");
    return rc;
}

int intake_run(struct directory_access *d, const struct options *o)
{
    struct intake in = {.d = d, .o = o};
    struct error err;
    bool is_table = !is_yaml(o->args[1]);
    enum error_code code = is_table ? roster_read(d, o, add, &in, &err) : read_yaml(&in, &err);
    if (code == ERR_OK)
        code = check_items(&in, &err);
    if (code != ERR_OK)
        complain("nothing was changed: %s", err.msg);
    int rc = code == ERR_OK ? EXIT_OK : code == ERR_USAGE ? EXIT_USAGE : EXIT_PROBLEM;
    if (rc == EXIT_OK && is_table && !o->dry_run)
        rc = directory_access_need_secret(d);
    if (rc == EXIT_OK)
        rc = write_and_tell(&in);
    buf_free(&in.memory);
    return rc;
}
