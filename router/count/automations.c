/* Requests about automations. The router parses and compiles a definition, and shard 0 only stores
 * the result. So a replay does not depend on the compiler's release. A change names the catalogue
 * that it was planned by, and is planned again if that has moved. */
#include "notes.h"

#include <automation/automation.h>
#include <automation/template.h>
#include <base/iso_time.h>
#include <cluster/generation.h>
#include <cluster/levels.h>
#include <cluster/rules.h>
#include <oneid/v1/automations.pb-c.h>
#include <proto/campaign.h>
#include <proto/coupon_kinds.h>
#include <proto/generated.h>
#include <segment/expand.h>
#include <segment/recommended.h>

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

/* An empty copy would turn a definition into a drop. */
static struct bytes copy(struct gather *g, struct bytes b)
{
    struct bytes kept = arena_copy(&g->arena, b);
    if (kept.len != b.len)
        abort(); /* out of memory */
    return kept;
}

/* Frees `b`. */
static struct bytes keep(struct gather *g, struct buf *b)
{
    struct bytes kept = copy(g, buf_bytes(b));
    buf_free(b);
    return kept;
}

static struct bytes between(struct gather *g, const char *before, struct bytes text,
                            const char *after)
{
    struct buf b = {0};
    buf_put(&b, before, strlen(before));
    buf_put(&b, text.data, text.len);
    buf_put(&b, after, strlen(after));
    return keep(g, &b);
}

static struct bytes pack(struct gather *g, const ProtobufCMessage *m)
{
    struct buf b = {0};
    generated_pack(m, &b);
    return keep(g, &b);
}

/* Empty bytes give an automation whose `created` is 0. NULL: see g->err. */
static Oneid__V1__Automation *unpack(struct gather *g, struct bytes packed)
{
    return generated_unpack(&oneid__v1__automation__descriptor, packed, &g->arena, &g->err);
}

static enum error_code parse(struct gather *g, const Oneid__V1__Automation *stored,
                             struct automation *out)
{
    return automation_parse(bytes_of_binary(stored->name), bytes_of_binary(stored->text), &g->arena,
                            out, &g->err);
}

/* Nobody is due during a pause, and all that the automation uses stays protected. */
static struct bytes paused(struct gather *g, struct bytes measure)
{
    return between(g, "case false: (", measure, ")");
}

/* --- checking --- */

/* The compiled text would fail too, but at a column that its author never saw. */
static enum error_code check_segments(struct gather *g, const struct catalogue *c, const char *key,
                                      const char *text)
{
    const struct expr_scope scope = catalogue_scope(c, NULL);
    const bool needs_chances = /* a pause must always succeed */
        g->campaign || g->type == REQUEST_AUTOMATION_DEFINE || g->type == REQUEST_AUTOMATION_CHECK;
    struct expr *e;
    if (!text)
        return ERR_OK;
    if (expr_parse_in(bytes_of_str(text), &scope, &g->arena, &e, &g->err) != ERR_OK ||
        catalogue_check(c, e, &g->err) != ERR_OK ||
        (needs_chances && models_check_trained(c, e, &g->err) != ERR_OK))
        return error_wrap(&g->err, "%s", key);
    notes_take_expr(g, e);
    return ERR_OK;
}

/* `field`: that of the parameter which has failed. */
static enum error_code check_params(struct gather *g, const struct catalogue *c,
                                    const struct automation *a, const char **field,
                                    struct error *err)
{
    const struct expr_scope scope = catalogue_scope(c, NULL);
    for (const struct automation_step *s = a->steps; s < a->steps + a->n_steps; s++) {
        for (size_t i = 0; i < s->n_params; i++) {
            *field = s->params[i].field;
            struct measure *m;
            if (!*field && models_check_list(g, s->params[i].list, err) == ERR_OK &&
                recommended_check_column(scope.schema, s->params[i].column, err) == ERR_OK)
                continue;
            if (*field &&
                measure_parse(bytes_of(*field + 1, strlen(*field) - 2), &scope, &g->arena, &m,
                              err) == ERR_OK &&
                catalogue_check_measure(c, m, err) == ERR_OK)
                continue;
            (void)error_wrap(err, "params: %s", s->params[i].name);
            return error_wrap(err, CODED(in_step, "step '%s'"), s->name);
        }
    }
    return ERR_OK;
}

static void note_short_cards(struct gather *g, const struct schema *schema,
                             const struct automation_step *s)
{
    const struct level_rules *rules = s->valid_days ? schema->level_rules : NULL;
    for (size_t k = 0; rules && k < rules->n_paid; k++) {
        for (size_t i = 0; i < s->n_changes; i++) {
            if (s->changes[i].kind == AUTOMATION_ADD &&
                strcmp(s->changes[i].name, rules->paid[k]->name) == 0)
                notes_take_short_card(g, s->name, rules->paid[k]);
        }
    }
}

/* Only oneidctl and gateways know the channels. */
static enum error_code check_send(struct gather *g, const struct automation_step *s)
{
    if (!s->send || s->send->channel)
        return ERR_OK;
    return error_set(&g->err, ERR_INVALID,
                     "send: expected a copy of the template; define it with oneidctl or over HTTP");
}

static enum error_code check(struct gather *g, const struct catalogue *c,
                             const struct automation *a)
{
    const struct expr_scope scope = catalogue_scope(c, NULL);
    if (automation_check(a, &scope, &g->err) != ERR_OK ||
        check_segments(g, c, a->is_campaign ? "audience" : "when", a->when) != ERR_OK ||
        check_segments(g, c, "exit", a->exit) != ERR_OK)
        return g->err.code;
    for (size_t i = 0; i < a->n_steps; i++) {
        note_short_cards(g, scope.schema, &a->steps[i]);
        if (check_segments(g, c, "if", a->steps[i].condition) != ERR_OK ||
            check_segments(g, c, "branch", a->steps[i].branch) != ERR_OK ||
            check_send(g, &a->steps[i]) != ERR_OK)
            return error_wrap(&g->err, CODED(in_step, "step '%s'"), a->steps[i].name);
    }
    struct error why;
    const char *field = "";
    if (check_params(g, c, a, &field, &why) == ERR_OK)
        return ERR_OK;
    if (!field)
        return error_set(&g->err, why.code, "%s", why.msg);
    return error_set(
        &g->err, why.code, "%s; %s", why.msg,
        strstr(field, "coupon")
            ? CODED(param_names_coupon, "a message cannot name a coupon's number or title")
            : CODED(param_fixed_text,
                    "a fixed text needs double quotes of its own, as in '\"text\"'"));
}

static enum error_code check_kind(const char *name, struct coupon_kinds *kinds, int32_t today,
                                  struct error *err)
{
    const Oneid__V1__CouponKind *k = coupon_kinds_by_name(kinds, bytes_of_str(name));
    if (!k)
        return error_set(err, ERR_UNKNOWN_NAME,
                         CODED(coupon_kind_expected,
                               "coupon: expected a kind that 'oneidctl coupon list' shows"));
    if (!coupon_kind_has_ended(k, today))
        return ERR_OK;
    return error_set(err, ERR_INVALID,
                     CODED(coupon_kind_ended, "coupon: the kind '%s' has ended; give another one"),
                     name);
}

/* An offer is never cut, so everybody who got this coupon would be skipped. */
static enum error_code check_offer(const struct message_template *t, const Oneid__V1__CouponKind *k,
                                   struct error *err)
{
    for (const struct template_value *v = t->values; k && v && v < t->values + t->n_values; v++) {
        const char *text = !template_is_offer(v) ? "" : *v->part == 't' ? k->title : k->gift;
        size_t n = 0;
        for (; text && *text; text++)
            n += (*text & 0xC0) != 0x80;
        if (v->max && n > v->max)
            return error_set(err, ERR_INVALID,
                             CODED(offer_never_fits,
                                   "the coupon '%s' needs %zu characters, but the value '%s' has "
                                   "only %u; shorten its text, or raise 'max' if the provider "
                                   "allows that"),
                             k->name, n, v->name, v->max);
    }
    return ERR_OK;
}

static enum error_code check_step_kinds(const struct automation *a, const struct automation_step *s,
                                        struct coupon_kinds *kinds, int32_t today,
                                        struct error *err)
{
    for (const struct automation_step *gift = a->steps; s->send && gift < s; gift++) {
        if (template_may_name(s, gift) &&
            check_offer(s->send, coupon_kinds_by_name(kinds, bytes_of_str(gift->coupon)), err))
            return err->code;
    }
    return s->coupon ? check_kind(s->coupon, kinds, today, err) : ERR_OK;
}

enum error_code gather_check_kinds(const struct request *q, struct coupon_kinds *kinds,
                                   int32_t today, struct error *err)
{
    struct arena arena = {0};
    struct automation a;
    enum error_code rc = ERR_OK;
    const Oneid__V1__CampaignChange *c =
        request_is(q->type, REQUEST_IS_OF_CAMPAIGNS)
            ? generated_unpack(&oneid__v1__campaign_change__descriptor, q->change, &arena, err)
            : NULL;
    const bool is_read = (c ? campaign_parse(q->name, bytes_of_str(c->text), &arena, &a, err)
                            : automation_parse(q->name, q->change, &arena, &a, err)) == ERR_OK;
    for (size_t i = 0; is_read && rc == ERR_OK && i < a.n_steps; i++) {
        if (check_step_kinds(&a, &a.steps[i], kinds, today, err) != ERR_OK)
            rc = error_wrap(err, CODED(in_step, "step '%s'"), a.steps[i].name);
    }
    arena_close(&arena);
    return rc;
}

/* The least number of days from the entry to the step. */
static int32_t days_before(const struct automation *a, const struct automation_step *step)
{
    int64_t days = 0, minutes = 0;
    for (const struct automation_step *s = a->steps; s <= step; s++) {
        const bool is_on_way = !s->within || step < s->within->end;
        days += is_on_way ? s->wait_days : 0;
        minutes += is_on_way ? s->wait_minutes : 0;
    }
    return (int32_t)(days + minutes / 60 / 24);
}

enum error_code automations_check_coupons(struct gather *g, const struct automation *a, int32_t day)
{
    for (const struct automation_step *s = a->steps; s < a->steps + a->n_steps; s++) {
        const Oneid__V1__CouponKind *k =
            s->coupon ? coupon_kinds_by_name(g->kinds, bytes_of_str(s->coupon)) : NULL;
        const int32_t due = day + days_before(a, s);
        if (!k || !coupon_kind_has_ended(k, due))
            continue;
        if (check_kind(s->coupon, g->kinds, clock_day_of_ms(g->time_ms), &g->err) == ERR_OK)
            (void)error_set(&g->err, ERR_INVALID,
                            CODED(coupon_kind_too_early,
                                  "coupon: the kind '%s' is valid until %s, but the step comes on "
                                  "%s or later; give another one"),
                            s->coupon, iso_time_date(k->last_day).text, iso_time_date(due).text);
        return error_wrap(&g->err, CODED(in_step, "step '%s'"), s->name);
    }
    return ERR_OK;
}

/* It leaves out a name that does not fit. */
static void list_name(char *names, size_t size, const char *name)
{
    const size_t len = strlen(names);
    if (len + strlen(name) + sizeof ", " <= size)
        (void)snprintf(names + len, size - len, "%s%s", len ? ", " : "", name);
}

/* At the limit of automations, adds those to the refusal that nobody can enter any more, or else
 * the paused ones. */
static void name_closed(struct gather *g, const struct catalogue *c)
{
    const struct error why = g->err;
    char closed[sizeof why.msg / 2] = "", resting[sizeof closed] = "";
    size_t n = 0;
    for (size_t i = 0; i < c->n_traits; i++) {
        const Oneid__V1__Automation *stored = unpack(g, segment_automation(c->traits[i].segment));
        struct automation a;
        if (!stored || !stored->created || parse(g, stored, &a) != ERR_OK)
            continue;
        n++;
        if (a.ends && strcmp(a.ends, iso_time_date(clock_day_of_ms(g->time_ms)).text) < 0)
            list_name(closed, sizeof closed, a.name);
        else if (stored->paused)
            list_name(resting, sizeof resting, a.name);
    }
    g->err = why;
    if (n < catalogue_automations_max(c->rules) || !(*closed || *resting))
        return;
    if (*closed)
        (void)error_set(&g->err, why.code,
                        CODED(campaigns_closed, "some are past their last day (%s)"), closed);
    else
        (void)error_set(&g->err, why.code, CODED(automations_are_paused, "some are paused (%s)"),
                        resting);
    (void)error_wrap(&g->err, "%s", why.msg);
}

/* Would shard 0 store it, and could it be watched? The paused form is the larger one. */
static enum error_code try_out(struct gather *g, struct catalogue *c,
                               const Oneid__V1__Automation *stored, struct bytes measure)
{
    struct bytes field = bytes_of_binary(stored->field), expanded;
    struct catalogue *next = NULL;
    enum error_code rc = catalogue_set_automation(c, field, paused(g, measure),
                                                  pack(g, &stored->base), &next, &g->err);
    if (rc == ERR_TOO_LARGE && catalogue_automation(c, field).len == 0)
        name_closed(g, c);
    if (rc == ERR_OK)
        rc = catalogue_expand_measure(next, field, NULL, &g->arena, &expanded, &g->err);
    catalogue_drop(next);
    return rc;
}

/* Can the gateway's listings and reads be asked? */
static enum error_code try_expr(struct gather *g, const struct catalogue *c,
                                const struct automation *a, enum automation_expr which)
{
    const struct expr_scope scope = catalogue_scope(c, NULL);
    struct buf text = {0};
    struct measure *m;
    automation_compile(a, which, &text);
    enum error_code rc = measure_parse(keep(g, &text), &scope, &g->arena, &m, &g->err);
    return rc == ERR_OK ? catalogue_check_measure(c, m, &g->err) : rc;
}

enum error_code automations_check_campaign(struct gather *g, struct automation *a)
{
    struct catalogue *c;
    if (catalogue_take_built_in(g->catalogue, BUILT_IN_CAMPAIGN_STEP, &c, &g->err) != ERR_OK)
        return g->err.code;
    a->event = catalogue_schema(c)->campaign_steps->name; /* a constant, which outlives `c` */
    g->answer.n_notes = 0;
    enum error_code rc = check(g, c, a);
    if (rc == ERR_OK)
        rc = try_expr(g, c, a, AUTOMATION_BEGINS);
    if (rc == ERR_OK)
        rc = try_expr(g, c, a, AUTOMATION_DUE);
    catalogue_drop(c);
    return rc;
}

/* A `post` does not count, so a definition of release 0.5 takes no name from the schema. */
static bool has_messages(const struct automation *a)
{
    bool has = false;
    for (size_t i = 0; i < a->n_steps; i++)
        has |= a->steps[i].send != NULL;
    return has;
}

static enum error_code compile(struct gather *g, Oneid__V1__Automation *stored)
{
    struct automation a;
    struct catalogue *c;
    struct buf text = {0};
    if (parse(g, stored, &a) != ERR_OK)
        return g->err.code;
    stored->has_messages = has_messages(&a);
    if ((stored->has_messages ? catalogue_take_built_in(g->catalogue, BUILT_IN_MESSAGE, &c, &g->err)
                              : catalogue_take_steps(g->catalogue, &c, &g->err)) != ERR_OK)
        return g->err.code;
    a.event = catalogue_schema(c)->steps->name;
    a.lacks_tickets = c->rules < RULES_ONE_MODEL;
    if (a.once == AUTOMATION_ORDER && !a.lacks_tickets && stored->begun) {
        struct buf when = {0};
        automation_compile(&a, AUTOMATION_GIVES_TICKET, &when);
        stored->order_when = binary_of_bytes(keep(g, &when));
    }
    g->answer.step_event = copy(g, bytes_of_str(a.event));
    g->answer.n_notes = 0;
    enum error_code rc = check(g, c, &a);
    if (rc == ERR_OK) {
        automation_compile(&a, AUTOMATION_DUE, &text);
        struct bytes measure = keep(g, &text);
        g->change.expr = stored->paused || !stored->begun ? paused(g, measure) : measure;
        rc = try_out(g, c, stored, measure);
    }
    catalogue_drop(c);
    return rc;
}

static enum error_code check_kept(struct gather *g, const struct catalogue *next,
                                  struct bytes packed)
{
    const struct expr_scope scope = catalogue_scope(next, NULL);
    const Oneid__V1__Automation *stored = unpack(g, packed);
    struct automation a;
    struct error why;
    if (!stored || parse(g, stored, &a) != ERR_OK)
        return g->err.code;
    const bool is_of_schema = g->type == REQUEST_SCHEMA_APPLY;
    if ((!is_of_schema || automation_check(&a, &scope, &why) == ERR_OK) &&
        check_params(g, next, &a, &(const char *){NULL}, &why) == ERR_OK)
        return ERR_OK;
    if (!is_of_schema)
        return error_set(
            &g->err, ERR_CONFLICT,
            CODED_AROUND(change_breaks_message, (2),
                         "a message of the automation %s needs it (%s): edit that first"),
            a.name, why.msg);
    return error_set(
        &g->err, ERR_CONFLICT,
        CODED_AROUND(
            schema_breaks_automation, (2),
            "the automation %s would no longer fit the schema (%s): change or drop it first"),
        a.name, why.msg);
}

/* The catalogue protects only what a hidden trait names. Shard 0 explains its own refusals. */
enum error_code automations_check_change(struct gather *g)
{
    struct catalogue *c = g->catalogue, *next = NULL;
    struct schema_version *v = NULL;
    struct error refusal;
    enum error_code rc = ERR_OK;
    if (!catalogue_schema(c)->steps)
        return ERR_OK;
    if (g->model)
        next = models_catalogue_after(g);
    else if (g->type == REQUEST_SEGMENT_DROP)
        (void)catalogue_remove(c, g->name, &next, &refusal);
    else if (g->type == REQUEST_TRAIT_DROP)
        (void)catalogue_remove_trait(c, g->name, &next, &refusal);
    else if (g->type == REQUEST_TRAIT_DEFINE)
        (void)catalogue_define_trait(c, g->name, g->command.expr, NULL, &next, &refusal);
    else if (g->type == REQUEST_SCHEMA_APPLY)
        rc = schema_version_open_with(0, g->command.content, schema_version_built_in(c->schema), &v,
                                      &g->err);
    if (v)
        rc = catalogue_take_schema(c, v, &next, &g->err);
    for (size_t i = 0; rc == ERR_OK && next && i < next->n_traits; i++) {
        struct bytes packed = segment_automation(next->traits[i].segment);
        rc = packed.len ? check_kept(g, next, packed) : ERR_OK;
    }
    catalogue_drop(next);
    schema_version_drop(v);
    return rc;
}

/* --- changing --- */

static void keep_take_back(Oneid__V1__Automation *stored, const struct automation *a)
{
    stored->take_back_days = a->take_back_days;
    stored->rest_days = a->take_back_days ? a->rest_days : 0;
    stored->rest_minutes = a->take_back_days ? a->rest_minutes : 0;
    stored->is_per_order = a->take_back_days && a->once == AUTOMATION_ORDER;
}

static enum error_code define(struct gather *g, Oneid__V1__Automation *stored)
{
    struct automation a, old;
    if (automation_parse(g->name, g->command.content, &g->arena, &a, &g->err) != ERR_OK)
        return g->err.code;
    if (stored->created &&
        (parse(g, stored, &old) != ERR_OK || automation_check_edit(&old, &a, &g->err) != ERR_OK))
        return g->err.code;
    const bool is_changed = !bytes_equal(bytes_of_binary(stored->text), a.text);
    if (is_changed) {
        stored->text = binary_of_bytes(a.text);
        stored->when = binary_of_bytes(bytes_of_str(a.when));
        keep_take_back(stored, &a);
        stored->edited = g->catalogue->version + 1;
        stored->edited_ms = g->time_ms;
    }
    if (!stored->created) {
        stored->name = binary_of_bytes(g->name);
        stored->field = binary_of_bytes(g->change.name);
        stored->created = stored->edited;
        stored->created_ms = stored->edited_ms;
        stored->begun = a.is_from_start;
    }
    int32_t first = clock_day_of_ms(stored->created_ms), starts;
    if (a.starts && clock_parse_date(a.starts, &starts) == 0 && starts > first)
        first = starts;
    if (compile(g, stored) != ERR_OK || (is_changed && automations_check_coupons(g, &a, first)))
        return g->err.code;
    return is_changed ? automation_check_posts(&a, g->catalogue->rules, &g->err) : ERR_OK;
}

static enum error_code add_skips(struct gather *g, Oneid__V1__Automation *stored)
{
    struct buf all = {0};
    enum error_code rc =
        automation_skips_join(bytes_of_binary(stored->skips), g->command.content, &all, &g->err);
    stored->skips = binary_of_bytes(keep(g, &all));
    return rc;
}

/* A pause does not compile, so nothing in the definition can prevent it. */
static enum error_code set_paused(struct gather *g, Oneid__V1__Automation *stored, bool is_paused)
{
    g->change.expr =
        copy(g, segment_text(catalogue_find_trait(g->catalogue, g->change.name)->segment));
    if (!is_paused && g->command.content.len > 0 && add_skips(g, stored) != ERR_OK)
        return g->err.code;
    if (stored->paused == is_paused)
        return ERR_OK;
    if (automation_has_reason(bytes_of_binary(stored->reason), AUTOMATION_BRAKE_REASON))
        stored->lifted_ms = g->time_ms;
    stored->paused = is_paused;
    stored->reason = binary_of_bytes(is_paused ? g->command.content : bytes_of(NULL, 0));
    if (!is_paused)
        return compile(g, stored);
    if (stored->begun)
        g->change.expr = paused(g, g->change.expr);
    return ERR_OK;
}

static enum error_code begin(struct gather *g, Oneid__V1__Automation *stored)
{
    if (stored->created != g->expected)
        return error_set(&g->err, ERR_CONFLICT,
                         CODED(automation_redefined,
                               "the automation was dropped and defined anew: read it again"));
    stored->begun = true;
    return compile(g, stored);
}

static enum error_code not_found(struct gather *g)
{
    return error_set(
        &g->err, ERR_NOT_FOUND,
        CODED(automation_not_listed, "no such automation: see `oneidctl automation list`"));
}

uint64_t automations_version(struct gather *g)
{
    const Oneid__V1__Automation *stored =
        unpack(g, catalogue_automation(g->catalogue,
                                       between(g, CATALOGUE_AUTOMATION_PREFIX, g->name, "")));
    return stored ? stored->edited : 0;
}

enum error_code automations_plan(struct gather *g)
{
    g->change = (struct command){.type = COMMAND_AUTOMATION,
                                 .name = between(g, CATALOGUE_AUTOMATION_PREFIX, g->name, "")};
    Oneid__V1__Automation *stored = unpack(g, catalogue_automation(g->catalogue, g->change.name));
    if (!stored)
        return g->err.code;
    if (g->type == REQUEST_AUTOMATION_DROP)
        return stored->created || g->wanted_there ? ERR_OK : not_found(g);
    bool defines = g->type == REQUEST_AUTOMATION_DEFINE || g->type == REQUEST_AUTOMATION_CHECK;
    if (!defines && !stored->created)
        return not_found(g);
    enum error_code rc = defines ? define(g, stored)
                         : g->type == REQUEST_AUTOMATION_BEGIN
                             ? begin(g, stored)
                             : set_paused(g, stored, g->type == REQUEST_AUTOMATION_PAUSE);
    g->change.content = pack(g, &stored->base);
    assert(rc != ERR_OK || g->change.content.len > 0); /* empty content is a drop */
    return rc;
}

/* --- listing --- */

static enum error_code add_if_asked(struct gather *g, struct bytes packed,
                                    Oneid__V1__AutomationList *list)
{
    assert(list->n_automations < CATALOGUE_TRAITS_MAX);
    Oneid__V1__Automation *a = unpack(g, packed);
    if (a && (g->name.len == 0 || bytes_equal(g->name, bytes_of_binary(a->name))))
        list->automations[list->n_automations++] = a;
    return a ? ERR_OK : g->err.code;
}

enum error_code automations_list(struct gather *g)
{
    const struct catalogue *c = g->catalogue;
    Oneid__V1__Automation *found[CATALOGUE_TRAITS_MAX];
    Oneid__V1__AutomationList list = {GENERATED(automation_list), .automations = found,
                                      .rehearsal = generation_is_rehearsal(g->generation)};
    const struct schema *schema = catalogue_schema(c);
    enum error_code rc = ERR_OK;
    if (schema->campaign_steps)
        list.campaign_event = binary_of_bytes(bytes_of_str(schema->campaign_steps->name));
    if (schema->messages)
        list.message_event = binary_of_bytes(bytes_of_str(schema->messages->name));
    g->answer.catalogue = c->version;
    g->answer.step_event = schema_version_step_event(c->schema);
    if (g->type == REQUEST_AUTOMATION_CHECK)
        rc =
            automations_plan(g) == ERR_OK ? add_if_asked(g, g->change.content, &list) : g->err.code;
    for (size_t i = 0; g->type == REQUEST_AUTOMATIONS && rc == ERR_OK && i < c->n_traits; i++) {
        struct bytes packed = segment_automation(c->traits[i].segment);
        rc = packed.len ? add_if_asked(g, packed, &list) : ERR_OK;
    }
    if (rc == ERR_OK && g->name.len && list.n_automations == 0)
        return not_found(g);
    g->answer.rows = pack(g, &list.base);
    return rc;
}
