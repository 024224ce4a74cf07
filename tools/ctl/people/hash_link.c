/* Lists the people who have a hashed value, page by page, and has a router link each value with its
 * hashes. Every step may be repeated, and events go on meanwhile. */
#include "hash.h"

#include "interrupt.h"

#include <base/clock.h>
#include <base/emit.h>
#include <cluster/hashed.h>
#include <oneid/people.h>

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { PAGE = 1000, BEGUN_MAX = 5, ASK_MS = 2000, PROGRESS_MS = 500, LOGGED_PROGRESS_MS = 10000 };

struct linking {
    struct oneid_client *client;
    const char *names[HASHED_MAX]; /* of the namespaces that have a hash */
    size_t n_names;
    struct buf values; /* of a page: index into `names`, value */
    struct buf cursor; /* after the finished pages, with its NUL */
    size_t open;       /* calls */
    enum oneid_code code;
    char text[256];
    uint64_t total, people, linked, refused, uncertain;
    msec_t shown_ms;
};

static size_t find_name(const struct linking *l, const char *name)
{
    size_t i = 0;
    while (i < l->n_names && strcmp(l->names[i], name) != 0)
        i++;
    return i;
}

static void fail(struct linking *l, enum oneid_code code, const char *text)
{
    if (l->code != ONEID_OK)
        return;
    l->code = code;
    (void)snprintf(l->text, sizeof l->text, "%s", text);
}

/* --- a page --- */

/* A person may have been erased meanwhile. */
static void on_profile(void *ctx, const struct oneid_result *r)
{
    struct linking *l = ctx;
    const struct oneid_profile *p = oneid_result_profile(r);
    l->open--;
    if (!p && oneid_result_code(r) != ONEID_ERR_NOT_FOUND)
        fail(l, oneid_result_code(r), oneid_result_text(r));
    for (size_t i = 0; p && i < p->n_ids; i++) {
        size_t at = find_name(l, p->ids[i].ns);
        if (at == l->n_names)
            continue;
        buf_put_u8(&l->values, (uint8_t)at);
        buf_put_bytes(&l->values, bytes_of(p->ids[i].value.data, p->ids[i].value.len));
    }
}

/* A value may have been freed meanwhile, or blocked since it was linked. */
static void on_linked(void *ctx, const struct oneid_result *r)
{
    struct linking *l = ctx;
    enum oneid_code code = oneid_result_code(r);
    l->open--;
    if (code == ONEID_OK) {
        l->linked++;
        l->refused += oneid_result_outcome(r)->n_refused;
    } else if (code != ONEID_ERR_NOT_FOUND && code != ONEID_ERR_INVALID) {
        fail(l, code, oneid_result_text(r));
    }
}

/* Reads the person if `id` is NULL. */
static void start(struct linking *l, uint64_t person, const struct oneid_identity *id)
{
    enum oneid_code rc;
    while ((rc = oneid_then(interrupt_cover(id ? oneid_link_hashes(l->client, id, 0)
                                               : oneid_get(l->client, NULL, person, 0)),
                            id ? on_linked : on_profile, l)) == ONEID_ERR_BUSY &&
           l->open > 0)
        (void)oneid_poll(l->client, -1);
    if (rc == ONEID_OK)
        l->open++;
    else
        fail(l, rc, oneid_error_text());
}

static void await_calls(struct linking *l)
{
    while (l->open > 0)
        (void)oneid_poll(l->client, -1);
}

static void link_page(struct linking *l, const struct oneid_members *page)
{
    buf_reset(&l->values);
    for (size_t i = 0; i < page->n_one_ids && l->code == ONEID_OK; i++)
        start(l, page->one_ids[i], NULL);
    await_calls(l);
    struct reader r = reader_of(buf_bytes(&l->values));
    while (reader_left(&r) > 0 && l->code == ONEID_OK) {
        const char *ns = l->names[reader_u8(&r)];
        struct bytes value = reader_bytes(&r);
        start(l, 0, &(struct oneid_identity){ns, {(const char *)value.data, value.len}});
    }
    await_calls(l);
}

/* --- the listing --- */

static void show_progress(struct linking *l, bool is_last)
{
    bool is_terminal = isatty(STDERR_FILENO) == 1;
    msec_t now = clock_mono_ms();
    if (is_last ? !is_terminal
                : now - l->shown_ms < (is_terminal ? PROGRESS_MS : LOGGED_PROGRESS_MS))
        return;
    l->shown_ms = now;
    (void)fprintf(stderr, "%s%" PRIu64 " of %" PRIu64 " people%s", is_terminal ? "\r" : "",
                  l->people, l->total, is_terminal && !is_last ? "" : "\n");
}

static void set_cursor(struct linking *l, const char *cursor)
{
    buf_reset(&l->cursor);
    buf_put(&l->cursor, cursor, strlen(cursor) + 1);
}

static void link_pages(struct linking *l, const char *expr)
{
    do {
        struct oneid_result *r =
            session_wait(oneid_list(l->client, expr, (const char *)l->cursor.data, PAGE, 0));
        const struct oneid_members *page = oneid_result_members(r);
        if (!page)
            fail(l, oneid_result_code(r), oneid_result_text(r));
        else if (oneid_result_is_partial(r) && page->n_one_ids == 0)
            fail(l, ONEID_ERR_TIMEOUT, "not every shard answered");
        else
            link_page(l, page);
        if (page && l->code == ONEID_OK) {
            l->people += page->n_one_ids;
            l->uncertain += result_totals(r).in_flight_merges;
            set_cursor(l, oneid_result_cursor(r));
            show_progress(l, false);
        }
        oneid_result_free(r);
    } while (l->code == ONEID_OK && l->cursor.data[0]);
}

/* A listing ends with its shard's leader, or when it is idle. */
static void link_all(struct linking *l)
{
    char expr[HASHED_MAX * (NAME_MAX_LEN + sizeof " or has()")];
    for (size_t i = 0, at = 0; i < l->n_names; i++)
        at += (size_t)snprintf(expr + at, sizeof expr - at, "%shas(%s)", i ? " or " : "",
                               l->names[i]);
    struct oneid_result *r = session_wait(oneid_count(l->client, expr, 0));
    l->total = result_totals(r).count;
    oneid_result_free(r);
    link_pages(l, expr);
    for (int begun = 1; l->code == ONEID_ERR_TOO_OLD && begun < BEGUN_MAX; begun++) {
        complain("the cluster has dropped the listing: beginning again");
        l->code = ONEID_OK;
        l->people = l->linked = l->refused = l->uncertain = 0;
        set_cursor(l, "");
        link_pages(l, expr);
    }
    show_progress(l, true);
}

/* --- the command --- */

/* A router tests its keys before it refuses the value. */
static bool has_keys(const struct linking *l, struct oneid_client *client, uint16_t router)
{
    bool ok = true;
    for (size_t i = 0; i < l->n_names && ok; i++) {
        struct oneid_identity nobody = {l->names[i], oneid_str_of("null")};
        struct oneid_result *r = session_wait(oneid_link_hashes(client, &nobody, 0));
        ok = oneid_result_code(r) == ONEID_ERR_INVALID;
        if (!ok)
            complain("router %u: %s", router, oneid_result_text(r));
        oneid_result_free(r);
    }
    return ok;
}

static bool routers_have_keys(const struct linking *l, const struct cluster_config *config,
                              const struct options *o)
{
    struct options one = *o;
    bool ok = true;
    one.deadline_ms = o->deadline_ms < ASK_MS ? o->deadline_ms : ASK_MS;
    one.n_routers = 1;
    for (size_t i = 0; config && i < config->n_routers && !interrupted(); i++) {
        struct session to;
        one.routers[0] = config->routers[i].listen;
        ok = session_open(&to, &one) == EXIT_OK && has_keys(l, to.client, config->routers[i].id) &&
             ok;
        session_close(&to);
    }
    return ok;
}

static void tell_outcome(const struct linking *l, const struct options *o)
{
    if (o->json) {
        struct emit e = emit_begin(stdout);
        emit_unsigned(&e, "people", l->people);
        emit_unsigned(&e, "values", l->linked);
        emit_unsigned(&e, "refused", l->refused);
        emit_end(&e);
    } else {
        (void)printf(
            "hashed %" PRIu64 " values of %" PRIu64 " people; refused links: %" PRIu64 "%s\n",
            l->linked, l->people, l->refused, l->refused ? " (see 'oneidctl refused')" : "");
    }
    if (l->uncertain)
        complain("people merged while the listing began: at most %" PRIu64
                 " are left for their next event, or another 'oneidctl hash link'",
                 l->uncertain);
}

int hash_link(struct session *s, const struct options *o, const struct schema *schema)
{
    struct linking l = {.client = s->client, .shown_ms = clock_mono_ms()};
    for (size_t i = 0; i < schema->n_namespaces; i++) {
        const struct schema_hash *hash = schema->namespaces[i].hash;
        if (hash && find_name(&l, hash->of_name) == l.n_names)
            l.names[l.n_names++] = hash->of_name;
    }
    if (l.n_names == 0) {
        complain("the cluster's schema has no identity with a hash: see 'oneidctl schema diff'");
        return EXIT_PROBLEM;
    }
    bool are_ready = routers_have_keys(&l, s->config, o);
    interrupt_watch(s->client); /* closing the other sessions has ended that */
    set_cursor(&l, o->cursor ? o->cursor : "");
    link_all(&l);
    if (l.code == ONEID_OK) {
        tell_outcome(&l, o);
    } else {
        complain_code(l.code, l.text);
        complain("not all people are linked yet: go on with 'oneidctl hash link%s%s'",
                 l.cursor.data[0] ? " --cursor " : "", (const char *)l.cursor.data);
    }
    buf_free(&l.values);
    buf_free(&l.cursor);
    return l.code == ONEID_OK && are_ready ? EXIT_OK : EXIT_PROBLEM;
}
