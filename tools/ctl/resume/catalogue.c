/* Brings back the later schema, saved segments and computed traits, and pauses outdated
 * automations. */
#include "admin/schema.h"
#include "interrupt.h"
#include "resume_internal.h"
#include "segments/webhook.h"
#include "show.h"

#include <base/alloc.h>
#include <formats/value.h>
#include <oneid/automations.h>

#include <stdlib.h>

/* The note's texts end with a NUL. */
static const char *string_of(struct bytes text)
{
    return (const char *)text.data;
}

/* --- definitions --- */

static void find_changes(struct resuming *r, const struct oneid_catalogue *segments,
                         const struct oneid_computed_traits *traits)
{
    size_t n_traits = traits ? traits->n_traits : 0;
    struct resume_catalogue running = {
        .list = zalloc_or_abort((segments->n_segments + n_traits + 1) * sizeof *running.list)};
    for (size_t i = 0; i < segments->n_segments; i++)
        running.list[running.n++] =
            (struct resume_definition){false, bytes_of_str_of(segments->segments[i]->name),
                                       bytes_of_str_of(segments->segments[i]->expr)};
    for (size_t i = 0; i < n_traits; i++)
        running.list[running.n++] =
            (struct resume_definition){true, bytes_of_str_of(traits->traits[i]->name),
                                       bytes_of_str_of(traits->traits[i]->measure)};
    r->n_changes = resume_changes(&r->note, &running, &r->changes);
    free(running.list);
}

static bool look(struct resuming *r)
{
    struct oneid_client *c = r->session.client;
    struct oneid_result *segments = session_wait(oneid_segments(c, NULL, 0));
    struct oneid_result *traits = session_wait(oneid_computed_traits(c, NULL, 0));
    bool ok = result_check(segments) == EXIT_OK && result_check(traits) == EXIT_OK;
    if (ok)
        find_changes(r, oneid_result_catalogue(segments), oneid_result_computed_traits(traits));
    oneid_result_free(segments);
    oneid_result_free(traits);
    return ok;
}

static const char *kind_of(const struct resume_change *c)
{
    return c->to.is_trait ? "trait" : "segment";
}

static void show_change(const struct resume_change *c)
{
    const char *verb = c->to.text.len == 0 ? "drop" : c->is_new ? "define" : "replace";
    (void)printf("  %-7s %s ", c->verdict == RESUME_KEEP ? "keep" : verb, kind_of(c));
    show_text(stdout, oneid_str_of(string_of(c->to.name)));
    if (c->verdict == RESUME_KEEP) {
        (void)printf(", which was changed since the restore");
    } else if (c->to.text.len > 0) {
        (void)printf(": ");
        show_text(stdout, oneid_str_of(string_of(c->to.text)));
    }
    (void)printf("\n");
}

/* An automation's later change is not repeated, because it may be the reason for the restore. */
static bool must_pause(const struct resuming *r, const struct oneid_automation *a)
{
    return !a->paused && a->edited_ms < r->note.made_ms &&
           resume_note_is_outdated(&r->note, a->field);
}

/* Pauses without a question: a pause is easily ended, and a post is not taken back. */
enum resume_state resume_pause_automations(struct resuming *r)
{
    static const char REASON[] =
        "after the restored time it left people out, or it or one of its definitions was changed "
        "or dropped. If people were left out, resume it with --leave-out once the events are in";
    if (r->record.of[RESUME_DEFINITIONS] != RESUME_OPEN)
        return RESUME_NEEDLESS;
    struct oneid_result *listed = session_wait(oneid_automations(r->session.client, NULL, 0));
    const struct oneid_automations *all = oneid_result_automations(listed);
    enum resume_state state = result_check(listed) == EXIT_OK ? RESUME_NEEDLESS : RESUME_FAILED;
    for (size_t i = 0; all && i < all->n_automations && state != RESUME_FAILED; i++) {
        const struct oneid_automation *a = all->automations[i];
        if (!must_pause(r, a))
            continue;
        (void)printf("Pausing the automation %s: %s.\n", a->name, REASON);
        struct oneid_result *answer =
            session_wait(oneid_automation_pause(r->session.client, a->name, REASON, 0));
        state = result_check(answer) == EXIT_OK ? RESUME_DONE : RESUME_FAILED;
        oneid_result_free(answer);
    }
    oneid_result_free(listed);
    return state;
}

/* RESUME_OPEN: the changes are to be made. */
static enum resume_state offer_definitions(struct resuming *r)
{
    if (!look(r))
        return RESUME_FAILED;
    size_t n = r->n_changes;
    r->n_changes = 0;
    if (n > 0)
        (void)printf("\nDefinitions that were changed after the restored time:\n");
    for (size_t i = 0; i < n; i++) {
        show_change(&r->changes[i]);
        if (r->changes[i].verdict == RESUME_BRING)
            r->changes[r->n_changes++] = r->changes[i];
    }
    if (r->n_changes == 0)
        return RESUME_NEEDLESS;
    return resume_get_consent(r, RESUME_DEFINITIONS, "Repeat these changes?");
}

static struct oneid_call *call_for(struct oneid_client *c, const struct resume_definition *d)
{
    const char *name = string_of(d->name), *text = string_of(d->text);
    if (d->text.len == 0)
        return d->is_trait ? oneid_trait_drop(c, name, 0) : oneid_segment_drop(c, name, 0);
    return d->is_trait ? oneid_trait_define(c, name, text, 0)
                       : oneid_segment_define(c, name, text, 0);
}

/* Tries each change once, and keeps the refused ones. False: the cluster does not answer. */
static bool try_each(struct resuming *r, bool tells_refusals)
{
    size_t n = r->n_changes;
    bool answers = true;
    r->n_changes = 0;
    for (size_t i = 0; i < n; i++) {
        const struct resume_change *c = &r->changes[i];
        struct oneid_result *answer =
            answers ? session_wait(call_for(r->session.client, &c->to)) : NULL;
        enum oneid_code code = answer ? oneid_result_code(answer) : ONEID_ERR_CANCELLED;
        answers = !oneid_is_retryable(code) && !interrupted() && answer;
        if (answer && code != ONEID_OK && (tells_refusals || !answers))
            complain("%s %s: %s", kind_of(c), string_of(c->to.name), oneid_result_text(answer));
        if (code != ONEID_OK)
            r->changes[r->n_changes++] = *c;
        else if (c->to.text.len > 0 && !r->note.is_rehearsal)
            webhooks_begin(&r->session, string_of(c->to.name));
        oneid_result_free(answer);
    }
    return answers;
}

/* Definitions use each other, and the cluster refuses a change that comes too early. */
static bool try_until_stuck(struct resuming *r)
{
    for (size_t before = SIZE_MAX; r->n_changes > 0 && r->n_changes < before;) {
        before = r->n_changes;
        if (!try_each(r, false))
            return false;
    }
    return true;
}

/* --- the schema --- */

/* The old cluster had taken it, also if that needed --convert. */
static enum resume_state offer_schema(struct resuming *r, struct schema_preview *p)
{
    struct error err;
    *p = (struct schema_preview){.is_guarded = true, .may_convert = true};
    if (schema_fetch(&r->session, &p->from) != EXIT_OK)
        return RESUME_FAILED;
    enum resume_verdict verdict = resume_verdict_of(r->note.restored.schema, r->note.later.schema,
                                                    schema_version_text(p->from));
    if (verdict == RESUME_KEEP)
        (void)printf("\nThe schema stays, because it was changed since the restore.\n");
    if (verdict != RESUME_BRING)
        return RESUME_NEEDLESS;
    if (schema_version_open(0, r->note.later.schema, &p->to, &err) != ERR_OK) {
        complain("the later schema: %s", err.msg);
        return RESUME_FAILED;
    }
    (void)printf("\nThe schema was changed after the restored time:\n");
    if (schema_judge(&r->session, p) != EXIT_OK)
        return RESUME_FAILED;
    schema_preview_print(p, stdout);
    return resume_get_consent(r, RESUME_SCHEMA,
                              "Repeat this change? Say no if it is the reason for the restore.");
}

/* A schema may need a definition gone, and another definition may need that schema. */
void resume_catalogue(struct resuming *r, enum resume_state pauses)
{
    enum resume_state *schema = &r->facts.states[RESUME_SCHEMA],
                      *definitions = &r->facts.states[RESUME_DEFINITIONS];
    struct schema_preview p = {0};
    if (*schema == RESUME_OPEN)
        *schema = offer_schema(r, &p);
    if (*definitions == RESUME_OPEN && !interrupted())
        *definitions = offer_definitions(r);
    bool defines = *definitions == RESUME_OPEN && !interrupted();
    if (defines && *schema == RESUME_OPEN)
        (void)try_until_stuck(r);
    if (*schema == RESUME_OPEN && !interrupted())
        *schema = schema_put(&r->session, &r->o, &p) == EXIT_OK ? RESUME_DONE : RESUME_FAILED;
    if (defines && try_until_stuck(r))
        (void)try_each(r, true);
    if (defines)
        *definitions = r->n_changes == 0 ? RESUME_DONE : RESUME_FAILED;
    if (*definitions == RESUME_NEEDLESS)
        *definitions = pauses;
    schema_preview_close(&p);
}
