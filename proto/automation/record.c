#include "words.h"

#include <assert.h>
#include <stdio.h>

const char *const AUTOMATION_MARK_WORDS[] = {NULL, "entry", "exit", "end", "before"};

const char *automation_first_step(const struct automation *a)
{
    return automation_marks_entry(a) ? AUTOMATION_MARK_WORDS[AUTOMATION_ENTRY] : a->steps->name;
}

/* The longest names leave no room for the 14 digits of a run with a tag. */
static void write_base_36(char *out, uint64_t number)
{
    enum { DIGITS = 9 };
    for (size_t i = DIGITS; i-- > 0; number /= 36)
        out[i] = "0123456789abcdefghijklmnopqrstuvwxyz"[number % 36];
    out[DIGITS] = '\0';
}

/* A key depends only on the run's number, because shards write marks without the definition. */
static void write_key(char *out, const char *automation, const char *step,
                      const struct automation_due *d)
{
    const uint32_t run = d->run;
    char period[24] = "ever";
    if (d->order_tag) {
        write_base_36(period, run * UINT64_C(1000000) + d->order_tag);
    } else if (run >= AUTOMATION_MINUTES_FROM) {
        (void)snprintf(period, sizeof period, "%u", run);
    } else if (run) {
        (void)snprintf(period, sizeof period, "%04u-%02u-%02u", run / 10000, run / 100 % 100,
                       run % 100);
        period[run % 100 ? 10 : run % 10000 ? 7 : 4] = '\0';
    }
    int len = snprintf(out, AUTOMATION_KEY_SIZE, "%s/%s/%s", automation, step, period);
    assert(len > 0 && len < AUTOMATION_KEY_SIZE);
}

static void add_field(struct automation_record *r, const char *name, const char *text,
                      int64_t number)
{
    assert(r->n_fields < AUTOMATION_FIELDS_MAX);
    r->fields[r->n_fields++] = (struct automation_field){name, text, number, 0};
}

void automation_record_of(const struct automation *a, const struct automation_due *d,
                          struct automation_record *out)
{
    const bool is_step = d->kind == AUTOMATION_STEP, passes = is_step && !d->is_skipped;
    assert(!is_step || (d->step >= a->steps && d->step < a->steps + a->n_steps));
    assert(!is_step || !d->step->fork);
    const bool is_choice = d->kind == AUTOMATION_CHOICE;
    const bool ends = is_step     ? !d->step->next
                      : is_choice ? !d->choice->next
                                  : d->kind != AUTOMATION_ENTRY;
    const char *step = is_step     ? d->step->name
                       : is_choice ? d->choice->mark
                                   : AUTOMATION_MARK_WORDS[d->kind];
    write_key(out->key, a->name, step, d);
    out->outcome = !passes ? "skipped" : d->is_control ? "control" : "done";
    if (d->claim.stage == CLAIM_OPEN)
        out->outcome = "unknown";
    if (d->claim.stage != CLAIM_NONE) {
        const size_t len = strlen(out->key);
        (void)snprintf(out->key + len, sizeof out->key - len, "~%06x", d->claim.tag & 0xFFFFFF);
    }
    out->n_fields = 0;
    add_field(out, "key", out->key, 0);
    if (d->claim.stage != CLAIM_NONE) {
        /* A version gives the record its time only if that differs from its `updated`. */
        add_field(out, "updated", NULL, d->claim.at_ms - 1);
        add_field(out, "seq", NULL, 2 * d->claim.attempt + (d->claim.stage != CLAIM_OPEN));
    }
    if (d->claim.stage == CLAIM_VOID) {
        add_field(out, "void", "true", 0);
        return;
    }
    add_field(out, a->is_campaign ? "campaign" : "automation", a->name, 0);
    add_field(out, "step", step, 0);
    add_field(out, "outcome", out->outcome, 0);
    add_field(out, "state", ends ? "ended" : "open", 0);
    add_field(out, "run", NULL, d->run);
    out->fields[out->n_fields - 1].millionths = d->order_tag;
    if (d->kind != AUTOMATION_BEFORE)
        add_field(out, "group", d->is_control ? "control" : "treated", 0);
    if (passes && d->step->post) {
        add_field(out, "post", d->step->post, 0);
    } else if (is_step && d->reason &&
               (d->step->is_message || automation_has_gift(d->step) ||
                strcmp(d->reason, "over_limit") == 0)) {
        (void)snprintf(out->skipped, sizeof out->skipped, AUTOMATION_SKIPPED_PREFIX "%s",
                       d->reason);
        add_field(out, "post", out->skipped, 0);
    }
    /* An original loses to any other version, so a merge never takes a gift back. */
    if (!automation_acts(d) && d->claim.stage == CLAIM_NONE)
        add_field(out, "original", "true", 0);
    else if (d->step->points)
        add_field(out, "points", NULL, d->step->points);
}
