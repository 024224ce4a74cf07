#include <review/letters.h>

#include <segment/recommended.h>
#include <base/arena_must.h>
#include <base/coded.h>
#include <health/messages.h>
#include <review/wording.h>

#include <stdlib.h>

enum { DAY_MINUTES = 24 * 60, COUPON_DIGITS = 20 };

enum error_code letters_find(const struct letters_shelf *shelf, const char *name,
                             struct arena *arena, struct message_template *out, struct error *err)
{
    struct bytes text;
    enum error_code rc = shelf->find(shelf->ctx, name, &text, err);
    if (rc == ERR_OK)
        rc = template_parse(name, text, arena, out, err);
    if (rc == ERR_NOT_FOUND || (rc == ERR_OK && shelf->is_scoped && !out->is_for_shops))
        return error_set(err, ERR_NOT_FOUND,
                         shelf->is_scoped
                             ? CODED(no_shop_template, "there is no template '%s' for shops")
                             : CODED(no_such_template, "there is no template '%s'"),
                         name);
    return rc;
}

/* --- a template and its channel --- */

/* The characters that the value has for some people in any case, and that must not be cut. */
static size_t least_room(const struct template_value *v)
{
    const size_t own = v->is_long ? WORDING_LONG_DATE
                       : v->source == TEMPLATE_COUPON && strcmp(v->part, "number") == 0
                           ? COUPON_DIGITS
                           : 0;
    const size_t of_default = v->fallback ? wording_count_characters(v->fallback) : 0;
    return own > of_default ? own : of_default;
}

/* Tencent's texts number their places, so only the order tells which value goes where. */
static bool is_in_order(const struct message_template *t)
{
    const struct template_value *last = t->values;
    for (struct bytes p = template_find_place(t->text); p.data;
         p = template_find_place((const char *)p.data + p.len)) {
        const struct template_value *v = template_value_at(t, p);
        if (v < last)
            return false;
        last = v + 1;
    }
    return true;
}

/* The values that are named by a number; SIZE_MAX: one of them is listed at another place. */
static size_t count_numbered(const struct message_template *t)
{
    size_t n = 0;
    for (const struct template_value *v = t->values; v && v < t->values + t->n_values; v++) {
        if (v->name[strspn(v->name, "0123456789")])
            continue;
        if (strtoul(v->name, NULL, 10) != (size_t)(v - t->values) + 1)
            return SIZE_MAX;
        n++;
    }
    return n;
}

/* NULL: it has none. */
static const char *misfit_of(const struct message_template *t, const struct cluster_provider *p)
{
    if (!t->code && p->kind != PROVIDER_TRIAL)
        return CODED(template_needs_code,
                     "expected 'code', the provider's id of the approved text");
    if (t->code_abroad && provider_is_wechat(p))
        return CODED(abroad_needs_sms, "only an SMS has 'code_abroad'");
    if (t->page && provider_is_sms(p))
        return CODED(link_needs_wechat, "only a WeChat message has a 'link'");
    if (t->page && !t->mini_program && p->kind == PROVIDER_WECHAT_TEMPLATE)
        return CODED(link_needs_program, "an official account's link needs 'mini_program'");
    if (t->mini_program && p->kind == PROVIDER_WECHAT_SUBSCRIBE && p->app_id &&
        strcmp(t->mini_program, p->app_id) != 0)
        return CODED(link_of_other_program, "a mini-program's message opens only its own pages");
    if (p->kind == PROVIDER_TENCENT_SMS && count_numbered(t) == SIZE_MAX)
        return CODED(numbers_out_of_order,
                     "Tencent gives the first value to {1}, so list numbered values as 1, 2, 3");
    if (p->kind == PROVIDER_TENCENT_SMS && count_numbered(t) < t->n_values && !is_in_order(t))
        return CODED(values_out_of_order, "Tencent takes the values in their order, so list them "
                                          "as the text has them, and use each once");
    return NULL;
}

enum error_code letters_check(const struct message_template *t, const struct cluster_config *config,
                              struct error *err)
{
    const struct cluster_webhook *w = cluster_step_webhook(config, t->channel);
    if (!w || !w->provider)
        return error_set(err, ERR_INVALID,
                         CODED(no_such_channel, "there is no channel '%s'; add it in the console "
                                                "or the cluster file"),
                         t->channel);
    const char *misfit = misfit_of(t, w->provider);
    if (misfit)
        return error_set(err, ERR_INVALID, "%s", misfit);
    for (const struct template_value *v = t->values; v && v < t->values + t->n_values; v++) {
        const uint32_t max = wording_max(v, w->provider);
        if (max && least_room(v) > max)
            return error_set(err, ERR_INVALID,
                             CODED(value_never_fits,
                                   "the value '%s' needs %zu characters, but has only %u; raise "
                                   "'max' if the provider allows that"),
                             v->name, least_room(v), max);
    }
    return ERR_OK;
}

static bool has_order_field(const struct schema *s, const char *name)
{
    const struct schema_event *order = schema_event_by_name(s, bytes_of_str("order"));
    const struct schema_trait *t = schema_trait_by_name(s, bytes_of_str(name));
    return order && order->history_days > 0 &&
           (schema_any_field_by_name(order, bytes_of_str(name)) || (t && t->type == TRAIT_COUNTER));
}

enum error_code letters_check_schema(const struct message_template *t, const struct schema *s,
                                     struct error *err)
{
    for (const struct template_value *v = t->values; v && v < t->values + t->n_values; v++) {
        if (v->source == TEMPLATE_IDENTITY && !schema_namespace_by_name(s, bytes_of_str(v->part)))
            return error_set(
                err, ERR_INVALID,
                CODED(value_namespace_unknown, "the value '%s' names no namespace of the schema"),
                v->name);
        if (v->param && v->param->list &&
            recommended_check_column(s, v->param->column, err) != ERR_OK)
            return error_wrap(err, "values: %s", v->name);
        if (v->source == TEMPLATE_ORDER && !has_order_field(s, v->part))
            return error_set(
                err, ERR_INVALID,
                CODED(value_field_unknown,
                      "the value '%s' names no field or counter in the history of orders"),
                v->name);
    }
    return ERR_OK;
}

/* --- a step --- */

static bool share_a_minute(const struct automation_step *s, const struct cluster_provider *p)
{
    uint32_t minute = 0;
    while (minute < DAY_MINUTES && !(automation_is_open(s, minute) && provider_is_open(p, minute)))
        minute++;
    return minute < DAY_MINUTES;
}

static enum error_code check_step(const struct automation *a, const struct automation_step *s,
                                  const struct cluster_webhook *w, struct error *err)
{
    if (!w->consent && !s->send->is_service)
        return error_set(err, ERR_INVALID,
                         CODED(channel_needs_consent,
                               "the channel '%s' has no consent, so it would reach people who have "
                               "said no; give it one, or mark a notice with 'service: true'"),
                         w->name);
    if (!share_a_minute(s, w->provider))
        return error_set(
            err, ERR_INVALID,
            CODED(channel_never_open, "the channel '%s' is closed during all of the step's hours"),
            w->name);
    if (wording_uses(s->send, TEMPLATE_ORDER) && a->once != AUTOMATION_ORDER)
        return error_set(err, ERR_INVALID,
                         CODED(run_lacks_order, "the template names run.order, which only an "
                                                "automation with 'once: order' has"));
    if (wording_uses(s->send, TEMPLATE_COUPON) &&
        !wording_gifts_next(&(struct wording_gifts){.automation = a, .step = s}))
        return error_set(
            err, ERR_INVALID,
            CODED(run_lacks_coupon,
                  "the template names run.coupon, but no earlier step gives a coupon"));
    return ERR_OK;
}

static enum error_code check_in_schema(const struct automation_step *s,
                                       const struct cluster_webhook *w, const struct schema *schema,
                                       struct error *err)
{
    const struct schema_namespace *ns = schema_namespace_by_name(schema, bytes_of_str(w->ids[0]));
    if (ns && ns->normalize == NORMALIZE_PHONE && !ns->keeps_newest)
        return error_set(err, ERR_INVALID,
                         CODED(send_needs_newest,
                               "the namespace '%s' has no current value, so a message could go to "
                               "an old number; give it 'over_limit: newest' in the schema"),
                         ns->name);
    return letters_check_schema(s->send, schema, err);
}

static enum error_code copy_one(const struct letters_shelf *shelf, const struct automation *a,
                                struct automation_step *s, struct arena *arena, struct error *err)
{
    struct message_template *t = arena_must(arena, sizeof *t);
    if (letters_find(shelf, s->send->name, arena, t, err) != ERR_OK ||
        letters_check(t, shelf->config, err) != ERR_OK)
        return err->code;
    const struct cluster_webhook *w = cluster_step_webhook(shelf->config, t->channel);
    s->send = t;
    for (struct template_value *v = t->values; v && v < t->values + t->n_values; v++) {
        if (template_is_offer(v)) /* the router knows the kinds of coupon, but no channel */
            v->max = wording_max(v, w->provider);
    }
    s->post = w->name; /* the rewrite sets it for good */
    if (check_step(a, s, w, err) != ERR_OK ||
        messages_check_consent(s, w, shelf->schema, err) != ERR_OK)
        return err->code;
    return shelf->schema ? check_in_schema(s, w, shelf->schema, err) : ERR_OK;
}

bool letters_are_sent(const struct automation *a)
{
    for (size_t i = 0; i < a->n_steps; i++) {
        if (a->steps[i].send)
            return true;
    }
    return false;
}

enum error_code letters_copy(const struct letters_shelf *shelf, struct automation *a,
                             struct arena *arena, struct error *err)
{
    for (struct automation_step *s = a->steps; s < a->steps + a->n_steps; s++) {
        if (s->send && copy_one(shelf, a, s, arena, err) != ERR_OK) {
            (void)error_wrap(err, CODED(in_step, "step '%s'"), s->name);
            return err->code;
        }
    }
    return letters_are_sent(a) ? automation_rewrite(a, arena, err) : ERR_OK;
}
