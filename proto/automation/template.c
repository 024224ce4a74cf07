/* Reads and writes templates. A definition has a digest of its copy, so a later release must write
 * today's templates in the same way. */
#include <automation/template.h>

#include "parse_internal.h"

#include <base/character.h>
#include <base/coded.h>
#include <base/emit.h>
#include <cluster/schema.h>

enum { CODE_MAX = 128, TEXT_MAX = 3000, OF_MAX = 1000, VALUE_MAX = 500, PAGE_MAX = 1000 };

struct bytes template_find_place(const char *text)
{
    const char *start = text ? strstr(text, "${") : NULL, *end = start ? strchr(start, '}') : NULL;
    return start ? bytes_of(start, end ? (size_t)(end + 1 - start) : strlen(start))
                 : (struct bytes){0};
}

const struct template_value *template_value_at(const struct message_template *t, struct bytes place)
{
    for (size_t i = 0; place.data[place.len - 1] == '}' && i < t->n_values; i++) {
        if (bytes_equal(bytes_of(place.data + 2, place.len - 3), bytes_of_str(t->values[i].name)))
            return &t->values[i];
    }
    return NULL;
}

static bool has_place(const struct message_template *t, const char *text,
                      const struct template_value *v)
{
    struct bytes p = template_find_place(text);
    while (p.data && template_value_at(t, p) != v)
        p = template_find_place((const char *)p.data + p.len);
    return p.data != NULL;
}

/* --- the coupon of a run --- */

static bool leads_to(const struct automation_step *s, const struct automation_step *send)
{
    for (; s && s < send && !(s->coupon && !s->condition && !s->consent); s = s->next) {
        for (size_t i = 0; i < s->n_choices; i++) {
            if (leads_to(s->choices[i].next, send))
                return true;
        }
        if (s->n_choices > 0)
            return false;
    }
    return s == send;
}

bool template_may_name(const struct automation_step *send, const struct automation_step *gift)
{
    return gift->coupon && leads_to(gift->next, send);
}

bool template_is_offer(const struct template_value *v)
{
    return v->source == TEMPLATE_COUPON &&
           (strcmp(v->part, "title") == 0 || strcmp(v->part, "gift") == 0);
}

/* --- reading --- */

static const char *read_optional(struct config_node map, const char *key, size_t max)
{
    struct config_node n = config_get(map, key);
    return config_exists(n) ? automation_read_text(n, max) : NULL;
}

static const char *after(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

static void check_coupon_field(struct config_node n, const char *field)
{
    static const char *const FIELDS[] = {"title",   "number", "first_day", "last_day",
                                         "percent", "value",  "min_spend", "gift"};
    for (size_t i = 0; i < sizeof FIELDS / sizeof *FIELDS; i++) {
        if (strcmp(field, FIELDS[i]) == 0)
            return;
    }
    config_fail(n, CODED(bad_coupon_value, "expected a coupon's title, number, first_day, "
                                           "last_day, value, percent, min_spend or gift"));
}

static void read_source(struct config_node n, struct message_template *t, struct template_value *v)
{
    const char *ns = after(v->of, "id(");
    char *part;
    if ((v->part = after(v->of, "run.order."))) {
        v->source = TEMPLATE_ORDER;
    } else if ((v->part = after(v->of, "run.coupon."))) {
        v->source = TEMPLATE_COUPON;
        check_coupon_field(n, v->part);
    } else if (ns && strcspn(ns, ")") + 1 == strlen(ns)) {
        v->source = TEMPLATE_IDENTITY;
        if ((part = config_doc_alloc(n.doc, strlen(ns), 1)))
            v->part = memcpy(part, ns, strlen(ns) - 1);
    } else {
        struct automation_param *p = &t->params[t->n_params++];
        *p = (struct automation_param){.name = v->name, .measure = v->of};
        automation_finish_param(n, p);
        v->param = p;
    }
}

static void read_value(struct config_node all, size_t i, struct message_template *t)
{
    static const struct config_key KEYS[] = {
        {"of", true}, {"default", false}, {"max", false}, {"as", false}};
    static const char *const FORMS[] = {"short", "long"};
    struct config_node n = config_pair_value(all, i);
    struct template_value *v = &t->values[i];
    config_map(n, KEYS, sizeof KEYS / sizeof *KEYS);
    v->name = automation_read_text(config_pair_key(all, i), NAME_MAX_LEN);
    if (!automation_is_name(bytes_of_str(v->name)))
        config_fail(config_pair_key(all, i),
                    CODED_AROUND(bad_param_name, (1), "expected a parameter's name of %s"),
                    NAME_RULE);
    v->of = automation_read_text(config_get(n, "of"), OF_MAX);
    v->fallback = read_optional(n, "default", VALUE_MAX);
    v->max = (uint32_t)config_int(config_get(n, "max"), 1, VALUE_MAX, 0);
    v->is_long = config_choice(config_get(n, "as"), FORMS, 2, 0) == 1;
    read_source(config_get(n, "of"), t, v);
}

static void read_link(struct config_node n, struct message_template *t)
{
    static const struct config_key KEYS[] = {{"page", true}, {"mini_program", false}};
    config_map(n, KEYS, sizeof KEYS / sizeof *KEYS);
    t->page = read_optional(n, "page", PAGE_MAX);
    t->mini_program = read_optional(n, "mini_program", CODE_MAX);
}

static void check_places(struct config_node n, const struct message_template *t, const char *text)
{
    for (struct bytes p = template_find_place(text); p.data;
         p = template_find_place((const char *)p.data + p.len)) {
        if (!template_value_at(t, p))
            config_fail(n, CODED(template_lacks_value, "'%.*s' has no value; add it to 'values'"),
                        (int)p.len, (const char *)p.data);
    }
}

#define TEMPLATE_NAME_RULE                                                                         \
    CODED(word_template_name_form,                                                                 \
          "1 to 40 bytes (a Chinese character takes 3), without quotes, slashes or colons")

/* People choose a template by its name, so it may have spaces and signs. URLs drop `.` and `..`. */
static bool is_template_name(const char *text)
{
    const struct bytes name = bytes_of_str(text);
    bool is = name.len <= AUTOMATION_NAME_MAX && bytes_is_utf8(name) && text[strspn(text, ".")] &&
              !strpbrk(text, "\"'/\\:") && schema_trimmed(name).len == name.len;
    for (size_t at = 0; is && at < name.len; at += character_at(name, at).len)
        is = !character_is_control(character_at(name, at).code);
    return is;
}

/* A copy also has the key `name`. */
static void read_template(struct config_node n, bool is_copy, struct message_template *t)
{
    static const struct config_key KEYS[] = {
        {"channel", true},      {"text", true},    {"code", false},
        {"code_abroad", false}, {"values", false}, {"service", false},
        {"shops", false},       {"link", false},   {"name", true}};
    struct config_node values = config_get(n, "values");
    config_map(n, KEYS, sizeof KEYS / sizeof *KEYS - !is_copy);
    t->channel = config_name(config_get(n, "channel"));
    t->text = automation_read_text(config_get(n, "text"), TEXT_MAX);
    t->code = read_optional(n, "code", CODE_MAX);
    t->code_abroad = read_optional(n, "code_abroad", CODE_MAX);
    t->is_service = config_bool(config_get(n, "service"), false);
    t->is_for_shops = config_bool(config_get(n, "shops"), false);
    read_link(config_get(n, "link"), t);
    if (config_free_map(values, "parameter", 0, AUTOMATION_PARAMS_MAX)) {
        t->values = config_doc_alloc(n.doc, config_count(values) + 1, sizeof *t->values);
        t->params = config_doc_alloc(n.doc, config_count(values) + 1, sizeof *t->params);
    }
    for (; t->values && t->params && t->n_values < config_count(values); t->n_values++)
        read_value(values, t->n_values, t);
    if (!config_doc_ok(n.doc))
        return;
    check_places(config_get(n, "text"), t, t->text);
    check_places(config_get(config_get(n, "link"), "page"), t, t->page);
    for (size_t i = 0; config_doc_ok(n.doc) && i < t->n_values; i++) {
        struct template_value *v = &t->values[i];
        v->is_shown = has_place(t, t->text, v);
        if (!v->is_shown && !has_place(t, t->page, v))
            config_fail(config_pair_key(values, i),
                        CODED(template_value_unused,
                              "neither the text nor the link has '${%s}'; use it or remove it"),
                        v->name);
    }
}

static void read_root(struct config_node n, void *t)
{
    read_template(n, false, t);
}

enum error_code template_parse(const char *name, struct bytes text, struct arena *arena,
                               struct message_template *out, struct error *err)
{
    *out = (struct message_template){0};
    if (!is_template_name(name))
        return error_set(err, ERR_INVALID,
                         CODED_AROUND(bad_template_name, (1), "expected a template's name of %s"),
                         TEMPLATE_NAME_RULE);
    out->name = (const char *)arena_copy(arena, bytes_of(name, strlen(name) + 1)).data;
    if (!out->name)
        return error_set(err, ERR_NOMEM, "out of memory");
    return automation_read_document(out->name, text, arena, read_root, out, err);
}

const struct message_template *template_read_send(struct config_node send,
                                                  struct automation_step *s)
{
    struct message_template *t =
        config_exists(send) ? config_doc_alloc(send.doc, 1, sizeof *t) : NULL;
    if (!t)
        return NULL;
    const bool is_copy = config_exists(config_get(send, "channel"));
    struct config_node name = is_copy ? config_get(send, "name") : send;
    t->name = automation_read_text(name, AUTOMATION_TEXT_MAX);
    if (*t->name && !is_template_name(t->name))
        config_fail(name, CODED_AROUND(bad_template_name, (1), "expected a template's name of %s"),
                    TEMPLATE_NAME_RULE);
    if (is_copy)
        read_template(send, true, t);
    s->is_message = true;
    s->post = t->channel;
    s->template = t->code ? t->code : t->name;
    s->params = t->params;
    s->n_params = t->n_params;
    return t;
}

/* --- writing --- */

static void emit_optional(struct emit *e, const char *key, const char *text)
{
    if (text)
        emit_string(e, key, text);
}

static void emit_keys(struct emit *e, const struct message_template *t)
{
    emit_string(e, "channel", t->channel);
    emit_optional(e, "code", t->code);
    emit_optional(e, "code_abroad", t->code_abroad);
    emit_string(e, "text", t->text);
    emit_object(e, "values");
    for (const struct template_value *v = t->values; v && v < t->values + t->n_values; v++) {
        emit_object(e, v->name);
        emit_string(e, "of", v->of);
        emit_optional(e, "default", v->fallback);
        if (v->max)
            emit_integer(e, "max", v->max);
        emit_optional(e, "as", v->is_long ? "long" : NULL);
        emit_end(e);
    }
    emit_end(e);
    if (t->page) {
        emit_object(e, "link");
        emit_optional(e, "mini_program", t->mini_program);
        emit_string(e, "page", t->page);
        emit_end(e);
    }
    if (t->is_service)
        emit_bool(e, "service", true);
    if (t->is_for_shops)
        emit_bool(e, "shops", true);
}

void template_emit(struct emit *e, const char *key, const struct message_template *t)
{
    emit_object(e, key);
    emit_keys(e, t);
    emit_end(e);
}

void template_emit_send(struct emit *e, const struct message_template *t)
{
    if (!t || !t->channel) {
        emit_optional(e, "send", t ? t->name : NULL);
        return;
    }
    emit_object(e, "send");
    emit_string(e, "name", t->name);
    emit_keys(e, t);
    emit_end(e);
}
