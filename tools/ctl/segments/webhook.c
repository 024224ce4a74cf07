/* webhook: shows and restarts the gateways' webhooks. */
#include "commands.h"
#include "webhook.h"

#include <base/hash.h>
#include <cluster/hold.h>
#include <entries/webhooks.h>
#include <health/health.h>
#include <begin/begin.h>

#include <inttypes.h>

enum { EDIT_TRIES = 20 }; /* the holder writes the bookmark too */

const struct cluster_config *webhooks_fetch(const struct session *s, struct arena *arena)
{
    static const struct cluster_config NO_FILE;
    const struct cluster_config *file = s->config ? s->config : &NO_FILE;
    if (!session_may_be_admin(s))
        return file;
    struct oneid_result *r =
        session_wait(oneid_directory_get(s->client, ONEID_ENTRY_WEBHOOK, NULL, 0));
    const struct cluster_config *c = entries_join_file(file, oneid_result_entries(r), arena);
    if (oneid_is_retryable(oneid_result_code(r)))
        complain("note: the directory's webhooks are left out: %s", oneid_result_text(r));
    oneid_result_free(r);
    return c;
}

static void show_webhook(struct emit *e, const char *name, const struct oneid_bookmark *b)
{
    struct webhook_state s;
    const char *state = webhook_judge(b, &s);
    bool is_held = s.holder != 0, has_trouble = s.trouble != WEBHOOK_WELL;
    if (!e) {
        (void)printf("%s: %s", name, state);
        if (is_held && s.gateway)
            (void)printf(", at gateway %u", s.gateway);
        else if (is_held)
            (void)printf(", at its feed");
        if (s.n_aside > 0)
            (void)printf(", %zu set aside", s.n_aside);
        if (has_trouble)
            (void)printf(", for %" PRId64 " s: %s", (clock_wall_ms() - s.trouble_ms) / 1000,
                         s.reason);
        (void)printf("\n");
        return;
    }
    emit_object(e, NULL);
    emit_string(e, "name", name);
    emit_string(e, "state", state);
    if (is_held && s.gateway)
        emit_unsigned(e, "gateway", s.gateway);
    if (s.n_aside > 0)
        emit_unsigned(e, "set_aside", s.n_aside);
    if (has_trouble) {
        emit_integer(e, "since_ms", s.trouble_ms);
        emit_string(e, "reason", s.reason);
    }
    emit_end(e);
}

/* The bookmark of a removed webhook of the directory stays for a while. */
static bool is_removed(const struct cluster_config *c, const char *name,
                       const struct oneid_bookmark *b)
{
    struct webhook_state s;
    (void)webhook_judge(b, &s);
    return s.origin && !s.holder && !cluster_find_webhook(c, name);
}

static void show_all(struct emit *e, const struct session *s, const struct oneid_bookmarks *all)
{
    struct arena arena = {0};
    const struct cluster_config *c = webhooks_fetch(s, &arena);
    for (size_t i = 0; i < all->n_bookmarks; i++) {
        const char *name = webhook_of_bookmark(all->bookmarks[i]->name);
        if (name && !is_removed(c, name, all->bookmarks[i]))
            show_webhook(e, name, all->bookmarks[i]);
    }
    for (size_t i = 0; i < c->n_webhooks; i++) {
        if (c->webhooks[i].version && !webhook_find_bookmark(all, c->webhooks[i].name))
            show_webhook(e, c->webhooks[i].name, NULL);
    }
    arena_close(&arena);
}

static int list(const struct options *o, const struct session *s)
{
    struct oneid_result *r = session_wait(oneid_bookmarks(s->client, NULL, 0));
    const struct oneid_bookmarks *all = oneid_result_bookmarks(r);
    struct emit json, *e = o->json && all ? &json : NULL;
    if (e) {
        *e = emit_begin(stdout);
        emit_array(e, "webhooks");
    }
    if (all)
        show_all(e, s, all);
    if (e) {
        emit_end(e);
        emit_end(e);
    }
    int rc = result_check(r);
    oneid_result_free(r);
    return rc;
}

/* Returns the result of the last call; NULL: the bookmark is a restore's hold. */
static struct oneid_result *edit_once(struct oneid_client *c, const char *bookmark,
                                      webhook_edit_cb edit, void *ctx)
{
    struct oneid_result *r = session_wait(oneid_bookmarks(c, bookmark, 0));
    const struct oneid_bookmarks *found = oneid_result_bookmarks(r);
    const struct oneid_bookmark *b = found && found->n_bookmarks ? found->bookmarks[0] : NULL;
    if (b && hold_of(bytes_of(b->value.data, b->value.len)) != HOLD_NONE) {
        oneid_result_free(r);
        return NULL;
    }
    struct webhook_state s;
    struct buf value = {0};
    bool is_state = b && webhook_state_take(bytes_of(b->value.data, b->value.len), &s);
    if (found && edit(ctx, b != NULL, is_state ? &s : NULL, &value)) {
        struct oneid_str text = {(const char *)value.data, value.len};
        struct oneid_call *call = oneid_bookmark_set(c, bookmark, text, b ? b->version : 0, 0);
        oneid_result_free(r);
        r = session_wait(call);
    }
    buf_free(&value);
    return r;
}

int webhook_edit(struct oneid_client *c, const char *name, webhook_edit_cb edit, void *ctx)
{
    char bookmark[WEBHOOK_BOOKMARK_SIZE];
    webhook_bookmark_name(name, bookmark);
    struct oneid_result *r = edit_once(c, bookmark, edit, ctx);
    for (int i = 0; r && oneid_result_code(r) == ONEID_ERR_CONFLICT && i < EDIT_TRIES; i++) {
        oneid_result_free(r);
        r = edit_once(c, bookmark, edit, ctx);
    }
    if (!r) {
        complain(
            "the automations are held after a restore; end that with oneidctl resume --release");
        return EXIT_PROBLEM;
    }
    int rc = result_check(r);
    oneid_result_free(r);
    return rc;
}

static void begin(struct begin *b)
{
    begin_wait(b);
    if (b->failed)
        complain("webhook %s has not begun, a gateway will try again: %s", b->failed, b->reason);
}

void webhooks_begin(const struct session *s, const char *segment)
{
    struct arena arena = {0};
    const struct cluster_config *c = webhooks_fetch(s, &arena);
    begin(&(struct begin){
        .client = s->client, .list = c->webhooks, .n = c->n_webhooks, .segment = segment});
    arena_close(&arena);
}

struct restart {
    const char *name;
    bool from_start;
    const struct cluster_webhook *config; /* NULL: file and directory lack it */
    bool is_known;
};

static bool put_new_state(void *ctx, bool exists, struct webhook_state *s, struct buf *out)
{
    struct restart *r = ctx;
    uint64_t run = hash_u64((uint64_t)clock_wall_ms()) ^ hash64(bytes_of_str(r->name));
    struct webhook_state fresh = webhook_state_new(run, r->from_start);
    fresh.origin = r->config ? r->config->origin : s ? s->origin : 0;
    webhook_state_put(&fresh, out);
    r->is_known = exists || r->config;
    return r->is_known;
}

static int restart(const struct options *o, const struct session *s, struct restart r)
{
    if (!is_agreed(o, "Drop the transitions that the webhook has not delivered or has set aside?"))
        return EXIT_PROBLEM;
    int rc = webhook_edit(s->client, r.name, put_new_state, &r);
    if (rc != EXIT_OK)
        return rc;
    if (!r.is_known) {
        complain("no gateway has begun a webhook of that name; see oneidctl webhook list");
        return EXIT_PROBLEM;
    }
    if (r.config)
        begin(&(struct begin){.client = s->client, .list = r.config, .n = 1});
    else if (!r.from_start)
        complain("without the cluster file, now is when a gateway next looks: see webhook list");
    (void)printf(o->json ? "{\"restarted\":\"%s\"}\n" : "webhook %s begins again\n", r.name);
    return EXIT_OK;
}

int webhook_restart(const struct options *o, const struct session *s, const char *name,
                    bool from_start)
{
    struct arena arena = {0};
    const struct cluster_webhook *w = cluster_find_webhook(webhooks_fetch(s, &arena), name);
    int rc = restart(o, s,
                     (struct restart){.name = name,
                                      .from_start = from_start,
                                      .config = w && !webhook_is_for_steps(w) ? w : NULL});
    arena_close(&arena);
    return rc;
}

static bool is_verb(const struct options *o, const char *verb, size_t least, size_t most)
{
    return o->n_args >= least && o->n_args <= most && strcmp(o->args[0], verb) == 0;
}

static int run_webhook(const struct options *o)
{
    bool lists = is_verb(o, "list", 1, 1), restarts = is_verb(o, "restart", 3, 3);
    bool from_start = restarts && strcmp(o->args[2], "start") == 0;
    bool is_aside =
        is_verb(o, "aside", 2, 2) || is_verb(o, "resend", 2, 3) || is_verb(o, "discard", 2, 3);
    if (!lists && !is_aside && !from_start && !(restarts && strcmp(o->args[2], "now") == 0)) {
        complain("expected: webhook list, webhook restart NAME start|now, webhook aside NAME, or "
                 "webhook resend|discard NAME [ONE_ID]");
        return EXIT_USAGE;
    }
    struct session s = {0};
    int rc = session_open(&s, o);
    if (rc == EXIT_OK)
        rc = lists      ? list(o, &s)
             : is_aside ? webhook_run_aside(o, s.client)
                        : webhook_restart(o, &s, o->args[1], from_start);
    session_close(&s);
    return rc;
}

static const struct command_option WEBHOOK_OPTIONS[] = {OPTION_YES, OPTIONS_END};
static const char WEBHOOK_ABOUT[] =
    "  webhook list                    shows which gateway delivers each webhook, and its failure\n"
    "  webhook restart NAME start|now  drops its cursor: it sends all members again, or only\n"
    "                                  new transitions; undelivered ones are lost\n"
    "  webhook aside NAME              lists the refused transitions that it has set aside\n"
    "  webhook resend NAME [ONE_ID]    has a gateway send them again\n"
    "  webhook discard NAME [ONE_ID]   drops them";
COMMAND(WEBHOOK_COMMAND, "webhook", "VERB",
        "The gateways' webhooks: list, restart, aside, resend, discard", .run = run_webhook,
        .n_args = 1, .takes_more = true, .about = WEBHOOK_ABOUT, .options = WEBHOOK_OPTIONS);
