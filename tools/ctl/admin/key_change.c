/* key add, key revoke, and the key of a node that has left. */
#include "key.h"

#include "key_file.h"
#include "keygen.h"
#include "session.h"
#include "health/probe.h"

#include <base/clock.h>
#include <base/iso_time.h>

#include <stdio.h>

enum { ASK_MS = 3000 };

#define COPY_IT "copy %s to every other machine of the cluster; processes reload it within a second"

struct change {
    struct key_file file;
    struct buf text;         /* the new one */
    struct trust_list *list; /* of `text` */
};

static enum error_code change_open(struct change *ch, const struct cluster_config *c,
                                   struct error *err)
{
    *ch = (struct change){0};
    return key_file_open(&ch->file, c->security.allowed, true, err);
}

static void change_close(struct change *ch)
{
    key_file_close(&ch->file);
    buf_free(&ch->text);
    trust_free(ch->list);
}

static enum error_code scan(struct change *ch, struct error *err)
{
    return trust_scan(ch->file.path, buf_bytes(&ch->text), &ch->list, err);
}

/* Names the keys of `list` that `other` lacks. `e` NULL: as text. */
static void tell_missing(struct emit *e, const char *verb, const struct trust_list *list,
                         const struct trust_list *other)
{
    if (e)
        emit_array(e, verb);
    for (const struct trusted *t = list->keys; t < list->keys + list->n; t++) {
        if (trust_find(other, t->key))
            continue;
        if (!e) {
            (void)printf("%s %s, fingerprint %s\n", verb, t->name, t->fingerprint);
            continue;
        }
        emit_object(e, NULL);
        key_emit(e, t);
        emit_end(e);
    }
    if (e)
        emit_end(e);
}

static void tell(const struct options *o, const struct change *ch, bool has_changed)
{
    struct emit json, *e = o->json ? &json : NULL;
    if (e) {
        *e = emit_begin(stdout);
        emit_string(e, "path", ch->file.path);
        emit_bool(e, "changed", has_changed);
    }
    tell_missing(e, "added", ch->list, ch->file.list);
    tell_missing(e, "revoked", ch->file.list, ch->list);
    if (e)
        emit_end(e);
    if (ch->list->n_mistakes > 0)
        complain("note: the list has a bad line: %s", ch->list->mistakes[0].msg);
    if (has_changed)
        complain("note: " COPY_IT, ch->file.path);
    else
        complain("note: the list has that already");
}

/* Writes the new text if `rc` allows, reports, and closes the change. */
static int finish(const struct options *o, struct change *ch, enum error_code rc, struct error *err)
{
    bool has_changed = !bytes_equal(buf_bytes(&ch->text), buf_bytes(&ch->file.text));
    if (rc == ERR_OK && has_changed)
        rc = key_file_replace(&ch->file, buf_bytes(&ch->text), err);
    if (rc == ERR_OK)
        tell(o, ch, has_changed);
    else
        complain("%s", err->msg);
    change_close(ch);
    return rc == ERR_OK ? EXIT_OK : EXIT_PROBLEM;
}

/* --- add --- */

static void append_line(struct buf *text, struct bytes line)
{
    if (text->len > 0 && text->data[text->len - 1] != '\n')
        buf_put_u8(text, '\n');
    buf_put(text, line.data, line.len);
    if (line.data[line.len - 1] != '\n')
        buf_put_u8(text, '\n');
}

static enum error_code add_key(const struct options *o, const struct cluster_config *c,
                               struct change *ch, struct trusted *t, struct bytes line,
                               struct error *err)
{
    const struct trusted *listed = trust_find(ch->file.list, t->key);
    if (listed) {
        struct trusted old = *listed;
        if (trust_digest(&(struct trust_list){.keys = &old, .n = 1}) ==
            trust_digest(&(struct trust_list){.keys = t, .n = 1}))
            return ERR_OK;
        return error_set(err, ERR_CONFLICT, "line %u has the key of %s with other terms: edit it",
                         listed->line, t->name);
    }
    if (!o->force && key_text_has_revoked(buf_bytes(&ch->file.text), t->key))
        return error_set(err, ERR_CONFLICT,
                         "this key of %s was revoked: make a new one, or use --force", t->name);
    if (grant_check(t->grant, &c->schema, err) != ERR_OK)
        return error_wrap(err, "%s", t->name);
    append_line(&ch->text, line);
    return ERR_OK;
}

static enum error_code add_lines(const struct options *o, const struct cluster_config *c,
                                 struct change *ch, const char *path, struct bytes lines,
                                 struct error *err)
{
    struct trust_list *added = NULL;
    struct bytes rest = key_text_body(lines);
    struct key_words w;
    enum error_code rc = trust_parse(path, lines, &added, err);
    if (rc != ERR_OK)
        return rc;
    if (added->n == 0)
        rc = error_set(err, ERR_CONFIG, "%s: expected a key's line, as in NAME.pub", path);
    buf_put(&ch->text, ch->file.text.data, ch->file.text.len);
    for (size_t line = 1, i = 0; rc == ERR_OK && i < added->n && key_text_next(&rest, &w); line++) {
        if (added->keys[i].line == line)
            rc = add_key(o, c, ch, &added->keys[i++], w.line, err);
    }
    if (rc == ERR_OK)
        rc = scan(ch, err);
    for (size_t i = 0; rc == ERR_OK && i < added->n; i++) {
        if (!trust_find(ch->list, added->keys[i].key))
            rc = error_set(err, ERR_CONFLICT,
                           "a bad line has the key of %s: see oneidctl key check, and correct it",
                           added->keys[i].name);
    }
    trust_free(added);
    return rc;
}

int key_add(const struct options *o, const struct cluster_config *c)
{
    struct change ch;
    struct buf lines = {0};
    struct error err;
    const char *path = o->name ? "the new key" : o->args[1];
    enum error_code rc = change_open(&ch, c, &err);
    int made = rc == ERR_OK && o->name ? keygen_make_named(o, c, &lines) : EXIT_OK;
    if (made != EXIT_OK) {
        change_close(&ch);
        return made;
    }
    if (rc == ERR_OK && !o->name)
        rc = key_read_file(path, TRUST_FILE_MAX, &lines, &err);
    if (rc == ERR_OK)
        rc = add_lines(o, c, &ch, path, buf_bytes(&lines), &err);
    buf_free(&lines);
    return finish(o, &ch, rc, &err);
}

/* --- revoke --- */

static enum error_code revoke_lines(struct change *ch, const char *who, bool takes_all,
                                    struct error *err)
{
    size_t n = key_text_revoke(buf_bytes(&ch->file.text), who,
                               iso_time_stamp(clock_wall_ms(), ISO_MILLISECONDS).text, &ch->text);
    if (n == 0)
        return error_set(err, ERR_NOT_FOUND,
                         "the list has no key with the name or fingerprint %.64s: see oneidctl key "
                         "list",
                         who);
    enum error_code rc = scan(ch, err);
    if (rc == ERR_OK && ch->list->n == 0) /* processes would keep their old list */
        return error_set(err, ERR_CONFLICT, "a list needs at least one key");
    if (rc == ERR_OK && !takes_all && ch->list->n + 1 < ch->file.list->n)
        return error_set(err, ERR_CONFLICT,
                         "that would revoke %zu keys: give a fingerprint, or --all",
                         ch->file.list->n - ch->list->n);
    return rc;
}

static bool revokes_server(const struct change *ch)
{
    const struct trust_list *before = ch->file.list;
    for (size_t i = 0; i < before->n; i++) {
        if ((before->keys[i].roles & ROLE_NODE) && !trust_find(ch->list, before->keys[i].key))
            return true;
    }
    return false;
}

static enum error_code guard(const struct options *o, const struct cluster_config *c,
                             const struct change *ch, struct error *err)
{
    static struct cluster_status v; /* large */
    struct options quick = *o;
    struct error why;
    if (!o->has_deadline)
        quick.deadline_ms = ASK_MS;
    if (revokes_server(ch))
        (void)cluster_status_open(&v, &quick, false);
    enum error_code rc = key_guard(ch->file.list, ch->list, c, &v, &why);
    cluster_status_close(&v);
    return rc == ERR_OK ? rc : error_set(err, rc, "%s; --force revokes it anyway", why.msg);
}

int key_revoke(const struct options *o, const struct cluster_config *c)
{
    struct change ch;
    struct error err;
    enum error_code rc = change_open(&ch, c, &err);
    if (rc == ERR_OK)
        rc = revoke_lines(&ch, o->args[1], o->all, &err);
    if (rc == ERR_OK && !o->force)
        rc = guard(o, c, &ch, &err);
    return finish(o, &ch, rc, &err);
}

/* --- nodes that leave --- */

static bool is_trusted(const struct cluster_config *c, const char *name)
{
    struct trust_list *t = NULL;
    if (!c || c->security.plain || trust_read(c->security.allowed, &t, NULL) != ERR_OK)
        return false;
    bool is_listed = key_list_has_name(t, name);
    trust_free(t);
    return is_listed;
}

void key_advise_revoking(const struct cluster_config *c, uint16_t node, bool has_left)
{
    char name[KEY_NAME_MAX + 1];
    (void)snprintf(name, sizeof name, "node-%u", node);
    if (is_trusted(c, name))
        complain("note: the key of node %u stays trusted; %sstop the node and run: oneidctl key "
                 "revoke %s",
                 node, has_left ? "" : "when the task is done, ", name);
}

void key_revoke_lost(const struct cluster_config *c, uint16_t node)
{
    char name[KEY_NAME_MAX + 1];
    struct change ch;
    struct error err;
    (void)snprintf(name, sizeof name, "node-%u", node);
    if (!is_trusted(c, name))
        return;
    enum error_code rc = change_open(&ch, c, &err);
    if (rc == ERR_OK)
        rc = revoke_lines(&ch, name, true, &err);
    if (rc == ERR_OK)
        rc = key_file_replace(&ch.file, buf_bytes(&ch.text), &err);
    change_close(&ch);
    if (rc != ERR_OK) {
        complain("note: %s", err.msg);
        key_advise_revoking(c, node, true);
        return;
    }
    complain("note: the key of node %u is revoked here. If its machine had a router or a gateway, "
             "revoke their keys too: oneidctl key revoke NAME",
             node);
    complain("note: then " COPY_IT, c->security.allowed);
}
