#include "letter.h"

#include <automation/template.h>
#include <base/alloc.h>
#include <base/coded.h>
#include <base/hash.h>

#include <inttypes.h>
#include <stdlib.h>

size_t letter_add_fields(const struct automation *a, const struct automation_step *s,
                         struct arena *arena, const char **fields, size_t n)
{
    if (s && s->send)
        return wording_add_fields(s->send, a, arena, fields, n);
    for (size_t i = 0; s && i < s->n_params; i++) {
        if (!s->params[i].list)
            fields[n++] = s->params[i].field;
    }
    return n;
}

/* A header is ASCII, but names may be Chinese. */
static void write_id(uint64_t person, const char *key, char out[RECEIVER_ID_SIZE])
{
    const char *end = key;
    while (*end > ' ' && *end <= '~')
        end++;
    if (*end)
        (void)snprintf(out, RECEIVER_ID_SIZE, "%016" PRIx64 "/%016" PRIx64, person,
                       hash64(bytes_of_str(key)));
    else
        (void)snprintf(out, RECEIVER_ID_SIZE, "%016" PRIx64 "/%s", person, key);
}

static void write_template(struct letter *l, const struct message_template *t,
                           const struct wording_case *c)
{
    struct wording w;
    wording_make(t, c, &l->arena, &w);
    if (w.obstacle != WORDING_STATES[WORDING_NO_VALUE])
        l->obstacle_with_coupon = w.obstacle;
    for (size_t i = 0; i < t->n_values; i++) {
        if (t->values[i].is_shown)
            l->params[l->message.n_params++] =
                (struct provider_param){t->values[i].name, w.values[i].text};
        if (template_is_offer(&t->values[i]) && w.values[i].state == WORDING_TOO_LONG)
            l->fault = "coupon_too_long"; /* its kind has been edited since `define` */
        if (!l->obstacle_with_coupon && t->values[i].source != TEMPLATE_COUPON &&
            w.values[i].state >= WORDING_NO_VALUE)
            l->obstacle_with_coupon = WORDING_STATES[w.values[i].state];
    }
    l->obstacle = w.obstacle;
    l->parts = w.parts;
    l->to = w.to;
    l->message.template = w.code ? w.code : t->name;
    l->message.link = (struct provider_link){t->mini_program, w.page};
}

static void write_params(struct letter *l, const struct automation_step *step,
                         const struct wording_case *c)
{
    for (size_t i = 0; i < step->n_params; i++) {
        const struct automation_param *p = &step->params[i];
        const struct wording_value v = wording_of_param(p, c, &l->arena);
        l->params[i] = (struct provider_param){p->name, v.text};
        if (v.state >= WORDING_NO_VALUE)
            l->obstacle = WORDING_STATES[v.state];
    }
    l->message.n_params = step->n_params;
    l->message.template = step->template;
    l->parts = 1;
    l->to = c->channel->provider ? wording_address(c->channel, c->person->profile, &l->arena) : "";
    if (c->channel->provider && !*l->to)
        l->obstacle = "no_id";
}

static void write_body(struct letter *l, const struct automation *a,
                       const struct automation_step *step, const char *key,
                       const struct wording_case *c)
{
    const char *names[AUTOMATION_PARAMS_MAX];
    char *values[AUTOMATION_PARAMS_MAX];
    size_t n_ids;
    for (size_t i = 0; i < step->n_params; i++) {
        names[i] = l->params[i].name;
        values[i] = (char *)(uintptr_t)l->params[i].value;
    }
    struct oneid_identity *ids = message_select_ids(c->channel, c->person->profile, false, &n_ids);
    const struct message_step track = {
        a->name, step->name, key,           c->person->profile->one_id, ids, n_ids, step->template,
        names,   values,     step->n_params};
    message_write_step(&l->body, l->id, &track, clock_wall_ms());
    free(ids);
}

struct letter *letter_new(const struct automation *a, const struct automation_step *step,
                          const char *key, const struct wording_case *c)
{
    const struct cluster_provider *p = c->channel->provider;
    struct letter *l = zalloc_or_abort(sizeof *l);
    write_id(c->person->profile->one_id, key, l->id);
    if (step->send && p)
        write_template(l, step->send, c);
    else
        write_params(l, step, c);
    if (!p)
        write_body(l, a, step, key, c);
    l->cost = p ? l->parts * p->price : 0;
    l->message.id = l->id;
    l->message.to = l->to;
    l->message.params = l->params;
    return l;
}

void letter_send(struct letter *l, const struct receiver *to, post_cb posted, verdict_cb judged,
                 void *ctx)
{
    static const struct verdict UNSENT = {
        .kind = VERDICT_LATER, .code = CODED(post_refused_by_curl, "libcurl refuses the post")};
    if (to->config->provider) {
        l->sending = receiver_send(to, &l->message, judged, ctx);
        if (!l->sending)
            judged(ctx, &UNSENT);
    } else {
        l->post = receiver_post(to, l->id, buf_bytes(&l->body), posted, ctx);
        if (!l->post)
            posted(ctx, &(struct post_outcome){.failure = UNSENT.code});
    }
}

void letter_free(struct letter *l, bool cuts)
{
    if (!l)
        return;
    post_cancel(cuts ? l->post : NULL);
    receiver_cancel(cuts ? l->sending : NULL);
    arena_close(&l->arena);
    buf_free(&l->body);
    free(l);
}
