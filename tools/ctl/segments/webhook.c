/* webhook: shows and restarts the gateways' webhooks. */
#include "commands.h"
#include "health/health.h"
#include "session.h"

#include <base/hash.h>

#include <inttypes.h>

enum { RESTART_TRIES = 20 }; /* the holder writes the bookmark too */

static void show_webhook(struct emit *e, const char *name, const struct oneid_bookmark *b)
{
    static const char *const STATES[] = {[WEBHOOK_WELL] = "ok",
                                         [WEBHOOK_FAILS] = "fails",
                                         [WEBHOOK_TOO_OLD] = "too_old",
                                         [WEBHOOK_REFUSED] = "refused"};
    struct webhook_state s;
    bool is_held = webhook_is_attended(b, &s) && s.holder;
    const char *state = is_held ? STATES[s.trouble] : "unattended";
    bool has_trouble = is_held && s.trouble != WEBHOOK_WELL;
    if (!e) {
        (void)printf("%s: %s", name, state);
        if (is_held)
            (void)printf(", at gateway %u", s.gateway);
        if (has_trouble)
            (void)printf(", for %" PRId64 " s: %s", (clock_wall_ms() - s.trouble_ms) / 1000,
                         s.reason);
        (void)printf("\n");
        return;
    }
    emit_object(e, NULL);
    emit_string(e, "name", name);
    emit_string(e, "state", state);
    if (is_held)
        emit_unsigned(e, "gateway", s.gateway);
    if (has_trouble) {
        emit_integer(e, "since_ms", s.trouble_ms);
        emit_string(e, "reason", s.reason);
    }
    emit_end(e);
}

static int list(const struct options *o, struct oneid_client *c)
{
    struct oneid_result *r = session_wait(oneid_bookmarks(c, NULL, 0));
    const struct oneid_bookmarks *all = oneid_result_bookmarks(r);
    struct emit json, *e = o->json && all ? &json : NULL;
    if (e) {
        emit_init(e, stdout);
        emit_object(e, NULL);
        emit_array(e, "webhooks");
    }
    for (size_t i = 0; all && i < all->n_bookmarks; i++) {
        const char *name = webhook_of_bookmark(all->bookmarks[i]->name);
        if (name)
            show_webhook(e, name, all->bookmarks[i]);
    }
    if (e) {
        emit_end(e);
        emit_end(e);
    }
    int rc = result_check(r);
    oneid_result_free(r);
    return rc;
}

/* NULL: there is no such bookmark. */
static struct oneid_result *replace(struct oneid_client *c, const char *bookmark,
                                    struct bytes value)
{
    struct oneid_result *r = session_wait(oneid_bookmarks(c, bookmark, 0));
    const struct oneid_bookmarks *found = oneid_result_bookmarks(r);
    if (!found)
        return r;
    uint32_t version = found->n_bookmarks ? found->bookmarks[0]->version : 0;
    oneid_result_free(r);
    struct oneid_str text = {(const char *)value.data, value.len};
    return version ? session_wait(oneid_bookmark_set(c, bookmark, text, version, 0)) : NULL;
}

static int restart(const struct options *o, struct oneid_client *c, const char *name,
                   bool from_start)
{
    if (!is_agreed(o, "Drop the transitions that the webhook has not delivered?"))
        return EXIT_PROBLEM;
    char bookmark[WEBHOOK_BOOKMARK_SIZE];
    struct buf value = {0};
    uint64_t run = hash_u64((uint64_t)clock_wall_ms()) ^ hash64(bytes_of_str(name));
    struct webhook_state s = webhook_state_new(run, from_start);
    webhook_bookmark_name(name, bookmark);
    webhook_state_put(&s, &value);
    struct oneid_result *r = replace(c, bookmark, buf_bytes(&value));
    for (int i = 0; r && oneid_result_code(r) == ONEID_ERR_CONFLICT && i < RESTART_TRIES; i++) {
        oneid_result_free(r);
        r = replace(c, bookmark, buf_bytes(&value));
    }
    if (!r)
        complain("no gateway has begun a webhook of that name; see oneidctl webhook list");
    int rc = r ? result_check(r) : EXIT_PROBLEM;
    if (rc == EXIT_OK)
        (void)printf(o->json ? "{\"restarted\":\"%s\"}\n" : "webhook %s begins again\n", name);
    oneid_result_free(r);
    buf_free(&value);
    return rc;
}

int run_webhook(const struct options *o)
{
    bool lists = o->n_args == 1 && strcmp(o->args[0], "list") == 0;
    bool restarts = o->n_args == 3 && strcmp(o->args[0], "restart") == 0;
    bool from_start = restarts && strcmp(o->args[2], "start") == 0;
    if (!lists && !from_start && !(restarts && strcmp(o->args[2], "now") == 0)) {
        complain("expected: webhook list, or webhook restart NAME start|now");
        return EXIT_USAGE;
    }
    struct session s = {0};
    int rc = session_open(&s, o);
    if (rc == EXIT_OK)
        rc = lists ? list(o, s.client) : restart(o, s.client, o->args[1], from_start);
    session_close(&s);
    return rc;
}
