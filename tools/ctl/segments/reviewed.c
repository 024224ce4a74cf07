#include "reviewed.h"

#include "automation_show.h"
#include "definitions.h"
#include "webhook.h"

#include <baseline/baseline.h>

static bool leave_out(struct session *s, const struct review *r)
{
    size_t at = 0;
    for (const struct review_entrants *e; (e = review_next_left_out(r, &at));) {
        struct baseline b = {.client = s->client,
                             .name = e->automation,
                             .left_out = e->expr,
                             .unstored = e->unstored};
        baseline_wait(&b);
        if (b.code != ONEID_OK) {
            complain_code(b.code, b.reason);
            complain(
                "not all people are left out yet, so the change was not made; repeat the command");
            return false;
        }
    }
    return true;
}

/* `made` NULL: a dry run. */
static void tell_change(const struct options *o, const struct review *r,
                        const struct oneid_result *made)
{
    struct emit e;
    emit_init(&e, stdout);
    if (o->json) {
        review_emit_change(&e, r, made);
        return;
    }
    if (made)
        definitions_show_change(r->change.kind == REVIEW_RESUME ? "resumed" : "defined",
                                oneid_result_catalogue(made));
    else
        (void)puts("dry run: nothing was changed");
    automation_show_review(r);
}

static int change(struct session *s, const struct options *o, const struct review *r)
{
    if (r->change.is_dry_run) {
        tell_change(o, r, NULL);
        return EXIT_OK;
    }
    if (!leave_out(s, r))
        return EXIT_PROBLEM;
    struct oneid_result *made = session_wait(review_ask_change(&r->change, s->client));
    if (oneid_result_catalogue(made))
        tell_change(o, r, made);
    int rc = result_check(made);
    if (rc != EXIT_OK && review_next_left_out(r, &(size_t){0}))
        complain("note: the people are left out all the same");
    oneid_result_free(made);
    return rc;
}

bool reviewed_has_one_choice(const struct options *o)
{
    if (o->leave_out && o->let_in)
        complain("--leave-out and --let-in exclude each other; give one");
    return !o->leave_out || !o->let_in;
}

int reviewed_gather(struct session *s, struct review *r)
{
    while (!review_is_over(r)) {
        struct oneid_result *result = session_wait(review_ask(r, s->client));
        review_take(r, result);
        oneid_result_free(result);
    }
    if (r->code != ONEID_OK)
        complain_code(r->code, r->error);
    return r->code == ONEID_OK ? EXIT_OK : EXIT_PROBLEM;
}

int reviewed_run(struct session *s, const struct options *o, struct review *r)
{
    if (reviewed_gather(s, r) != EXIT_OK)
        return EXIT_PROBLEM;
    if (r->change.kind != REVIEW_NO_CHANGE)
        return change(s, o, r);
    struct emit e;
    emit_init(&e, stdout);
    if (o->json)
        review_emit(&e, r);
    else
        automation_show_review(r);
    return EXIT_OK;
}

int reviewed_change(struct session *s, const struct options *o, enum review_change_kind kind)
{
    const struct review_change c = {.kind = kind,
                                    .name = o->args[1],
                                    .text = o->n_args > 2 ? o->args[2] : o->skip,
                                    .is_dry_run = o->dry_run,
                                    .leaves_out = o->leave_out,
                                    .lets_in = o->let_in};
    struct arena arena = {0};
    struct review r;
    if (kind == REVIEW_RESUME)
        review_start_resume(&r, &arena, &c, s->config ? webhooks_fetch(s, &arena) : NULL);
    else
        review_start_edit(&r, &arena, &c);
    int rc = reviewed_run(s, o, &r);
    arena_close(&arena);
    return rc;
}
