/* The steps that a rehearsal leaves out: webhooks, feeds, and the first backup. */
#include "child.h"
#include "health/probe.h"
#include "local/processes.h"
#include "resume_internal.h"
#include "segments/webhook.h"

#include <begin/begin.h>
#include <health/feed_sql.h>
#include <health/feed_state.h>
#include <health/status.h>

#include <sys/stat.h>
#include <unistd.h>

/* --- webhooks --- */

/* Asks the cluster about the stored cursor, so no gateway need run. A cursor that is only a word
 * has not begun. Returns the exit status. */
static int look_at(struct oneid_client *c, const struct cluster_webhook *w, bool *is_too_old)
{
    static struct webhook_state s; /* large */
    char name[WEBHOOK_BOOKMARK_SIZE];
    webhook_bookmark_name(w->name, name);
    struct oneid_result *stored = session_wait(oneid_bookmarks(c, name, 0));
    const struct oneid_bookmarks *found = oneid_result_bookmarks(stored);
    const struct oneid_bookmark *b = found && found->n_bookmarks ? found->bookmarks[0] : NULL;
    int rc = result_check(stored);
    if (b && webhook_state_take(bytes_of(b->value.data, b->value.len), &s) &&
        webhook_has_begun(&s) && !bytes_equal(s.cursor, webhook_state_new(0, true).cursor)) {
        struct oneid_watch_options how = {.size = sizeof how, .limit = 1, .no_wait = true};
        struct buf cursor = {0};
        buf_put(&cursor, s.cursor.data, s.cursor.len);
        buf_put_u8(&cursor, 0);
        struct oneid_result *r =
            session_wait(begin_watch(c, w, (const char *)cursor.data, &how, 0));
        *is_too_old = oneid_result_code(r) == ONEID_ERR_TOO_OLD;
        rc = oneid_is_retryable(oneid_result_code(r)) ? result_check(r) : EXIT_OK;
        oneid_result_free(r);
        buf_free(&cursor);
    }
    oneid_result_free(stored);
    return rc;
}

/* Also of those that an earlier run has restarted: it may have ended before its list. */
static void note_receiver(struct resuming *r, const struct cluster_webhook *w)
{
    struct buf *names = w->from_start ? &r->facts.webhooks_start : &r->facts.webhooks_now;
    if (names->len > 0)
        buf_put(names, ", ", 2);
    buf_put(names, w->name, strlen(w->name));
}

static enum resume_state restart_outdated(struct resuming *r, const struct cluster_config *c)
{
    bool is_too_old[WEBHOOKS_MAX] = {false}, has_any = false, ok = true;
    for (size_t i = 0; i < c->n_webhooks; i++) {
        if (look_at(r->session.client, &c->webhooks[i], &is_too_old[i]) != EXIT_OK)
            return RESUME_FAILED;
        if (is_too_old[i])
            (void)printf(
                "%s  %s: it begins again %s\n",
                has_any ? "" : "\nWebhooks whose cursors are too old:\n", c->webhooks[i].name,
                c->webhooks[i].from_start ? "with all members; empty the receiver's list" : "now");
        has_any |= is_too_old[i];
    }
    enum resume_state state =
        has_any ? resume_get_consent(r, RESUME_WEBHOOKS, "Restart them?") : RESUME_NEEDLESS;
    if (has_any && state != RESUME_OPEN)
        return state;
    for (size_t i = 0; i < c->n_webhooks; i++) {
        const struct cluster_webhook *w = &c->webhooks[i];
        if (is_too_old[i] && webhook_restart(&r->o, &r->session, w->name, w->from_start) != EXIT_OK)
            ok = false;
        else
            note_receiver(r, w);
    }
    return !has_any ? RESUME_NEEDLESS : ok ? RESUME_DONE : RESUME_FAILED;
}

/* A suspended webhook of the directory begins too, so it misses no event that is sent again. */
enum resume_state resume_webhooks(struct resuming *r)
{
    struct arena arena = {0};
    enum resume_state state = restart_outdated(r, webhooks_fetch(&r->session, &arena));
    arena_close(&arena);
    return state;
}

/* --- feeds --- */

/* A feed that was behind at the restored time needs older messages than other senders do. One
 * without a state has begun after that time. */
int resume_look_at_feeds(struct resuming *r)
{
    const struct cluster_config *c = r->session.config;
    struct oneid_result *stored = session_wait(oneid_bookmarks(r->session.client, NULL, 0));
    int rc = result_check(stored);
    for (size_t i = 0; rc == EXIT_OK && i < c->n_feeds; i++) {
        const struct cluster_feed *feed = &c->feeds[i];
        const struct oneid_bookmark *b =
            feed_state_find(oneid_result_bookmarks(stored), feed->name);
        msec_t resend_ms = r->note.resend_from_ms, from_ms = feed->from_start ? 0 : resend_ms;
        char command[PATH_MAX + 128];
        r->facts.has_feeds |=
            !feed->database || !feed_sql_runs(feed, oneid_result_bookmarks(stored), r->generation);
        r->facts.has_sql_feeds |= feed->database != NULL;
        if (b)
            from_ms = feed_state_sum(b, r->generation).rewind_ms;
        if (!feed->topic || (b && from_ms == 0))
            continue;
        (void)snprintf(command, sizeof command, "oneid-feed -c '%s' -f %s --rewind %s", c->path,
                       feed->name,
                       feed_rewind_text(from_ms < resend_ms ? from_ms : resend_ms).text);
        buf_put(&r->facts.rewinds, command, strlen(command) + 1);
    }
    oneid_result_free(stored);
    return rc;
}

/* --- the backup --- */

static bool has_backup(struct resuming *r)
{
    static struct cluster_status v; /* large */
    (void)cluster_status_open(&v, &r->o, false);
    const struct oneid_replica *newest = status_newest_backup(&v);
    bool has = newest != NULL;
    r->facts.is_followed = newest && newest->is_followed;
    cluster_status_close(&v);
    return has;
}

/* A service could neither read nor delete what another user has written into its archive. */
static bool is_of_other_user(const char *url)
{
    struct stat status;
    return stat(url, &status) == 0 && status.st_uid != geteuid();
}

/* The operator's --keep is unknown, so this run deletes nothing. */
enum resume_state resume_backup(struct resuming *r)
{
    const struct resume_note *n = &r->note;
    char program[PATH_MAX];
    if (has_backup(r))
        return RESUME_DONE;
    if (r->facts.has_units || is_of_other_user(n->url))
        return RESUME_DECLINED;
    (void)printf("\nThe restored cluster has no backup yet. The archive is %s.\n", n->url);
    enum resume_state state = resume_get_consent(r, RESUME_BACKUP, "Back it up there?");
    if (state != RESUME_OPEN)
        return state;
    process_find_program("oneid-backup", program);
    int status = child_run(
        (const char *[]){program, "run", n->url, "--keep", "forever", "-c", r->o.config,
                         n->archive_key ? "--archive-key" : "--plain", n->archive_key, NULL});
    if (status == CHILD_MISSING)
        complain("oneid-backup is neither beside oneidctl nor in PATH");
    return status == 0 ? RESUME_DONE : RESUME_FAILED;
}
