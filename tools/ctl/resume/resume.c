/* resume: does the steps that follow a restore, and lists what is left to a person. */
#include "admin/schema.h"
#include "commands.h"
#include "directory/access.h"
#include "interrupt.h"
#include "resume_internal.h"

#include <base/alloc.h>
#include <base/file.h>
#include <base/iso_time.h>
#include <client/campaigns.h>
#include <cluster/generation.h>
#include <oneid/automations.h>
#include <oneid/coupon_kinds.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <unistd.h>

enum { NOTE_MAX = 64 << 20, REQUEST_MS = 60000, CHECK_REQUEST_MS = 10000 };

static const char BOOKMARK[] = "resume";

/* --- the note and the record --- */

static int is_note(const struct dirent *e)
{
    return fnmatch("restore-*.resume.json", e->d_name, 0) == 0;
}

/* So that a wrong folder starts no empty cluster. */
static int require_any_note(const struct cluster_config *c)
{
    struct dirent **notes;
    int n = scandir(c->data, &notes, is_note, NULL), sys = errno;
    for (int i = 0; i < n; i++)
        free(notes[i]);
    if (n >= 0)
        free((void *)notes);
    if (n < 0 && sys == EACCES)
        complain("%s cannot be read; run this as its owner", c->data);
    else if (n <= 0)
        complain("%s has no note of a restore; run this where 'oneid-backup restore' has run",
                 c->data);
    return n > 0 ? EXIT_OK : EXIT_PROBLEM;
}

static int read_note(struct resuming *r)
{
    struct buf text = {0};
    struct error err;
    (void)snprintf(r->note_path, sizeof r->note_path, "%s/restore-%u.resume.json",
                   r->session.config->data, r->generation);
    (void)snprintf(r->withdrawals_path, sizeof r->withdrawals_path,
                   "%s/restore-%u.withdrawals.jsonl", r->session.config->data, r->generation);
    r->facts.note_path = r->note_path;
    (void)snprintf(r->posts_path, sizeof r->posts_path, "%s/restore-%u.posts.jsonl",
                   r->session.config->data, r->generation);
    r->facts.posts_path = r->posts_path;
    r->facts.withdrawals_path = r->withdrawals_path;
    int fd = open(r->note_path, O_RDONLY | O_CLOEXEC);
    int sys = fd < 0 ? errno : file_read_rest(fd, NOTE_MAX, &text);
    enum error_code rc = sys ? error_set_sys(&err, ERR_IO, sys, "cannot read it")
                             : resume_note_parse(buf_bytes(&text), &r->note, &err);
    if (sys == ENOENT)
        complain("the cluster that answers, of generation %u, was not restored into %s; nothing "
                 "was changed. Check the addresses in %s",
                 r->generation, r->session.config->data, r->o.config);
    else if (rc != ERR_OK)
        complain("%s: %s", r->note_path, err.msg);
    if (fd >= 0)
        (void)close(fd);
    buf_free(&text);
    return rc == ERR_OK ? EXIT_OK : EXIT_PROBLEM;
}

static int find_generation(struct resuming *r)
{
    struct oneid_result *answer = session_wait(oneid_nodes(r->session.client, false, 0));
    int rc = result_check(answer);
    if (rc == EXIT_OK)
        r->generation = generation_of_epoch(oneid_result_map(answer)->epoch);
    oneid_result_free(answer);
    return rc;
}

/* Takes the call, which reads or writes the bookmark. */
static int take_record(struct resuming *r, struct oneid_call *call)
{
    struct oneid_result *answer = session_wait(call);
    const struct oneid_bookmarks *found = oneid_result_bookmarks(answer);
    if (found && found->n_bookmarks > 0) {
        const struct oneid_bookmark *b = found->bookmarks[0];
        r->record = resume_record_take(bytes_of(b->value.data, b->value.len), r->generation);
        r->record_version = b->version;
    }
    int rc = result_check(answer);
    oneid_result_free(answer);
    return rc;
}

static int save_record(struct resuming *r)
{
    struct buf value = {0};
    bool has_changed = false;
    for (enum resume_step step = 0; step < RESUME_STEPS; step++) {
        if (step == RESUME_WITHDRAWALS && r->is_list_open) {
            has_changed |= r->record.of[step] != RESUME_OPEN;
            r->record.of[step] = RESUME_OPEN;
        } else {
            has_changed |= resume_record_note(&r->record, step, r->facts.states[step]);
        }
    }
    if (!has_changed)
        return EXIT_OK;
    resume_record_put(&r->record, r->generation, &value);
    struct oneid_str text = {(const char *)value.data, value.len};
    int rc =
        take_record(r, oneid_bookmark_set(r->session.client, BOOKMARK, text, r->record_version, 0));
    buf_free(&value);
    return rc;
}

/* --- the steps --- */

static enum resume_state consent(struct resuming *r, enum resume_step step, const char *question)
{
    struct options asking = r->o;
    asking.yes = false;
    switch (resume_consent_to(step, &r->wishes, &r->record)) {
    case RESUME_GO:
        return RESUME_OPEN;
    case RESUME_STAY:
        return RESUME_DECLINED;
    case RESUME_CANNOT_ASK:
        return RESUME_UNASKED;
    case RESUME_ASK:
        break;
    }
    bool is_yes = is_agreed(&asking, question);
    return interrupted() || feof(stdin) ? RESUME_UNASKED : is_yes ? RESUME_OPEN : RESUME_DECLINED;
}

/* A no is stored at once, because the next question may be interrupted. */
enum resume_state resume_get_consent(struct resuming *r, enum resume_step step,
                                     const char *question)
{
    enum resume_state state = consent(r, step, question);
    if (state != RESUME_DECLINED)
        return state;
    r->facts.states[step] = state;
    return save_record(r) == EXIT_OK ? state : RESUME_FAILED;
}

static enum resume_state check(struct resuming *r)
{
    struct options o = r->o;
    enum resume_state state = resume_get_consent(r, RESUME_CHECK, "");
    if (state != RESUME_OPEN)
        return state;
    o.has_deadline = false; /* ours is for the start */
    o.deadline_ms = CHECK_REQUEST_MS;
    (void)printf("\n");
    return run_check(&o) == EXIT_OK ? RESUME_DONE : RESUME_FAILED;
}

static enum resume_state withdraw(struct resuming *r)
{
    enum resume_state state = r->facts.states[RESUME_WITHDRAWALS] = resume_withdrawals(r);
    return save_record(r) == EXIT_OK ? state : RESUME_FAILED;
}

static bool may_have_paused_campaigns(struct resuming *r)
{
    const Oneid__V1__CampaignQuery query = {GENERATED(campaign_query), .state = CAMPAIGN_PAUSED,
                                            .limit = 1};
    struct oneid_result *listed = session_wait(campaigns_list(r->session.client, &query, 0));
    const Oneid__V1__CampaignPage *page = campaigns_of(listed);
    const bool may_have = !page || page->n_campaigns > 0 || page->more;
    oneid_result_free(listed);
    return may_have;
}

static int look_at_features(struct resuming *r)
{
    struct schema_version *version = NULL;
    int rc = schema_fetch(&r->session, &version);
    for (size_t i = 0; rc == EXIT_OK && i < schema_version_schema(version)->n_traits; i++)
        r->facts.has_spends |= schema_version_schema(version)->traits[i].has_min;
    schema_version_drop(version);
    if (rc != EXIT_OK)
        return rc;
    struct oneid_result *kinds = session_wait(oneid_coupon_kinds(r->session.client, NULL, NULL, 0));
    const struct oneid_coupon_kinds *page = oneid_result_coupon_kinds(kinds);
    r->facts.has_coupons = !page || page->n_kinds > 0;
    oneid_result_free(kinds);
    struct oneid_result *listed = session_wait(oneid_automations(r->session.client, NULL, 0));
    const struct oneid_automations *all = oneid_result_automations(listed);
    r->facts.has_campaigns = all && *all->campaign_event && may_have_paused_campaigns(r);
    oneid_result_free(listed);
    return rc;
}

/* The check comes late, because it would find what the other steps mend. */
static int run_steps(struct resuming *r)
{
    static enum resume_state (*const STEPS[RESUME_STEPS])(struct resuming *) = {
        [RESUME_WITHDRAWALS] = withdraw,
        [RESUME_WEBHOOKS] = resume_webhooks,
        [RESUME_BACKUP] = resume_backup,
        [RESUME_CHECK] = check,
        [RESUME_OLD_FOLDERS] = resume_old_folders};
    enum resume_state *states = r->facts.states;
    for (enum resume_step step = 0; step < RESUME_STEPS; step++)
        states[step] = resume_state_at_start(step, &r->note, &r->record);
    enum resume_state pauses = resume_pause_automations(r);
    if (pauses == RESUME_FAILED)
        complain("outdated automations may not be paused; start no gateway, and run this again");
    if (pauses == RESUME_FAILED || resume_choose_hold(r) != EXIT_OK ||
        resume_start_gateways(r) != EXIT_OK)
        return EXIT_PROBLEM;
    resume_catalogue(r, pauses);
    int rc = interrupted() ? EXIT_PROBLEM : save_record(r);
    if (rc == EXIT_OK)
        rc = look_at_features(r);
    for (enum resume_step step = RESUME_WITHDRAWALS; step < RESUME_STEPS && rc == EXIT_OK; step++) {
        interrupt_watch(r->session.client); /* a step's own session ends the watch */
        if (states[step] == RESUME_OPEN)
            states[step] = STEPS[step](r);
        rc = interrupted() ? EXIT_PROBLEM : EXIT_OK;
    }
    if (interrupted())
        complain("interrupted; run this again to go on");
    if (states[RESUME_WITHDRAWALS] == RESUME_DONE && !r->note.withdrawals_error)
        audited_forget_opt_outs(&r->audited);
    r->facts.n_audited = audited_count(&r->audited);
    interrupt_watch(r->session.client);
    return rc;
}

/* The folder that the restore was given may be gone by now. */
static int read_audit_logs(struct resuming *r)
{
    const char *given = r->o.audit_log ? r->o.audit_log : r->note.audit_log;
    if (r->note.is_rehearsal)
        return EXIT_OK;
    bool ok = audited_read(&r->audited, &r->note, r->session.config->data);
    size_t n_own = r->audited.n_files;
    if (given && (r->o.audit_log || access(given, F_OK) == 0))
        ok = audited_read(&r->audited, &r->note, given) && ok;
    if (ok && r->o.audit_log && r->audited.n_files == n_own) {
        complain("%s has no audit log: no file is named *audit*.jsonl*", given);
        ok = false;
    }
    r->facts.has_audit_logs =
        r->audited.n_files > n_own || (r->audited.has_old_lines && !r->facts.has_other_machines);
    return ok ? resume_look_at_erases(r) : EXIT_PROBLEM;
}

static int look_at_directory(struct resuming *r)
{
    struct directory_access d = {0};
    int rc = directory_access_read(&d, r->session.client);
    r->facts.n_suspended = directory_access_count_suspended(&d);
    directory_access_close(&d);
    return rc;
}

static int resume(struct resuming *r)
{
    struct cluster_config *c = session_config(&r->o);
    int rc = c ? require_any_note(c) : EXIT_PROBLEM;
    if (rc == EXIT_OK)
        rc = resume_start(r, c);
    cluster_config_close(c);
    if (rc == EXIT_OK)
        rc = find_generation(r);
    if (rc == EXIT_OK)
        rc = read_note(r);
    if (rc == EXIT_OK)
        rc = read_audit_logs(r);
    if (rc == EXIT_OK)
        rc = resume_look_at_feeds(r);
    if (rc == EXIT_OK)
        rc = look_at_directory(r);
    if (rc == EXIT_OK)
        rc = take_record(r, oneid_bookmarks(r->session.client, BOOKMARK, 0));
    if (rc != EXIT_OK)
        return rc;
    r->facts.has_plan = r->note.plan && access(r->note.plan, F_OK) == 0;
    r->facts.has_affected = r->note.affected && access(r->note.affected, F_OK) == 0;
    return run_steps(r);
}

static int prepare_release(struct resuming *r)
{
    if (!r->session.config && !(r->session.config = session_config(&r->o)))
        return EXIT_PROBLEM;
    (void)clock_set_timezone(r->session.config->timezone);
    int rc = read_note(r);
    if (rc != EXIT_OK)
        complain("without the note of the restore, --release needs --skip withdrawals");
    if (rc == EXIT_OK)
        rc = read_audit_logs(r);
    if (rc == EXIT_OK)
        rc = take_record(r, oneid_bookmarks(r->session.client, BOOKMARK, 0));
    return rc == EXIT_OK && resume_pause_automations(r) == RESUME_FAILED ? EXIT_PROBLEM : rc;
}

static bool has_note(struct resuming *r)
{
    char path[sizeof r->note_path];
    if (!r->session.config && access(r->o.config, R_OK) == 0)
        r->session.config = session_config(&r->o);
    if (!r->session.config)
        return false;
    (void)snprintf(path, sizeof path, "%s/restore-%u.resume.json", r->session.config->data,
                   r->generation);
    return access(path, F_OK) == 0;
}

/* The audit log lacks the numbers, so only a person can repeat these changes, or knows that she
 * has. A text is not taken back. */
static bool are_numbers_repeated(const struct resuming *r)
{
    struct options asking = r->o;
    asking.yes = r->wishes.is_confirmed;
    if (!r->audited.has_new_numbers || r->facts.hold == HOLD_NONE)
        return true;
    audited_show(&r->audited, stdout);
    (void)fflush(stdout);
    complain("the restore has taken back the changes of phones above (reason new_number), and the "
             "old numbers may have new owners. Before the release, change each again on the "
             "person's page, or free the old number");
    return is_agreed(&asking, "Is that done?");
}

/* Without the withdrawals it needs no note, so a hold can always be ended. */
static int release(struct resuming *r)
{
    bool withdraws = !r->wishes.is_skipped[RESUME_WITHDRAWALS];
    for (enum resume_step step = 0; step < RESUME_STEPS; step++)
        r->facts.states[step] = RESUME_NEEDLESS;
    int rc = session_open_interruptible(&r->session, &r->o);
    if (rc == EXIT_OK)
        rc = find_generation(r);
    const bool needs_note = rc == EXIT_OK && (withdraws || r->o.leave_out || has_note(r));
    if (needs_note)
        rc = prepare_release(r);
    if (rc == EXIT_OK)
        rc = resume_choose_hold(r);
    if (rc != EXIT_OK)
        return rc;
    if (!are_numbers_repeated(r))
        return EXIT_PROBLEM;
    r->wishes.is_confirmed = true;
    enum resume_state state = withdraws ? withdraw(r) : RESUME_DECLINED;
    r->facts.states[RESUME_WITHDRAWALS] = state;
    r->o.leave_out |= r->facts.hold != HOLD_NONE && r->note.n_posts > 0;
    rc = r->o.leave_out ? resume_leave_out_posts(r) : EXIT_OK;
    return rc == EXIT_OK ? resume_end_hold(r) : rc;
}

/* --- the result --- */

static bool is_shown(const struct resuming *r, enum resume_step step)
{
    if (step == RESUME_WITHDRAWALS)
        return r->facts.states[step] != RESUME_NEEDLESS;
    return !r->wishes.releases;
}

static const char *words_for(enum resume_step step, enum resume_state state)
{
    static const char *const DONE[RESUME_STEPS] = {
        "brought back", "brought back", "repeated", "restarted", "taken", "ok", "deleted"};
    static const char *const OTHERS[] = {[RESUME_NEEDLESS] = "nothing to do",
                                         [RESUME_DECLINED] = "left out",
                                         [RESUME_FAILED] = "FAILED",
                                         [RESUME_UNASKED] = "needs a yes",
                                         [RESUME_WITHHELD] = "not in a rehearsal"};
    if (step == RESUME_OLD_FOLDERS && state == RESUME_DECLINED)
        return "kept";
    return state == RESUME_DONE ? DONE[step] : OTHERS[state];
}

static void show_left(void *number, const char *kind, const char *text)
{
    (void)kind;
    if (*(unsigned *)number == 0)
        (void)printf("\nLeft to you:\n");
    (void)printf("%2u. %s\n", ++*(unsigned *)number, text);
}

static void show_hold(const struct resuming *r)
{
    if (r->facts.hold != HOLD_NONE)
        (void)printf("automations  held\n");
    else if (r->facts.is_released && r->facts.n_due >= 0)
        (void)printf("automations  released; steps that are due: %lld\n",
                     (long long)r->facts.n_due);
    else if (r->facts.is_released)
        (void)printf("automations  released\n");
    else if (r->wishes.releases)
        (void)printf("automations  were not held\n");
    if (r->o.leave_out)
        (void)printf("posts        %lld of %lld left out\n", (long long)r->facts.n_left_out,
                     (long long)r->note.n_posts);
    else if (r->note.n_posts > 0 && r->facts.hold != HOLD_NONE)
        (void)printf(
            "posts        %lld went out after the restored time; --release leaves them out\n",
            (long long)r->note.n_posts);
}

static void show_result(const struct resuming *r)
{
    const char *folders = (const char *)r->old_folders.data;
    unsigned number = 0;
    for (enum resume_step step = 0; step < RESUME_STEPS; step++) {
        if (is_shown(r, step))
            (void)printf("%-12s %s\n",
                         step == RESUME_OLD_FOLDERS ? "old folders" : resume_step_name(step),
                         words_for(step, r->facts.states[step]));
    }
    for (size_t at = 0; at < r->old_folders.len; at += strlen(folders + at) + 1)
        (void)printf("  %s\n", folders + at);
    show_hold(r);
    if (r->wishes.releases) {
        resume_left_by_release(&r->note, &r->facts, show_left, &number);
        return;
    }
    if (!r->note.is_rehearsal)
        (void)printf("opt-outs     those after %s are lost unless you send them again\n",
                     iso_time_local(resume_opt_outs_until_ms(&r->note)).text);
    if (r->facts.n_audited > 0)
        (void)printf("\nChanges that the restore has taken back, from the audit logs:\n");
    audited_show(&r->audited, stdout);
    resume_left(&r->note, &r->facts, show_left, &number);
}

static void emit_left(void *e, const char *kind, const char *text)
{
    emit_object(e, NULL);
    emit_string(e, "kind", kind);
    emit_string(e, "text", text);
    emit_end(e);
}

static void emit_result(const struct resuming *r)
{
    const char *folders = (const char *)r->old_folders.data;
    struct emit e = emit_begin(stdout);
    emit_bool(&e, "ok", resume_is_well_before(RESUME_STEPS, r->facts.states));
    emit_unsigned(&e, "generation", r->generation);
    emit_bool(&e, "rehearsal", r->note.is_rehearsal);
    if (r->note.resend_from_ms)
        emit_string(&e, "resend_from",
                    iso_time_stamp(r->note.resend_from_ms, ISO_MILLISECONDS).text);
    else
        emit_null(&e, "resend_from");
    if (!r->note.is_rehearsal && !r->wishes.releases)
        emit_string(&e, "opt_outs_until",
                    iso_time_stamp(resume_opt_outs_until_ms(&r->note), ISO_MILLISECONDS).text);
    emit_object(&e, "steps");
    for (enum resume_step step = 0; step < RESUME_STEPS; step++) {
        if (is_shown(r, step))
            emit_string(&e, resume_step_name(step), resume_state_name(r->facts.states[step]));
    }
    emit_end(&e);
    if (r->facts.hold != HOLD_NONE || r->facts.is_released)
        emit_string(&e, "automations", r->facts.is_released ? "released" : "held");
    if (r->facts.is_released && r->facts.n_due >= 0)
        emit_integer(&e, "due", r->facts.n_due);
    if (r->note.n_posts > 0)
        emit_integer(&e, "posts", r->note.n_posts);
    if (r->o.leave_out)
        emit_integer(&e, "left_out", r->facts.n_left_out);
    emit_array(&e, "old_folders");
    for (size_t at = 0; at < r->old_folders.len; at += strlen(folders + at) + 1)
        emit_string(&e, NULL, folders + at);
    emit_end(&e);
    audited_emit(&r->audited, &e, "audited");
    emit_array(&e, "left");
    (r->wishes.releases ? resume_left_by_release : resume_left)(&r->note, &r->facts, emit_left, &e);
    emit_end(&e);
    emit_end(&e);
}

/* The steps print as their commands do. Standard output is kept for the result. */
static int resume_on_standard_error(struct resuming *r)
{
    int output = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);
    if (output < 0 || dup2(STDERR_FILENO, STDOUT_FILENO) < 0) {
        complain("standard output or standard error is closed");
        return EXIT_PROBLEM;
    }
    int rc = r->wishes.releases ? release(r) : resume(r);
    (void)printf("%s", rc == EXIT_OK ? "\n" : "");
    (void)fflush(stdout);
    (void)dup2(output, STDOUT_FILENO);
    (void)close(output);
    return rc;
}

static int run_resume(const struct options *o)
{
    struct resume_wishes wishes = {
        .is_confirmed = o->yes, .can_ask = isatty(STDIN_FILENO) == 1, .releases = o->releases};
    if (o->releases && (o->holds || o->delete_old)) {
        complain("--release goes with neither --hold nor --delete-old; run it by itself");
        return EXIT_USAGE;
    }
    if (o->leave_out && !o->releases) {
        complain("--leave-out goes with --release");
        return EXIT_USAGE;
    }
    if (o->skip && !resume_parse_skips(o->skip, wishes.is_skipped)) {
        complain("--skip takes some of: schema,definitions,withdrawals,webhooks,backup,check");
        return EXIT_USAGE;
    }
    struct resuming *r = zalloc_or_abort(sizeof *r);
    r->wishes = wishes;
    r->facts.is_clearing_up = o->delete_old;
    r->o = *o;
    r->o.json = false;
    r->o.skips_feeds = true; /* they need the later schema, and a rewind */
    r->o.yes = r->o.convert = true;
    r->o.deadline_ms = o->has_deadline ? o->deadline_ms : REQUEST_MS;
    int rc = resume_on_standard_error(r);
    if (rc == EXIT_OK) {
        (o->json ? emit_result : show_result)(r);
        rc = resume_is_well_before(RESUME_STEPS, r->facts.states) ? EXIT_OK : EXIT_PROBLEM;
    }
    session_close(&r->session);
    resume_note_close(&r->note);
    audited_close(&r->audited);
    buf_free(&r->facts.webhooks_start);
    buf_free(&r->facts.webhooks_now);
    buf_free(&r->facts.rewinds);
    buf_free(&r->facts.erases);
    buf_free(&r->old_folders);
    free(r->changes);
    free(r);
    return rc;
}

static const struct command_option RESUME_OPTIONS[] = {
    OPTION_FLAG("hold", holds, "hold the automations again after a release"),
    OPTION_FLAG("release", releases,
                "repeat the remaining withdrawals, and let the automations run. They skip\n"
                "the posts that went out after the restored time"),
    OPTION_FLAG("leave-out", leave_out, "with --release: skip those posts even if no hold is left"),
    OPTION_ONCE("skip", "A,B,...", skip,
                "say no to: schema, definitions, withdrawals, webhooks, backup, check"),
    OPTION_ONCE("audit-log", "FILE", audit_log,
                "also list the later changes in this audit log, or those of this folder"),
    OPTION_FLAG("delete-old", delete_old, "delete this machine's old folders, if all is well"),
    OPTION_YES,
    OPTIONS_END};
static const char RESUME_ABOUT[] =
    "Starts the restored cluster, or waits for it: 120 s, or --deadline. Then it offers the later\n"
    "schema, definitions and withdrawals of consent, restarts webhooks, takes a backup, and "
    "checks\n"
    "the cluster. Automations stay held until --release. It may be repeated. Run it on a machine\n"
    "on which the restore has run.";
COMMAND(RESUME_COMMAND, "resume", "", "Do the steps that follow a restore, and list what is left",
        .run = run_resume, .about = RESUME_ABOUT, .options = RESUME_OPTIONS);
