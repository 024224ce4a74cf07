#include <review/specimen.h>

#include <base/arena_must.h>
#include <base/coded.h>
#include <cluster/schema_version.h>
#include <oneid/admin.h>
#include <oneid/segments.h>
#include <review/letters.h>

#include <jansson.h>

static bool has_person(const struct specimen *s)
{
    return s->id || s->one_id;
}

struct recommend_fields *specimen_lists(struct specimen *s)
{
    s->lists.arena = s->arena;
    s->lists.id = s->id ? *s->id : (struct oneid_identity){0};
    s->lists.one_id = s->one_id;
    wording_add_lists(s->template.params, s->template.n_params, &s->lists);
    return &s->lists;
}

bool specimen_is_over(const struct specimen *s)
{
    return s->code != ONEID_OK || s->stage == SPECIMEN_OVER;
}

/* The router parses the measure with the caller's permissions, and counts nobody. */
static struct oneid_call *ask_measure(struct specimen *s, struct oneid_client *client)
{
    const char *field = s->template.params[s->n_checked].field;
    const size_t size = 2 * strlen(field) + sizeof " =  and false";
    char *expr = arena_must(s->arena, size);
    (void)snprintf(expr, size, "%s = %s and false", field, field);
    return oneid_count(client, expr, 0);
}

struct oneid_call *specimen_ask(struct specimen *s, struct oneid_client *client)
{
    const char *fields[1 + WORDING_FIELDS_MAX] = {"one_id"};
    if (s->stage == SPECIMEN_SCHEMA)
        return oneid_schema_get(client, 0);
    if (s->stage == SPECIMEN_MEASURE)
        return ask_measure(s, client);
    if (s->stage == SPECIMEN_KIND)
        return oneid_coupon_kinds(client, s->kind, NULL, 0);
    const size_t n = wording_add_fields(&s->template, NULL, s->arena, fields, 1);
    return oneid_get_sidebar(client, s->id, s->one_id, fields, n, 0);
}

static void fail(struct specimen *s, enum oneid_code code, const char *text)
{
    s->code = code;
    (void)error_set(&s->error, ERR_INVALID, "%s", text);
}

static void take_schema(struct specimen *s, const struct oneid_schema *live)
{
    struct schema_version *v = NULL;
    if (letters_check(&s->template, s->config, &s->error) != ERR_OK ||
        schema_version_open(live->version, bytes_of_str(live->text), &v, &s->error) != ERR_OK ||
        letters_check_schema(&s->template, schema_version_schema(v), &s->error) != ERR_OK) {
        s->code = ONEID_ERR_INVALID;
    } else if (schema_version_schema(v)->currency) {
        const char *currency = schema_version_schema(v)->currency;
        s->currency =
            (const char *)arena_must_copy(s->arena, bytes_of(currency, strlen(currency) + 1)).data;
    }
    schema_version_drop(v);
}

static void take_kind(struct specimen *s, const struct oneid_coupon_kinds *all)
{
    if (all->n_kinds == 0)
        fail(s, ONEID_ERR_INVALID, CODED(example_kind_unknown, "coupon: there is no such kind"));
    else
        s->example = wording_example(all->kinds[0], s->day, s->arena);
}

void specimen_take_person(struct specimen *s, const struct oneid_sidebar *person)
{
    json_t *labels =
        s->labels.len ? json_loadb((const char *)s->labels.data, s->labels.len, 0, NULL) : NULL;
    const struct wording_case c = {.channel = cluster_step_webhook(s->config, s->template.channel),
                                   .person = person,
                                   .labels = labels,
                                   .example = s->example,
                                   .lists = &s->lists};
    wording_make(&s->template, &c, s->arena, &s->wording);
    json_decref(labels);
    s->wording.obstacle = has_person(s) ? s->wording.obstacle : NULL;
    s->stage = SPECIMEN_OVER;
    if (person && person->n_failed_fields > 0)
        fail(s, ONEID_ERR_INVALID, person->failed_fields[0]->text);
}

static void advance(struct specimen *s)
{
    const struct recommend_answer *refused = recommend_fields_error(&s->lists);
    while (s->n_checked < s->template.n_params && s->template.params[s->n_checked].list)
        s->n_checked++;
    if (refused)
        fail(s, refused->code == ONEID_ERR_NOT_FOUND ? ONEID_ERR_INVALID : refused->code,
             refused->text);
    else if (s->n_checked < s->template.n_params)
        s->stage = SPECIMEN_MEASURE;
    else if (s->kind && !s->example)
        s->stage = SPECIMEN_KIND;
    else if (has_person(s))
        s->stage = SPECIMEN_PERSON;
    else
        specimen_take_person(s, NULL);
}

void specimen_take(struct specimen *s, const struct oneid_result *result)
{
    if (oneid_result_code(result) != ONEID_OK) {
        fail(s, oneid_result_code(result), oneid_result_text(result));
        if (s->stage == SPECIMEN_MEASURE)
            (void)error_wrap(&s->error, "values: %s", s->template.params[s->n_checked].name);
    } else if (s->stage == SPECIMEN_SCHEMA) {
        take_schema(s, oneid_result_schema(result));
    } else if (s->stage == SPECIMEN_MEASURE) {
        s->n_checked++;
    } else if (s->stage == SPECIMEN_KIND) {
        take_kind(s, oneid_result_coupon_kinds(result));
    } else {
        specimen_take_person(s, oneid_result_sidebar(result));
    }
    if (!specimen_is_over(s))
        advance(s);
}

void specimen_emit(struct emit *e, const struct specimen *s)
{
    const struct cluster_provider *p =
        cluster_step_webhook(s->config, s->template.channel)->provider;
    const struct wording *w = &s->wording;
    char cost[DECIMAL_TEXT_MAX];
    emit_object(e, NULL);
    emit_string(e, "text", w->text);
    emit_unsigned(e, "characters", w->characters);
    emit_unsigned(e, "parts", w->parts);
    emit_digits(e, "cost", bytes_of(cost, decimal_format(w->cost, cost)));
    if (s->currency)
        emit_string(e, "currency", s->currency);
    if (w->page)
        emit_string(e, "page", w->page);
    if (w->obstacle)
        emit_string(e, "skipped", w->obstacle);
    emit_array(e, "values");
    for (size_t i = 0; i < s->template.n_values; i++) {
        const uint32_t max = wording_max(&s->template.values[i], p);
        emit_object(e, NULL);
        emit_string(e, "name", s->template.values[i].name);
        emit_string(e, "value", w->values[i].text);
        emit_string(e, "state", WORDING_STATES[w->values[i].state]);
        if (max)
            emit_unsigned(e, "max", max);
        emit_end(e);
    }
    emit_end(e);
    emit_end(e);
}
