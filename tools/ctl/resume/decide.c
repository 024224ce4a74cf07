#include "decide.h"

#include <base/alloc.h>
#include <base/iso_time.h>
#include <base/order.h>

#include <assert.h>
#include <inttypes.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>

const char *resume_step_name(enum resume_step step)
{
    static const char *const NAMES[RESUME_STEPS] = {
        "schema", "definitions", "withdrawals", "webhooks", "backup", "check", "old_folders"};
    return NAMES[step];
}

const char *resume_state_name(enum resume_state state)
{
    static const char *const NAMES[] = {"open",   "needless", "done",    "declined",
                                        "failed", "unasked",  "withheld"};
    return NAMES[state];
}

bool resume_parse_skips(const char *list, bool is_skipped[RESUME_STEPS])
{
    for (;; list++) {
        struct bytes word = bytes_of(list, strcspn(list, ","));
        enum resume_step step = 0;
        while (step < RESUME_OLD_FOLDERS &&
               !bytes_equal(word, bytes_of_str(resume_step_name(step))))
            step++;
        if (step == RESUME_OLD_FOLDERS)
            return false;
        is_skipped[step] = true;
        if (!*(list += word.len))
            return true;
    }
}

/* --- steps --- */

static bool is_recorded(enum resume_step step)
{
    return step <= RESUME_WITHDRAWALS;
}

/* "GENERATION STATE STATE", and a third state unless that is open. */
void resume_record_put(const struct resume_record *r, uint32_t generation, struct buf *out)
{
    char text[64];
    enum resume_state third = r->of[RESUME_WITHDRAWALS];
    (void)snprintf(text, sizeof text, "%u %s %s%s%s", generation,
                   resume_state_name(r->of[RESUME_SCHEMA]),
                   resume_state_name(r->of[RESUME_DEFINITIONS]), third == RESUME_OPEN ? "" : " ",
                   third == RESUME_OPEN ? "" : resume_state_name(third));
    buf_put(out, text, strlen(text));
}

struct resume_record resume_record_take(struct bytes value, uint32_t generation)
{
    static const enum resume_state STATES[] = {RESUME_OPEN, RESUME_DONE, RESUME_DECLINED};
    const size_t n = sizeof STATES / sizeof *STATES;
    struct resume_record found = {{RESUME_OPEN, RESUME_OPEN, RESUME_OPEN}};
    struct buf text = {0};
    for (size_t i = 0; i < n * n * n; i++) {
        struct resume_record r = {{STATES[i / n / n], STATES[i / n % n], STATES[i % n]}};
        buf_reset(&text);
        resume_record_put(&r, generation, &text);
        if (bytes_equal(buf_bytes(&text), value))
            found = r;
    }
    buf_free(&text);
    return found;
}

bool resume_record_note(struct resume_record *r, enum resume_step step, enum resume_state state)
{
    if (!is_recorded(step) || (state != RESUME_DONE && state != RESUME_DECLINED) ||
        r->of[step] == state)
        return false;
    assert(r->of[step] != RESUME_DONE);
    r->of[step] = state;
    return true;
}

enum resume_state resume_state_at_start(enum resume_step step, const struct resume_note *note,
                                        const struct resume_record *r)
{
    if (note->is_rehearsal && (step == RESUME_WEBHOOKS || step == RESUME_BACKUP))
        return RESUME_WITHHELD;
    if (step == RESUME_WITHDRAWALS) /* this run may have more audit logs */
        return RESUME_OPEN;
    return is_recorded(step) && r->of[step] == RESUME_DONE ? RESUME_DONE : RESUME_OPEN;
}

enum resume_consent resume_consent_to(enum resume_step step, const struct resume_wishes *w,
                                      const struct resume_record *r)
{
    bool was_declined = is_recorded(step) && r->of[step] == RESUME_DECLINED;
    if (w->is_skipped[step] || (was_declined && (w->is_confirmed || !w->can_ask)))
        return RESUME_STAY;
    if (w->is_confirmed || step == RESUME_CHECK)
        return RESUME_GO;
    return w->can_ask ? RESUME_ASK : RESUME_CANNOT_ASK;
}

static bool is_unfinished(enum resume_state state)
{
    return state == RESUME_OPEN || state == RESUME_FAILED || state == RESUME_UNASKED;
}

bool resume_is_well_before(enum resume_step step, const enum resume_state states[RESUME_STEPS])
{
    for (enum resume_step s = 0; s < step; s++) {
        if (is_unfinished(states[s]))
            return false;
    }
    return true;
}

bool resume_ends_hold(const struct resume_wishes *w, const struct resume_facts *f)
{
    return w->releases && f->hold != HOLD_NONE && !is_unfinished(f->states[RESUME_WITHDRAWALS]);
}

/* --- the later catalogue --- */

enum resume_verdict resume_verdict_of(struct bytes restored, struct bytes later,
                                      struct bytes running)
{
    if (bytes_equal(later, restored) || bytes_equal(later, running))
        return RESUME_SAME;
    return bytes_equal(running, restored) ? RESUME_BRING : RESUME_KEEP;
}

static struct bytes text_in(const struct resume_catalogue *c, const struct resume_definition *d)
{
    for (size_t i = 0; i < c->n; i++) {
        if (c->list[i].is_trait == d->is_trait && bytes_equal(c->list[i].name, d->name))
            return c->list[i].text;
    }
    return bytes_of_str("");
}

size_t resume_changes(const struct resume_note *note, const struct resume_catalogue *running,
                      struct resume_change **out)
{
    const struct resume_catalogue *restored = &note->restored, *later = &note->later;
    size_t n = 0;
    *out = zalloc_or_abort((restored->n + later->n + 1) * sizeof **out);
    for (size_t i = 0; i < restored->n + later->n; i++) {
        bool is_of_restored = i < restored->n;
        struct resume_definition d =
            is_of_restored ? restored->list[i] : later->list[i - restored->n];
        struct bytes was = text_in(restored, &d);
        d.text = text_in(later, &d);
        enum resume_verdict verdict = resume_verdict_of(was, d.text, text_in(running, &d));
        if (verdict != RESUME_SAME && (is_of_restored || was.len == 0))
            (*out)[n++] = (struct resume_change){d, was.len == 0, verdict};
    }
    return n;
}

/* --- what is left --- */

msec_t resume_opt_outs_until_ms(const struct resume_note *note)
{
    return max_i64(note->withdrawals_until_ms, note->whole_until_ms);
}

struct listing {
    const struct resume_note *note;
    const struct resume_facts *f;
    resume_left_cb cb;
    void *ctx;
};

__attribute__((format(printf, 3, 4))) static void add(const struct listing *l, const char *kind,
                                                      const char *fmt, ...)
{
    char text[4 * PATH_MAX];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    l->cb(l->ctx, kind, text);
}

static void add_unfinished(const struct listing *l)
{
    const enum resume_state *states = l->f->states;
    bool is_unasked = false;
    for (enum resume_step step = 0; step < RESUME_STEPS; step++) {
        is_unasked |= states[step] == RESUME_UNASKED;
        if (states[step] == RESUME_FAILED && step <= RESUME_DEFINITIONS)
            add(l, "failed",
                "The later %s did not come back, for the reason above. %s has the text.",
                resume_step_name(step), l->f->note_path);
        else if (states[step] == RESUME_FAILED)
            add(l, "failed", "The step %s has failed. Remove the cause above, and run this again.",
                resume_step_name(step));
    }
    if (is_unasked)
        add(l, "unasked", "Run this again on a terminal, or with --yes.");
    if (l->note->later_error)
        add(l, "catalogue",
            "Repeat later changes of the schema and of definitions. The archive's cannot be read: "
            "%s",
            l->note->later_error);
    if (states[RESUME_SCHEMA] == RESUME_DECLINED)
        add(l, "cluster_file",
            "Write the restored schema into the cluster file; 'oneidctl schema show' prints it.");
}

static void add_lost_erases(const struct listing *l)
{
    struct resume_erase e;
    for (size_t at = 0; at < l->f->erases.len; at += sizeof e) {
        memcpy(&e, l->f->erases.data + at, sizeof e);
        const char *forever = e.is_forever ? " --forever" : "";
        if (e.is_served)
            add(l, "erase_again",
                "A person who was erased at %s is served again. Erase them now: 'oneidctl erase "
                "%016" PRIx64 "%s'.",
                iso_time_local(e.at_ms).text, e.one_id, forever);
        else
            add(l, "erase_unknown",
                "The cluster does not know %016" PRIx64 ", who was erased at %s. Find an identity "
                "in that request. After the events are sent again, run 'oneidctl erase "
                "IDENTITY%s'.",
                e.one_id, iso_time_local(e.at_ms).text, forever);
    }
}

static void add_directory(const struct listing *l)
{
    if (l->f->n_suspended > 0)
        add(l, "directory",
            "Suspended accounts, sources and webhooks: %zu. Repeat their later removals and "
            "changes, then run 'oneidctl directory resume'.",
            l->f->n_suspended);
}

static void add_feeds(const struct listing *l)
{
    const char *rewinds = (const char *)l->f->rewinds.data;
    for (size_t at = 0; at < l->f->rewinds.len; at += strlen(rewinds + at) + 1)
        add(l, "rewind", "Rewind a feed: %s", rewinds + at);
    if (l->f->has_feeds)
        add(l, "feeds", "Start the feeds: '%s'.",
            l->f->has_units ? "systemctl start oneid-feed@NAME" : "oneidctl up");
    if (l->f->has_sql_feeds)
        add(l, "archived",
            "If a SQL feed has keep_deleted, put the rows that were archived after the restored "
            "time back into its tables, until 'oneid-feed -f NAME --compare' has compared them.");
}

static void add_withdrawals(const struct listing *l)
{
    if (l->note->withdrawals_error)
        add(l, "withdrawals",
            "Send the later withdrawals of consent again. The archive's cannot be read: %s",
            l->note->withdrawals_error);
    if (l->f->n_unplaced > 0)
        add(l, "withdrawals",
            "Withdrawals of consent that were not repeated: %zu. Record them again; standard error "
            "names each.",
            l->f->n_unplaced);
    if (l->f->states[RESUME_WITHDRAWALS] == RESUME_DECLINED)
        add(l, "withdrawals",
            "The later withdrawals of consent were left out. Record the true ones again.");
}

static bool has_automations(const struct resume_facts *f)
{
    return f->hold != HOLD_NONE || f->is_released;
}

static void add_resend(const struct listing *l)
{
    char options[256];
    (void)snprintf(
        options, sizeof options, "%s%s",
        has_automations(l->f)
            ? " A file needs its former --backfill or --news, and --as-of, if it had them."
            : "",
        l->f->has_spends
            ? " If spends were paid meanwhile, send these with 'oneidctl import --paid'."
            : "");
    bool may_be_done = l->f->is_clearing_up && !has_automations(l->f);
    const char *send = may_be_done ? "Unless you have done so, send" : "Send";
    if (l->note->resend_from_ms)
        add(l, "resend", "%s the events since %s again, with the same message ids.%s", send,
            iso_time_local(l->note->resend_from_ms).text, options);
    else
        add(l, "resend", "%s all events again, with the same message ids.%s", send, options);
}

static void add_hold(const struct listing *l)
{
    if (has_automations(l->f))
        add(l, "posts",
            "Warn the receivers of automations: posts after the archive's end come again. For "
            "people who were made since the restored time, they have new webhook ids.");
    if (l->f->has_campaigns)
        add(l, "campaigns",
            "Campaigns that had not ended are paused. Resume each after '--release', or "
            "its later messages go again: 'oneidctl campaign list --state paused'.");
    if (l->f->n_waiting > 0)
        add(l, "withdrawals_wait",
            "Withdrawals of consent that wait for their people: %zu. Export no audience before the "
            "release, which repeats them.",
            l->f->n_waiting);
    if (l->f->hold != HOLD_NONE)
        add(l, "release",
            "Opt-outs after %s are lost unless you send them again. Once they and the events are "
            "in, let the automations run: 'oneidctl resume --release'.",
            iso_time_local(resume_opt_outs_until_ms(l->note)).text);
}

static void add_people(const struct listing *l)
{
    const struct resume_note *n = l->note;
    add_lost_erases(l);
    if (n->n_to_judge > 0)
        add(l, "erases", "Before events are sent again, decide on %lld erases in %s.",
            (long long)n->n_to_judge, n->affected);
    if (n->n_to_judge < 0)
        add(l, "erases",
            "Before events are sent again, see to the list of affected people, if the plan came "
            "with one.");
    add_withdrawals(l);
    add_directory(l);
    add_resend(l);
    if (l->f->has_coupons)
        add(l, "coupons",
            "Repeat the coupons that were given or used by 'oneidctl coupon' or a library. These "
            "are events, so no audit log lists them. Until then, a used coupon can be used again.");
    add_feeds(l);
    if (n->n_lost > 0)
        add(l, "data_lost", "Send the whole history of the identities with data_lost in %s.",
            n->affected);
    if (l->f->n_audited > 0)
        add(l, "audited",
            "Then repeat the changes listed above. The audit log has no identities and no "
            "expressions, so no program can.");
    if (!l->f->has_audit_logs)
        add(l, "audit_logs",
            "Look for later erases, opt-outs and other changes of people in the audit logs of all "
            "routers: --audit-log names their folder.");
}

static void add_outward(const struct listing *l)
{
    const struct buf *start = &l->f->webhooks_start, *now = &l->f->webhooks_now;
    enum resume_state backup = l->f->states[RESUME_BACKUP];
    if (start->len > 0)
        add(l, "receivers", "All members enter again at %.*s. Drop the others from their lists.",
            (int)start->len, (const char *)start->data);
    if (now->len > 0)
        add(l, "receivers",
            "The receivers of %.*s keep what the restore took back. 'oneidctl webhook restart "
            "NAME start' sends all members.",
            (int)now->len, (const char *)now->data);
    if (l->f->states[RESUME_WEBHOOKS] == RESUME_DECLINED)
        add(l, "webhooks", "Restart the webhooks: 'oneidctl webhook restart NAME start|now'.");
    if (l->f->is_followed)
        return;
    if (l->f->has_units)
        add(l, "backup", "Start the backup: 'systemctl start oneid-backup'.");
    else
        add(l, "backup",
            "Start %s backup again, with its former --keep and other options: 'oneid-backup run "
            "%s --follow'. Until then the archive deletes nothing.",
            backup == RESUME_DONE ? "the following" : "the", l->note->url);
}

static void add_remains(const struct listing *l)
{
    if (l->f->n_old_folders > 0)
        add(l, "old_folders",
            "When all is well, run 'oneidctl resume --delete-old'. No erase reaches the old "
            "folders.");
    if (l->f->has_other_machines)
        add(l, "other_machines",
            "Delete the old folders of the other machines: 'oneidctl resume --delete-old --skip "
            "check' on each.");
    if (l->f->has_plan)
        add(l, "plan", "Delete %s on each machine. It may name erased people.", l->note->plan);
    const bool has_withdrawals = l->note->n_withdrawals > 0, has_posts = l->note->n_posts > 0;
    add(l, "note",
        "After %sthe last run of resume, delete the files that may name people, on each machine: "
        "%s%s%s%s%s",
        l->f->hold != HOLD_NONE ? "the release and " : "", l->f->note_path,
        has_withdrawals ? " " : "", has_withdrawals ? l->f->withdrawals_path : "",
        has_posts ? " " : "", has_posts ? l->f->posts_path : "");
    if (l->f->has_affected)
        add(l, "affected", "When you have dealt with %s, delete it. It has personal data.",
            l->note->affected);
}

void resume_left(const struct resume_note *note, const struct resume_facts *f, resume_left_cb cb,
                 void *ctx)
{
    struct listing l = {note, f, cb, ctx};
    add_unfinished(&l);
    if (note->is_rehearsal) {
        add(&l, "rehearsal",
            "After the rehearsal, stop this copy and delete its data folder. No "
            "erase reaches it.");
        return;
    }
    add_people(&l);
    add_outward(&l);
    add_remains(&l);
    add_hold(&l);
}

void resume_left_by_release(const struct resume_note *note, const struct resume_facts *f,
                            resume_left_cb cb, void *ctx)
{
    struct listing l = {note, f, cb, ctx};
    add_unfinished(&l);
    add_lost_erases(&l);
    add_withdrawals(&l);
}
