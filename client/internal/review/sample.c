/* The dry run of a step with `send`. A report cannot measure a text, so it words the messages of up
 * to 1,000 people, and scales their parts and skips up to all who would get one. For an SMS step
 * with `post`, it only finds those who have no mobile. */
#include "stage.h"

#include <base/arena_must.h>
#include <cluster/provider.h>
#include <formats/value.h>
#include <oneid/directory.h>
#include <review/wording.h>

#include <jansson.h>
#include <math.h>

enum { SAMPLE_MAX = 1000, OBSTACLES = 4 };

struct review_sample {
    enum { SAMPLE_LABELS, SAMPLE_KINDS, SAMPLE_PEOPLE, SAMPLE_READS } stage;
    struct bytes labels; /* the directory's entry; empty for a caller who may not read it */
    struct wording_gifts gifts;
    uint64_t people[SAMPLE_MAX];
    size_t n_people, n_asked;
    uint64_t n_read, n_sent, parts, skipped[OBSTACLES], cut[AUTOMATION_PARAMS_MAX];
};

static const char *const OBSTACLE_NAMES[OBSTACLES] = {"no_id", "abroad", "no_value", "too_long"};

static size_t next_step(const struct review *r)
{
    size_t i = r->sampled_step;
    for (; i < r->definition.n_steps; i++) {
        const struct cluster_webhook *w = risks_webhook_of(r, &r->definition.steps[i]);
        if (r->steps[i].done > 0 && w && w->provider &&
            (r->definition.steps[i].send || provider_is_sms(w->provider)))
            break;
    }
    return i;
}

bool sample_has_more(const struct review *r)
{
    return next_step(r) < r->definition.n_steps;
}

struct oneid_call *sample_ask(struct review *r, struct oneid_client *client)
{
    r->sampled_step = next_step(r);
    const struct automation_step *step = &r->definition.steps[r->sampled_step];
    const struct oneid_top_query q = {
        .size = sizeof q, .limit = SAMPLE_MAX, .sort = "bucket(\"sample\")"};
    if (!r->sample) {
        r->sample = arena_must_zero(r->arena, sizeof *r->sample);
        r->sample->gifts =
            (struct wording_gifts){.automation = &r->definition, .step = step, .starts = r->starts};
    }
    struct review_sample *s = r->sample;
    if (s->stage == SAMPLE_LABELS)
        return oneid_directory_get(client, ONEID_ENTRY_LABELS, "labels", 0);
    if (s->stage == SAMPLE_KINDS)
        return oneid_coupon_kinds(client, wording_gifts_next(&s->gifts), NULL, 0);
    if (s->stage == SAMPLE_PEOPLE)
        return oneid_top(client, r->steps[r->sampled_step].audience, &q, 0);
    const char *fields[1 + WORDING_FIELDS_MAX] = {s->gifts.field ? s->gifts.field : "one_id"};
    const size_t n = step->send ? wording_add_fields(step->send, NULL, r->arena, fields, 1) : 1;
    return oneid_get_sidebar(client, NULL, s->people[s->n_asked++], fields, n, 0);
}

/* `person` NULL: only the text counts. */
static void word(const struct review *r, const struct oneid_sidebar *person)
{
    const struct automation_step *step = &r->definition.steps[r->sampled_step];
    struct review_sample *s = r->sample;
    json_t *labels = step->send && s->labels.len
                         ? json_loadb((const char *)s->labels.data, s->labels.len, 0, NULL)
                         : NULL;
    const struct wording_case c = {risks_webhook_of(r, step), person, labels,
                                   .example = wording_gifts_choose(&s->gifts, person)};
    struct arena arena = {0};
    struct wording w = {0};
    if (step->send)
        wording_make(step->send, &c, &arena, &w);
    else if (person && !*wording_address(c.channel, person->profile, &arena))
        w.obstacle = "no_id";
    s->n_read += person != NULL;
    for (size_t i = 0; person && w.obstacle && i < OBSTACLES; i++)
        s->skipped[i] += strcmp(w.obstacle, OBSTACLE_NAMES[i]) == 0;
    if (step->send && (!person || !w.obstacle)) {
        s->n_sent++;
        s->parts += w.parts;
        for (size_t i = 0; i < step->send->n_values; i++)
            s->cut[i] += w.values[i].state == WORDING_CUT;
    }
    json_decref(labels);
    arena_close(&arena);
}

static void add_skipped(struct review *r, struct review_step *to, const char *name, uint64_t people)
{
    struct review_reason *why = to->reasons;
    while (why && strcmp(why->name, name) != 0)
        why = why->next;
    to->done -= people;
    if (why)
        why->people += people;
    else if (people > 0)
        steps_add_reason(r, to, name, people);
}

static void finish(struct review *r)
{
    const struct review_sample *s = r->sample;
    struct review_step *to = &r->steps[r->sampled_step];
    const uint64_t all = to->done;
    if (s->n_read == 0)
        word(r, NULL);
    for (size_t i = 0; s->n_read > 0 && i < OBSTACLES; i++)
        add_skipped(r, to, OBSTACLE_NAMES[i], all * s->skipped[i] / s->n_read);
    to->parts =
        s->n_sent ? (uint64_t)llround((double)to->done * (double)s->parts / (double)s->n_sent) : 0;
    to->cost = (int64_t)to->parts *
               risks_webhook_of(r, &r->definition.steps[r->sampled_step])->provider->price;
    if (r->definition.steps[r->sampled_step].send) {
        to->sampled = s->n_read;
        to->cut = s->cut;
    }
    r->sample = NULL;
    r->sampled_step++;
}

void sample_take(struct review *r, const struct oneid_result *result)
{
    struct review_sample *s = r->sample;
    const struct oneid_entries *entries = oneid_result_entries(result);
    if (entries && entries->n_entries > 0)
        s->labels = arena_must_copy(r->arena, bytes_of_str_of(entries->entries[0]->value));
    if (s->stage == SAMPLE_KINDS)
        wording_gifts_take(&s->gifts, oneid_result_coupon_kinds(result), r->arena);
    if (s->stage < SAMPLE_PEOPLE) {
        s->stage = wording_gifts_next(&s->gifts) ? SAMPLE_KINDS : SAMPLE_PEOPLE;
        return;
    }
    const struct oneid_table *t = oneid_result_table(result);
    for (; t && s->n_people < t->n_rows && s->n_people < SAMPLE_MAX; s->n_people++)
        s->people[s->n_people] = t->rows[s->n_people]->one_id;
    if (oneid_result_sidebar(result))
        word(r, oneid_result_sidebar(result));
    s->stage = SAMPLE_READS;
    if (s->n_asked == s->n_people)
        finish(r);
}

/* A person may be gone by now. If the caller may read no more, the sample ends early. */
bool sample_excuse(struct review *r, const struct oneid_result *result)
{
    const enum oneid_code code = oneid_result_code(result);
    if (code == ONEID_ERR_DENIED)
        r->sample->n_people = r->sample->n_asked;
    else if (code != ONEID_ERR_NOT_FOUND && code != ONEID_ERR_ERASED &&
             r->sample->stage != SAMPLE_LABELS)
        return false;
    sample_take(r, result);
    return true;
}
