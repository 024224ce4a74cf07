#include <review/wording.h>

#include <cluster/tables.h>
#include <formats/table_rows.h>
#include <base/hash.h>
#include <base/arena_must.h>
#include <base/character.h>
#include <base/iso_time.h>
#include <cluster/landline.h>
#include <formats/labels.h>
#include <formats/profile.h>
#include <formats/value.h>

#include <ctype.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdlib.h>

enum { ONE_PART = 70, EACH_PART = 67, MINUTE_MS = 60000, FIRST_HAN = 0x3400, LAST_HAN = 0x9FFF };

const char *const WORDING_STATES[] = {"whole", "cut", "default", "no_value", "too_long"};

struct maker {
    const struct wording_case *c;
    struct arena *arena;
    const struct message_template *t; /* NULL: the step has `params` */
};

/* A value before it is fitted. `text` NULL: the person has none. */
struct found {
    const char *text, *raw;
    bool is_name, may_cut;
};

__attribute__((format(printf, 2, 3))) static const char *format(struct arena *arena,
                                                                const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    const size_t size = (size_t)vsnprintf(NULL, 0, fmt, args) + 1;
    va_end(args);
    char *text = arena_must(arena, size);
    va_start(args, fmt);
    (void)vsnprintf(text, size, fmt, args);
    va_end(args);
    return text;
}

/* --- values, as a customer reads them --- */

static struct found whole(const struct maker *m, const char *text)
{
    text = text && *text ? format(m->arena, "%s", text) : NULL;
    return (struct found){.text = text, .raw = text};
}

/* A text of digits, such as a card's number, is no name. */
static struct found name_of(const struct maker *m, const char *text)
{
    struct found f = whole(m, text);
    f.is_name = true;
    f.may_cut = f.text && f.text[strspn(f.text, "0123456789+-. ")];
    return f;
}

/* Values have six decimals, so the seventh rounds a half away from zero. */
static struct found number_of(const struct maker *m, double v)
{
    const char *text = format(m->arena, "%.2f", v + (v < 0 ? -1e-7 : 1e-7));
    const char *zeros = strstr(text, ".00");
    return whole(m, zeros ? format(m->arena, "%.*s", (int)(zeros - text), text) : text);
}

/* In words it has six characters, and in digits up to eight. */
static const char *lunar_date(const struct maker *m, long month, long day)
{
    static const char MONTHS[] = "正二三四五六七八九十冬腊", UNITS[] = "十一二三四五六七八九";
    const char *tens = day <= 10   ? "初"
                       : day < 20  ? "十"
                       : day == 20 ? "二"
                       : day < 30  ? "廿"
                                   : "三";
    return format(m->arena, "农历%.3s月%s%.3s", &MONTHS[3 * ((month + 11) % 12)], tens,
                  &UNITS[3 * (day % 10)]);
}

/* Also of a birthday, such as lunar:--08-15. It has no text if `raw` is no date. */
static struct found date_of(const struct maker *m, const char *raw, bool is_long)
{
    const bool is_lunar = strncmp(raw, "lunar:", strlen("lunar:")) == 0;
    const char *text = raw + (is_lunar ? strlen("lunar:") : 0);
    const bool has_year = fnmatch("[12][0-9][0-9][0-9]-[01][0-9]-[0-3][0-9]", text, 0) == 0;
    if (!has_year && fnmatch("--[01][0-9]-[0-3][0-9]", text, 0) != 0)
        return (struct found){0};
    const char *end = text + strlen(text) - strlen("08-15");
    const long month = strtol(end, NULL, 10), day = strtol(end + 3, NULL, 10);
    const bool shows_year = has_year && is_long;
    struct found f = whole(m, raw);
    f.text = is_lunar && !is_long
                 ? lunar_date(m, month, day)
                 : format(m->arena, "%s%.4s%s%ld月%ld日", is_lunar ? "农历" : "",
                          shows_year ? text : "", shows_year ? "年" : "", month, day);
    return f;
}

/* `field` has the labels. `row_name` may be NULL. */
static struct found text_of(const struct maker *m, struct bytes field, const char *raw,
                            const char *row_name, bool is_long)
{
    struct found f = row_name ? (struct found){0} : date_of(m, raw, is_long);
    if (f.text)
        return f;
    const char *key = format(m->arena, "%.*s.%s", (int)field.len, (const char *)field.data, raw);
    const char *label =
        json_string_value(json_object_get(json_object_get(m->c->labels, key), "zh"));
    f = name_of(m, label                            ? label
                   : row_name                       ? row_name
                   : strcmp(key, "level.none") == 0 ? "普通会员"
                                                    : raw);
    f.raw = whole(m, raw).text;
    return f;
}

static struct found value_of(const struct maker *m, struct bytes field, const struct oneid_value *v,
                             const char *row_name, bool is_long)
{
    if (v->type == ONEID_TEXT)
        return text_of(m, field, v->text.data, row_name, is_long);
    if (v->type == ONEID_INTEGER)
        return whole(m, format(m->arena, "%" PRId64, v->integer));
    return v->type == ONEID_REAL ? number_of(m, v->real) : (struct found){0};
}

/* --- where values come from --- */

static const struct oneid_sidebar_value *find_field(const struct oneid_sidebar *s, const char *name)
{
    for (size_t i = 0; s && i < s->n_values; i++) {
        if (strcmp(s->values[i]->value.name, name) == 0)
            return s->values[i]->value.type == ONEID_NULL ? NULL : s->values[i];
    }
    return NULL;
}

static int64_t whole_number(const struct oneid_sidebar_value *v)
{
    return v->value.type == ONEID_REAL ? (int64_t)v->value.real : v->value.integer;
}

static struct found from_list(const struct maker *m, const struct automation_param *p, bool is_long)
{
    if (!m->c->person || !m->c->lists)
        return name_of(m, m->c->person ? "为您推荐的第一件商品" : NULL);
    const struct recommend_item *item = recommend_fields_best(m->c->lists, p->list);
    const Oneid__V1__TableCell *c = item ? table_rows_cell(item->row, p->column) : NULL;
    if (item && strcmp(p->column, "key") == 0)
        return whole(m, item->key);
    if (c && c->type == CELL_NUMBER)
        return number_of(m, (double)c->number / DECIMAL_ONE);
    if (c && c->type == CELL_DATE)
        return date_of(m, iso_time_date((int32_t)c->number).text, is_long);
    return name_of(m, c ? c->text : NULL);
}

static struct found from_measure(const struct maker *m, const struct automation_param *p,
                                 bool is_long)
{
    if (p->list)
        return from_list(m, p, is_long);
    const struct oneid_sidebar_value *v = find_field(m->c->person, p->field);
    if (!v)
        return (struct found){0};
    if (p->is_fixed && v->value.type == ONEID_TEXT)
        return name_of(m, v->value.text.data);
    if (v->is_boolean)
        return whole(m, v->value.integer ? "是" : "否");
    return value_of(m, labels_field_of(p->measure), &v->value, v->row_name, is_long);
}

/* The current identity, or else the first. In place of a current landline, a node lists the newest
 * mobile first, unless the person has given that up. */
static const char *find_identity(const struct oneid_profile *p, const char *ns, bool for_sms)
{
    const struct oneid_identity *current = oneid_find_identity(p->current, p->n_current, ns);
    if (profile_is_given_up(p->given_up, p->n_given_up, ns))
        return NULL;
    if (current && !(for_sms && landline_is_mainland(bytes_of_str_of(current->value))))
        return current->value.data;
    for (const struct oneid_identity *id = p->ids; id && id < p->ids + p->n_ids; id++) {
        if (strcmp(id->ns, ns) != 0)
            continue;
        if (!for_sms || !landline_is_mainland(bytes_of_str_of(id->value)))
            return id->value.data;
        if (current)
            break;
    }
    return NULL;
}

const char *wording_address(const struct cluster_webhook *w, const struct oneid_profile *p,
                            struct arena *arena)
{
    const char *to = find_identity(p, w->ids[0], !provider_is_wechat(w->provider));
    return format(arena, "%s", to ? to : "");
}

/* A run of `once: order` names its order by a tag of the key, or else by its minute. */
static bool is_of_run(const struct wording_case *c, const struct oneid_history_item *order)
{
    if (c->order_tag && order->key.len > 0)
        return automation_order_tag(hash64(bytes_of(order->key.data, order->key.len))) ==
               c->order_tag;
    return order->ts_ms / MINUTE_MS == c->run;
}

static const struct oneid_history_item *find_order(const struct wording_case *c)
{
    const struct oneid_history_page *page =
        c->person && c->person->n_histories > 0 ? c->person->histories[0]->page : NULL;
    for (size_t i = 0; page && i < page->n_items; i++) {
        const struct oneid_history_item *order = page->items[i];
        if (order->state == ONEID_HISTORY_STANDS && (!c->automation || is_of_run(c, order)))
            return order;
    }
    return NULL;
}

static struct found from_order(const struct maker *m, const struct template_value *v, bool is_long)
{
    const struct oneid_history_item *order = find_order(m->c);
    if (!order)
        return (struct found){0};
    for (size_t i = 0; i < order->n_fields + order->n_counters; i++) {
        const struct oneid_value *f =
            i < order->n_fields ? &order->fields[i] : &order->counters[i - order->n_fields];
        if (strcmp(f->name, v->part) != 0)
            continue;
        if (i == 0 && order->key.len > 0 && f->type == ONEID_TEXT)
            return whole(m, f->text.data);
        return value_of(m, bytes_of_str(v->of + strlen("run.")), f, NULL, is_long);
    }
    return (struct found){0};
}

/* The newest run in which a step has given a coupon that `t` may name, or -1 if a later one of
 * those steps was refused. NULL: the person can only have one coupon of this definition. */
static const char *field_of_gifts(const struct message_template *t, const struct automation *a,
                                  struct arena *arena)
{
    const char *steps = "";
    size_t at = 0, n_gifts = 0;
    while (a && at < a->n_steps && a->steps[at].send != t)
        at++;
    if (!a || at == a->n_steps)
        return NULL;
    for (const struct automation_step *s = a->steps; s < a->steps + at; s++) {
        n_gifts += s->coupon != NULL;
        if (template_may_name(&a->steps[at], s))
            steps = format(arena, "%s%s\"%s\"", steps, *steps ? ", " : "", s->name);
    }
    if (!*steps || (n_gifts == 1 && a->once == AUTOMATION_EVER))
        return NULL;
    const char *run = format(arena, "max(%s.run where %s = \"%s\"", a->event, a->field, a->name);
    const char *given = format(arena, "%s and outcome = done and step in (%s))", run, steps);
    const char *later = strchr(steps, ' ');
    return later ? format(arena,
                          "(case %s and post in (\"" AUTOMATION_SKIPPED_PREFIX
                          "kind_ended\", \"" AUTOMATION_SKIPPED_PREFIX
                          "over_limit\") and step in (%s)) >= %s: -1, else (%s))",
                          run, later + 1, given, given)
                 : given;
}

/* Of two coupons from the same moment, that of the later step is the newer. */
static size_t place_of(const struct automation *a, const struct oneid_sidebar_coupon *coupon)
{
    size_t place = a ? a->n_steps : 0;
    while (place > 0 &&
           !(a->steps[place - 1].coupon && strcmp(a->steps[place - 1].coupon, coupon->name) == 0))
        place--;
    return place;
}

static bool is_given_by(const struct automation *a, const struct oneid_issued_coupon *issued)
{
    return !a || (strcmp(issued->cause, "step") == 0 && issued->cause_name &&
                  strcmp(issued->cause_name, a->name) == 0);
}

static const struct oneid_sidebar_coupon *find_coupon(const struct maker *m)
{
    const struct wording_case *c = m->c;
    const char *gifts = field_of_gifts(m->t, c->automation, m->arena);
    const struct oneid_sidebar_value *run = gifts ? find_field(c->person, gifts) : NULL;
    const struct oneid_sidebar_coupon *best = NULL;
    if (c->example || !c->person)
        return c->example;
    if (gifts && (!run || whole_number(run) != c->run))
        return NULL;
    for (size_t i = 0; i < c->person->n_coupons; i++) {
        const struct oneid_sidebar_coupon *k = c->person->coupons[i];
        if (k->issued && is_given_by(c->automation, k->issued) &&
            (!best || k->issued->issued_ms > best->issued->issued_ms ||
             (k->issued->issued_ms == best->issued->issued_ms &&
              place_of(c->automation, k) > place_of(c->automation, best))))
            best = k;
    }
    const char *state = best ? best->issued->state : "";
    return strcmp(state, "taken_back") != 0 && strcmp(state, "expired") != 0 ? best : NULL;
}

static struct found from_coupon(const struct maker *m, const char *field, bool is_long)
{
    const struct oneid_sidebar_coupon *k = find_coupon(m);
    if (!k || !k->issued)
        return (struct found){0};
    const struct oneid_issued_coupon *issued = k->issued;
    if (strcmp(field, "number") == 0)
        return whole(m, issued->number);
    if (strcmp(field, "title") == 0 || strcmp(field, "gift") == 0)
        return whole(m, *field == 't' ? issued->title : issued->gift);
    if (strstr(field, "_day")) {
        const char *day = strcmp(field, "first_day") == 0 ? issued->first_day : k->last_day;
        return date_of(m, day ? day : "", is_long);
    }
    const double number = strcmp(field, "value") == 0     ? k->value
                          : strcmp(field, "percent") == 0 ? issued->percent
                                                          : issued->min_spend;
    return number > 0 ? number_of(m, number) : (struct found){0};
}

bool wording_uses(const struct message_template *t, enum template_source source)
{
    for (size_t i = 0; i < t->n_values; i++) {
        if (t->values[i].source == source)
            return true;
    }
    return false;
}

size_t wording_add_fields(const struct message_template *t, const struct automation *a,
                          struct arena *arena, const char **fields, size_t n)
{
    for (size_t i = 0; i < t->n_params; i++) {
        if (!t->params[i].list)
            fields[n++] = t->params[i].field;
    }
    if (wording_uses(t, TEMPLATE_ORDER))
        fields[n++] = "history(order, 50)";
    if (wording_uses(t, TEMPLATE_COUPON)) {
        fields[n++] = "coupons(all)";
        fields[n] = field_of_gifts(t, a, arena);
        n += fields[n] != NULL;
    }
    return n;
}

/* The parser has accepted their texts. */
void wording_add_lists(const struct automation_param *params, size_t n, struct recommend_fields *f)
{
    struct error err;
    for (size_t i = 0; i < n; i++) {
        if (params[i].list)
            (void)recommend_fields_add(f, params[i].measure, &err);
    }
}

bool wording_names_lists(const struct automation_step *s)
{
    for (size_t i = 0; s && i < s->n_params; i++) {
        if (s->params[i].list)
            return true;
    }
    return false;
}

/* --- fitting --- */

/* WeChat's keys are a type and a number, such as thing1. */
static bool is_of_type(const struct template_value *v, const struct cluster_provider *p,
                       const char *type)
{
    return provider_is_wechat(p) && strncmp(v->name, type, strlen(type)) == 0 &&
           !v->name[strlen(type) + strspn(v->name + strlen(type), "0123456789")];
}

uint32_t wording_max(const struct template_value *v, const struct cluster_provider *p)
{
    if (v->max || !v->is_shown)
        return v->max;
    if (p->value_max || p->kind == PROVIDER_TENCENT_SMS)
        return p->value_max ? p->value_max : 6;
    /* Aliyun's limit. Other values have none, because some accounts may send longer ones. */
    if (p->kind == PROVIDER_ALIYUN_SMS && v->param && v->param->list)
        return 35;
    return is_of_type(v, p, "thing")    ? 20
           : is_of_type(v, p, "name")   ? 10
           : is_of_type(v, p, "phrase") ? 5
                                        : 0;
}

size_t wording_count_characters(const char *text)
{
    size_t n = 0;
    for (; *text; text++)
        n += (*text & 0xC0) != 0x80;
    return n;
}

static struct found find(const struct maker *m, const struct template_value *v)
{
    const struct cluster_provider *p = m->c->channel->provider;
    const bool is_long = v->is_long || is_of_type(v, p, "date") || is_of_type(v, p, "time");
    if (v->source == TEMPLATE_IDENTITY)
        return whole(m, m->c->person ? find_identity(m->c->person->profile, v->part, false) : NULL);
    if (v->source == TEMPLATE_ORDER)
        return from_order(m, v, is_long);
    return v->source == TEMPLATE_COUPON ? from_coupon(m, v->part, is_long)
                                        : from_measure(m, v->param, is_long);
}

static bool is_blank(uint32_t code)
{
    const char *meant = character_meant(code);
    return code == ' ' || (meant && (!*meant || *meant == ' '));
}

/* Aliyun refuses a whole SMS for an emoji, or for a symbol such as ★, ① or 【. */
static bool is_refused(const struct cluster_provider *p, uint32_t code)
{
    static const uint32_t RANGES[][2] = {
        {0xA9, 0xA9},     {0xAE, 0xAE},     {0xB2, 0xB3},       {0x200D, 0x200D},  {0x2022, 0x2022},
        {0x203C, 0x203C}, {0x2049, 0x2049}, {0x20E3, 0x20E3},   {0x2122, 0x2139},  {0x2190, 0x21FF},
        {0x2300, 0x2BFF}, {0x3010, 0x3011}, {0x3016, 0x3017},   {0x3030, 0x303D},  {0x3200, 0x33FF},
        {0xE000, 0xF8FF}, {0xFE00, 0xFE0F}, {0x1F000, 0x1FAFF}, {0xE0000, 0xE01EF}};
    for (size_t i = 0; p->kind == PROVIDER_ALIYUN_SMS && i < sizeof RANGES / sizeof *RANGES; i++) {
        if (code >= RANGES[i][0] && code <= RANGES[i][1])
            return true;
    }
    return false;
}

/* Without control characters and refused ones, and without blanks at its ends. After a digit, a
 * blank stays in a symbol's place, or 满100★20 would read 满10020. NULL: nothing is left. */
static const char *clean(const struct maker *m, const char *text)
{
    const struct bytes all = bytes_of_str(text);
    char *out = arena_must(m->arena, all.len + 1);
    size_t len = 0, end = 0;
    struct character c;
    for (size_t at = 0; at < all.len; at += c.len) {
        c = character_at(all, at);
        const bool is_dropped = is_refused(m->c->channel->provider, c.code);
        if (is_dropped && len > 0 && isdigit((uint8_t)out[len - 1]))
            out[len++] = ' ';
        if (is_dropped || character_is_control(c.code) || (len == 0 && is_blank(c.code)))
            continue;
        memcpy(out + len, text + at, c.len);
        len += c.len;
        end = is_blank(c.code) ? end : len;
    }
    out[end] = '\0';
    return end > 0 ? out : NULL;
}

/* A mini-program refuses digits in a `name`, and all but Chinese characters in a `phrase`. */
static bool is_allowed(const struct template_value *v, const struct cluster_provider *p,
                       const char *text)
{
    const struct bytes all = bytes_of_str(text);
    if (p->kind != PROVIDER_WECHAT_SUBSCRIBE || !v->is_shown)
        return true;
    for (size_t at = 0; at < all.len && is_of_type(v, p, "phrase");) {
        const struct character c = character_at(all, at);
        if (c.code < FIRST_HAN || c.code > LAST_HAN)
            return false;
        at += c.len;
    }
    return !is_of_type(v, p, "name") || !strpbrk(text, "0123456789");
}

/* A cut inside a number would make another number of it. 0: it can only be cut there. */
static size_t find_cut(const char *text, uint32_t max)
{
    size_t len = 0;
    for (uint32_t i = 0; i < max; i++)
        len += character_at(bytes_of_str(text), len).len;
    while (len > 0 && strspn(text + len - 1, "0123456789.") >= 2)
        len--;
    return len;
}

/* NULL: it has more than `max` characters, and cannot be cut. */
static const char *shorten(const struct maker *m, struct found f, uint32_t max)
{
    if (max == 0 || wording_count_characters(f.text) <= max)
        return f.text;
    const size_t len = f.may_cut ? find_cut(f.text, max) : 0;
    return len > 0 ? format(m->arena, "%.*s", (int)len, f.text) : NULL;
}

/* A name that cannot be cut, such as a phone's number, gives way to the default. A number does not,
 * because the default would be a false figure. */
static struct wording_value fit(const struct maker *m, const struct template_value *v)
{
    const uint32_t max = wording_max(v, m->c->channel->provider);
    struct found f = find(m, v);
    f.text = f.text ? clean(m, f.text) : NULL;
    if (v->fallback && v->param && v->param->list)
        f.may_cut = false; /* the beginning of a product's name is often only its brand */
    if (f.text && (!is_allowed(v, m->c->channel->provider, f.text) ||
                   (f.is_name && v->fallback && !shorten(m, f, max))))
        f.text = NULL;
    const enum wording_state state = f.text ? WORDING_WHOLE : WORDING_DEFAULT;
    f = f.text ? f : name_of(m, v->fallback);
    if (!f.text)
        return (struct wording_value){"", "", WORDING_NO_VALUE};
    const char *text = shorten(m, f, max);
    if (!text)
        return (struct wording_value){f.text, f.raw, WORDING_TOO_LONG};
    return (struct wording_value){text, f.raw, text == f.text ? state : WORDING_CUT};
}

/* Measures stay whole, as the automations of release 0.5 expect. */
struct wording_value wording_of_param(const struct automation_param *p,
                                      const struct wording_case *c, struct arena *arena)
{
    const struct maker m = {c, arena, NULL};
    const struct template_value v = {
        .name = p->name, .is_long = true, .is_shown = true, .param = p};
    const struct cluster_provider *to = c->channel->provider;
    const char *link = to && to->kind == PROVIDER_WECHAT_SUBSCRIBE ? "page" : "url";
    if (p->list && to && !(provider_is_wechat(to) && strcmp(p->name, link) == 0))
        return fit(&m, &v);
    const char *text = from_measure(&m, p, true).text;
    return (struct wording_value){text ? text : "", "",
                                  text && *text ? WORDING_WHOLE : WORDING_NO_VALUE};
}

/* --- the message --- */

static void put_encoded(struct buf *out, const char *text)
{
    for (const uint8_t *at = (const uint8_t *)text; *at; at++) {
        char escape[4];
        if ((*at < 0x80 && isalnum(*at)) || strchr("-._~", *at))
            buf_put_u8(out, *at);
        else
            buf_put(out, escape, (size_t)snprintf(escape, sizeof escape, "%%%02X", *at));
    }
}

static const char *fill(const struct message_template *t, const struct wording *w, bool is_link,
                        struct arena *arena)
{
    const char *text = is_link ? t->page : t->text;
    struct buf out = {0};
    for (struct bytes p; (p = template_find_place(text)).data;
         text = (const char *)p.data + p.len) {
        const struct wording_value *v = &w->values[template_value_at(t, p) - t->values];
        buf_put(&out, text, (size_t)((const char *)p.data - text));
        if (v->state == WORDING_NO_VALUE)
            buf_put(&out, p.data, p.len);
        else if (is_link)
            put_encoded(&out, v->raw ? v->raw : "");
        else
            buf_put(&out, v->text, strlen(v->text));
    }
    buf_put(&out, text, strlen(text) + 1);
    text = format(arena, "%s", (const char *)out.data);
    buf_free(&out);
    return text;
}

uint32_t wording_count_parts(size_t units)
{
    return units <= ONE_PART ? 1 : (uint32_t)((units + EACH_PART - 1) / EACH_PART);
}

/* In an SMS, a character of four bytes, such as an emoji, counts twice. */
static void count(struct wording *w, const struct cluster_provider *p)
{
    w->characters = (uint32_t)wording_count_characters(w->text);
    for (const char *at = w->text; *at; at++)
        w->characters += (uint8_t)*at >= 0xF0;
    w->parts = provider_is_wechat(p) ? 1 : wording_count_parts(w->characters);
    w->cost = w->parts * p->price;
}

void wording_make(const struct message_template *t, const struct wording_case *c,
                  struct arena *arena, struct wording *out)
{
    const struct maker m = {c, arena, t};
    const struct cluster_provider *p = c->channel->provider;
    *out = (struct wording){.to = c->person ? wording_address(c->channel, c->person->profile, arena)
                                            : ""};
    const bool is_abroad =
        !provider_is_wechat(p) && *out->to == '+' && strncmp(out->to, "+86", 3) != 0;
    out->code = is_abroad ? t->code_abroad : t->code;
    out->obstacle = !*out->to ? "no_id" : is_abroad && !t->code_abroad ? "abroad" : NULL;
    for (size_t i = 0; i < t->n_values; i++) {
        out->values[i] = fit(&m, &t->values[i]);
        if (!out->obstacle && out->values[i].state >= WORDING_NO_VALUE)
            out->obstacle = WORDING_STATES[out->values[i].state];
    }
    out->text = fill(t, out, false, arena);
    if (p->sign_name)
        out->text = format(arena, "【%s】%s", p->sign_name, out->text);
    out->page = t->page ? fill(t, out, true, arena) : NULL;
    count(out, p);
}

/* --- a coupon that is not given yet --- */

static const char *text_at(const json_t *object, const char *key, const char *absent,
                           struct arena *arena)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text || absent ? format(arena, "%s", text ? text : absent) : NULL;
}

const struct oneid_sidebar_coupon *wording_example(const struct oneid_coupon_kind *kind,
                                                   int32_t day, struct arena *arena)
{
    json_t *terms = json_loads(kind->definition, 0, NULL), *valid = json_object_get(terms, "valid");
    const int32_t today = clock_day_of_ms(clock_wall_ms()), given = day > today ? day : today;
    const int32_t last = given + (int32_t)json_integer_value(json_object_get(valid, "days"));
    const char *date = format(arena, "%s", iso_time_date(given).text);
    const char *first = text_at(valid, "from", date, arena);
    struct oneid_issued_coupon *issued = arena_must(arena, sizeof *issued);
    struct oneid_sidebar_coupon *k = arena_must(arena, sizeof *k);
    *issued = (struct oneid_issued_coupon){
        .number = "00000000000000000000",
        .first_day = strcmp(first, date) > 0 ? first : date,
        .title = text_at(terms, "title", NULL, arena),
        .gift = text_at(terms, "gift", NULL, arena),
        .percent = json_number_value(json_object_get(terms, "percent")),
        .min_spend = json_number_value(json_object_get(terms, "min_spend"))};
    *k = (struct oneid_sidebar_coupon){.last_day =
                                           text_at(valid, "until", iso_time_date(last).text, arena),
                                       .value = json_number_value(json_object_get(terms, "off")),
                                       .issued = issued};
    json_decref(terms);
    return k;
}

const char *wording_gifts_next(struct wording_gifts *g)
{
    const struct automation_step *steps = g->automation->steps, *s = g->step;
    for (; s->send && wording_uses(s->send, TEMPLATE_COUPON) && steps + g->at < s; g->at++) {
        if (template_may_name(s, &steps[g->at]))
            return steps[g->at].coupon;
    }
    return NULL;
}

/* The day of a step, after the waits that everybody has before it. An automation's next run begins
 * no earlier than today. */
static int32_t day_of_step(const struct wording_gifts *g, const struct automation_step *s)
{
    const int32_t today = clock_day_of_ms(clock_wall_ms());
    int32_t day;
    uint32_t minutes = 0;
    if (!g->starts || !iso_time_parse_day(bytes_of_str(g->starts), &day) ||
        (day < today && !g->automation->is_campaign))
        day = today;
    for (const struct automation_step *e = g->automation->steps; e <= s; e++) {
        if (e->within && s >= e->within->end)
            continue;
        day += (int32_t)e->wait_days;
        minutes += e->wait_minutes;
    }
    return day + (int32_t)(minutes / (24 * 60));
}

/* The arm of a later step goes first, because a message names the run's last coupon. */
void wording_gifts_take(struct wording_gifts *g, const struct oneid_coupon_kinds *all,
                        struct arena *arena)
{
    const struct automation_step *s = &g->automation->steps[g->at];
    struct buf way = {0};
    if (all && all->n_kinds > 0)
        g->last = g->examples[g->at] = wording_example(all->kinds[0], day_of_step(g, s), arena);
    automation_compile_way(g->automation, s->within, &way);
    g->arms = format(arena, "%.*s and (%s)%s: %zu, %s", (int)way.len, (const char *)way.data,
                     s->condition ? s->condition : "true",
                     s->consent ? format(arena, " and consent(%s)", s->consent) : "", g->at++,
                     g->arms ? g->arms : "");
    g->field = format(arena, "(case %selse %d)", g->arms, AUTOMATION_STEPS_MAX);
    buf_free(&way);
}

const struct oneid_sidebar_coupon *wording_gifts_choose(const struct wording_gifts *g,
                                                        const struct oneid_sidebar *person)
{
    static const struct oneid_sidebar_coupon NONE;
    const struct oneid_sidebar_value *v = g->field ? find_field(person, g->field) : NULL;
    const uint64_t at = v ? (uint64_t)whole_number(v) : 0;
    const struct oneid_sidebar_coupon *k = !v ? g->last : at < g->at ? g->examples[at] : NULL;
    return k ? k : &NONE;
}
