#include <prepare/sidebar.h>

#include "sidebar_names.h"

#include <segment/recommended.h>
#include <base/character.h>
#include <base/text.h>
#include <prepare/history.h>
#include <proto/coupon_kinds.h>
#include <proto/history.h>
#include <proto/issued.h>
#include <proto/sidebar.h>
#include <segment/parsed.h>

enum { FIELDS_MAX = COMMAND_FIELDS_MAX };

/* Its arrays also have room for a record. */
struct planning {
    const struct sidebar_rules *rules;
    struct arena *scratch;
    struct permit_view view;
    struct error err;
    Oneid__V1__SidebarQuery query;
    Oneid__V1__SidebarHistory histories[SIDEBAR_HISTORIES_MAX + 1],
        *history_list[SIDEBAR_HISTORIES_MAX + 1];
    uint8_t hidden[(CATALOGUE_SEGMENTS_MAX + 7) / 8];
    ProtobufCBinaryData numbers[FIELDS_MAX]; /* of coupons */
    Oneid__V1__Sidebar answer;
    Oneid__V1__SidebarNote notes[FIELDS_MAX + 1];
    Oneid__V1__SidebarNote *measures[FIELDS_MAX], *unknown[FIELDS_MAX], *failed[FIELDS_MAX + 1];
};

/* --- notes: at most one for a field --- */

static Oneid__V1__SidebarNote *new_note(struct planning *p, struct bytes field, struct bytes text)
{
    Oneid__V1__SidebarNote *note =
        &p->notes[p->query.n_measures + p->answer.n_unknown_fields + p->answer.n_failed_fields];
    *note = (Oneid__V1__SidebarNote){GENERATED(sidebar_note), .name = binary_of_bytes(field),
                                     .text = binary_of_bytes(text)};
    return note;
}

static enum error_code note_unknown(struct planning *p, struct bytes field)
{
    Oneid__V1__SidebarNote *note =
        new_note(p, field, sidebar_suggest(&p->view, p->rules->schema, field));
    p->unknown[p->answer.n_unknown_fields++] = note;
    return ERR_OK;
}

static enum error_code note_failed(struct planning *p, struct bytes field, const char *why)
{
    Oneid__V1__SidebarNote *note = new_note(p, field, bytes_of_str(why));
    p->failed[p->answer.n_failed_fields++] = note;
    return ERR_OK;
}

/* A full-width comma joins two names into one. */
static enum error_code note_no_name(struct planning *p, struct bytes field)
{
    size_t at = character_find(field, ",;");
    if (at == field.len)
        return note_unknown(p, field);
    struct character_hint *hint = arena_alloc(p->scratch, sizeof *hint);
    if (!hint)
        return error_set(&p->err, ERR_NOMEM, "request");
    *hint = character_hint(field, at);
    return note_failed(p, field, hint->text);
}

/* --- measures --- */

static enum error_code check_tree(struct planning *p, const struct measure *m)
{
    /* Permissions first, because they tell no hidden segment from a missing one. */
    enum error_code rc = permit_measure(&p->view, m, &p->err);
    return rc == ERR_OK ? catalogue_check_measure(p->rules->catalogue, m, &p->err) : rc;
}

static enum error_code parse_in(struct planning *p, const struct schema *schema, struct bytes text,
                                struct measure **out)
{
    struct expr_scope scope = permit_scope(&p->view, p->rules->schema);
    scope.schema = schema;
    p->view.has_named_hidden = false;
    return measure_parse(text, &scope, p->scratch, out, &p->err);
}

/* As the shard will read it. */
static enum error_code check_text(struct planning *p, struct bytes text)
{
    struct measure *m;
    /* Only a key from which nothing is hidden shares its scope with other keys. */
    enum error_code rc = p->rules->parsed && !grant_hides(p->rules->grant)
                             ? parsed_measure(p->rules->parsed, text, p->scratch, &m, &p->err)
                             : ERR_SYNTAX;
    if (rc != ERR_OK) /* the key's own scope words the error */
        rc = parse_in(p, p->rules->schema, text, &m);
    return rc == ERR_OK ? check_tree(p, m) : rc;
}

/* Reads the field as if there were no hidden names. Then one of them may be just a label, as in
 * `case tag(a): illness, else none`, and the shard needs the canonical text. */
static enum error_code reread_visible(struct planning *p, struct bytes field, struct bytes *out)
{
    struct schema visible;
    struct measure *m;
    struct buf text = {0};
    if (!sidebar_visible_schema(p->rules->grant, p->rules->schema, p->scratch, &visible))
        return error_set(&p->err, ERR_NOMEM, "request");
    enum error_code rc = parse_in(p, &visible, field, &m);
    p->view.has_named_hidden = false;
    if (rc == ERR_OK)
        rc = check_tree(p, m);
    if (rc != ERR_OK)
        return rc;
    measure_format(m, &text);
    *out = arena_copy(p->scratch, buf_bytes(&text));
    buf_free(&text);
    if (check_text(p, *out) != ERR_OK)
        return error_set(&p->err, ERR_DENIED,
                         CODED(may_not_see_measure, "the key may not see this measure"));
    return ERR_OK;
}

static enum error_code take_measure(struct planning *p, struct bytes field)
{
    const struct catalogue_entry *trait = catalogue_find_trait(p->rules->catalogue, field);
    if (trait && trait->code != ERR_OK && permit_trait(&p->view, field))
        return note_failed(p, field, SIDEBAR_UNFIT);
    struct bytes text = {0};
    enum error_code rc = check_text(p, field);
    if (rc != ERR_OK && grant_hides(p->rules->grant))
        rc = reread_visible(p, field, &text);
    if (rc != ERR_OK)
        return rc == ERR_NOMEM || sidebar_is_measure(field) ? rc : note_no_name(p, field);
    Oneid__V1__SidebarNote *note = new_note(p, field, text);
    p->measures[p->query.n_measures++] = note;
    return ERR_OK;
}

/* --- segments, histories and the statement --- */

static void take_segments(struct planning *p)
{
    const struct catalogue *c = p->rules->catalogue;
    p->query.has_segments = true;
    if (!grant_hides(p->rules->grant))
        return;
    for (size_t i = 0; i < c->n; i++) {
        if (!permit_segment(&p->view, segment_name(c->entries[i].segment)))
            p->hidden[i / 8] |= (uint8_t)(1U << i % 8);
    }
    p->query.hidden_segments = binary_of_bytes(bytes_of(p->hidden, (c->n + 7) / 8));
}

/* All before a mistake is ASCII. */
static enum error_code refuse_at(struct planning *p, enum error_code code, struct bytes field,
                                 const uint8_t *at, const char *expected)
{
    return error_set(&p->err, code, CODED_AROUND(column_expected, (2), "column %zu: expected %s"),
                     (size_t)(at - field.data) + 1, expected);
}

static bool is_number(struct bytes text)
{
    return text.len > 0 && text.data[0] >= '0' && text.data[0] <= '9';
}

/* 0: it is none. */
static uint32_t limit_of(struct bytes text)
{
    uint32_t limit = 0;
    for (size_t i = 0; i < text.len; i++) {
        if (!is_number(bytes_of(text.data + i, 1)) || limit > HISTORY_LIMIT_MAX)
            return 0;
        limit = 10 * limit + (uint32_t)(text.data[i] - '0');
    }
    return limit <= HISTORY_LIMIT_MAX ? limit : 0;
}

static enum error_code check_event(struct planning *p, struct bytes field, struct bytes name)
{
    const struct sidebar_rules *r = p->rules;
    if (schema_event_by_name(r->schema, name) && grant_may_see(r->grant, DATUM_EVENT, name))
        return ERR_OK;
    struct bytes like = sidebar_suggest_event(r->grant, r->schema, name);
    size_t column = (size_t)(name.data - field.data) + 1;
    if (like.len == 0)
        return error_set(&p->err, ERR_UNKNOWN_NAME, "column %zu: unknown event", column);
    return error_set(&p->err, ERR_UNKNOWN_NAME, "column %zu: unknown event; did you mean '%.*s'?",
                     column, (int)like.len, (const char *)like.data);
}

/* Fills the event and the limit of `q`, which has room for one event. */
static enum error_code parse_history(struct planning *p, struct bytes field, struct bytes inside,
                                     struct request *q)
{
    struct bytes args[3];
    size_t n = inside.len ? measure_split(inside, args, 3) : 0, at = 0;
    if (n > 0 && args[0].len > 0 && !is_number(args[0])) {
        q->events[q->n_events++] = args[at++];
        enum error_code rc = check_event(p, field, args[0]);
        if (rc != ERR_OK)
            return rc;
    }
    if (at < n) {
        q->limit = limit_of(args[at]);
        if (q->limit == 0)
            return refuse_at(p, ERR_SYNTAX, field, args[at].len ? args[at].data : inside.data,
                             "a number of items from 1 to 1000, as in history(order, 10)");
        at++;
    }
    return at < n ? refuse_at(p, ERR_SYNTAX, field, args[at - 1].data + args[at - 1].len, "')'")
                  : ERR_OK;
}

static enum error_code add_history(struct planning *p, struct bytes event, struct bytes page)
{
    size_t n = p->query.n_histories;
    p->histories[n] = (Oneid__V1__SidebarHistory){
        GENERATED(sidebar_history), .event = binary_of_bytes(event), .page = binary_of_bytes(page)};
    p->history_list[p->query.n_histories++] = &p->histories[n];
    return ERR_OK;
}

static enum error_code take_history(struct planning *p, struct bytes field, struct bytes inside)
{
    struct bytes event = {0}, page;
    struct request q = {.events = &event};
    size_t n = p->query.n_histories;
    enum error_code rc = parse_history(p, field, inside, &q);
    if (rc == ERR_OK)
        rc = prepare_history(&q, p->rules->schema, p->rules->grant, p->scratch, &page, &p->err);
    if (rc != ERR_OK)
        return rc;
    for (size_t i = 0; i < n; i++) {
        if (bytes_equal(bytes_of_binary(p->histories[i].event), event))
            return error_set(&p->err, ERR_SYNTAX, "an earlier field asks for the same history");
    }
    if (n == SIDEBAR_HISTORIES_MAX)
        return error_set(&p->err, ERR_TOO_LARGE, "a read has at most %d histories",
                         SIDEBAR_HISTORIES_MAX);
    return add_history(p, event, page);
}

static enum error_code refuse_without_catalogue(struct planning *p)
{
    return error_set(&p->err, ERR_BUSY,
                     CODED(router_lacks_schema, "the router has not got the cluster's schema yet"));
}

static enum error_code take_record(struct planning *p, struct bytes event, struct bytes key)
{
    const struct sidebar_rules *r = p->rules;
    struct request q = {.events = &event, .n_events = 1, .name = key};
    struct bytes page;
    if (!r->catalogue)
        return refuse_without_catalogue(p);
    if (!grant_may_see(r->grant, DATUM_EVENT, event))
        return ERR_OK;
    enum error_code rc = prepare_history(&q, r->schema, r->grant, p->scratch, &page, &p->err);
    return rc == ERR_OK ? add_history(p, bytes_of_str(SIDEBAR_RECORD), page) : rc;
}

static enum error_code take_coupons(struct planning *p, struct bytes field, struct bytes inside)
{
    struct bytes which = text_trim(inside);
    bool is_number = issued_is_number(which);
    if (which.len > 0 && !is_number && !bytes_equal(which, bytes_of_str("all")))
        return refuse_at(p, ERR_SYNTAX, field, which.data,
                         CODED(word_all_or_number, "'all' or a coupon's number of 20 digits"));
    p->query.has_coupons = true;
    p->query.has_all_coupons |= which.len > 0 && !is_number;
    p->query.coupon_numbers = p->numbers;
    if (is_number)
        p->numbers[p->query.n_coupon_numbers++] = binary_of_bytes(which);
    return ERR_OK;
}

static enum error_code take_section(struct planning *p, struct bytes field,
                                    const struct sidebar_section *s)
{
    if (s->mistake)
        return refuse_at(p, ERR_SYNTAX, field, s->mistake, s->expected);
    if (s->kind == SIDEBAR_HISTORY)
        return take_history(p, field, s->inside);
    if (s->kind == SIDEBAR_COUPONS)
        return take_coupons(p, field, s->inside);
    if (s->kind == SIDEBAR_SEGMENTS)
        take_segments(p);
    else
        p->query.has_statement = true;
    return ERR_OK;
}

/* --- fields --- */

static enum error_code take_field(struct planning *p, struct bytes field)
{
    const struct catalogue *c = p->rules->catalogue;
    if (c && catalogue_find_trait(c, field) && permit_trait(&p->view, field))
        return take_measure(p, field);
    if (sidebar_is_in_profile(p->rules->grant, p->rules->schema, field))
        return ERR_OK;
    if (!c)
        return refuse_without_catalogue(p);
    if (recommended_is_meant(field))
        return note_failed(p, field, "only a gateway, or oneidctl get with one key, reads a list");
    struct sidebar_section section = sidebar_section_of(field);
    return section.kind ? take_section(p, field, &section) : take_measure(p, field);
}

static bool is_repeated(const struct bytes *fields, size_t at)
{
    for (size_t i = 0; i < at; i++) {
        if (bytes_equal(fields[i], fields[at]))
            return true;
    }
    return false;
}

static enum error_code take_fields(struct planning *p, const struct request *q)
{
    struct bytes fields[FIELDS_MAX + 1];
    size_t n = 0;
    for (size_t i = 0; i < q->n_fields && n <= FIELDS_MAX; i++)
        n += measure_split(q->fields[i], fields + n, FIELDS_MAX + 1 - n);
    if (n > FIELDS_MAX)
        return error_set(&p->err, ERR_TOO_LARGE, "fields: more than %d", FIELDS_MAX);
    for (size_t i = 0; i < n; i++) {
        if (fields[i].len == 0)
            return error_set(&p->err, ERR_SYNTAX, "field %zu: empty", i + 1);
        if (!is_repeated(fields, i) && take_field(p, fields[i]) != ERR_OK)
            return error_wrap(&p->err, CODED(in_field, "field %zu"), i + 1);
    }
    return ERR_OK;
}

/* --- the plan --- */

/* False: no memory. */
static bool pack(const ProtobufCMessage *m, struct arena *arena, struct bytes *out)
{
    size_t size = protobuf_c_message_get_packed_size(m);
    uint8_t *data = size ? arena_alloc(arena, size) : NULL;
    *out = bytes_of(data, data ? protobuf_c_message_pack(m, data) : 0);
    return out->len == size;
}

/* A note may stem from an old catalogue, which only the shard can tell. */
static bool needs_query(const struct planning *p)
{
    const Oneid__V1__SidebarQuery *q = &p->query;
    return q->n_measures || q->has_segments || q->n_histories || q->has_statement ||
           q->has_coupons || p->answer.n_unknown_fields || p->answer.n_failed_fields;
}

static bool may_be_of_old_catalogue(enum error_code code)
{
    return code == ERR_UNKNOWN_NAME || code == ERR_INVALID || code == ERR_DENIED;
}

/* Leaves the large arrays as they are. */
static void begin(struct planning *p, const struct sidebar_rules *rules, struct arena *scratch)
{
    const struct catalogue *c = rules->catalogue;
    p->rules = rules;
    p->scratch = scratch;
    p->view = (struct permit_view){.grant = rules->grant, .catalogue = c};
    p->query = (Oneid__V1__SidebarQuery){
        GENERATED(sidebar_query), .catalogue = c ? c->version : 0, .today = rules->moment.today,
        .now = rules->moment.now, .measures = p->measures,         .histories = p->history_list};
    p->answer = (Oneid__V1__Sidebar){GENERATED(sidebar), .unknown_fields = p->unknown,
                                     .failed_fields = p->failed};
    memset(p->hidden, 0, sizeof p->hidden);
}

enum error_code prepare_sidebar(const struct request *q, const struct sidebar_rules *rules,
                                struct arena *scratch, struct arena *arena,
                                struct sidebar_plan *out, struct error *err)
{
    struct planning p;
    begin(&p, rules, scratch);
    *out = (struct sidebar_plan){0};
    enum error_code rc = take_fields(&p, q);
    if (rc == ERR_OK && q->cursor.len > 0)
        rc = take_record(&p, q->name, q->cursor);
    if (rc != ERR_OK && !may_be_of_old_catalogue(rc))
        return error_set(err, rc, "%s", p.err.msg);
    if (rc != ERR_OK) {
        out->refusal = p.err;
        p.query =
            (Oneid__V1__SidebarQuery){GENERATED(sidebar_query), .catalogue = p.query.catalogue};
    }
    out->has_coupons = p.query.has_coupons;
    bool is_packed =
        pack(&p.answer.base, arena, &out->notes) &&
        ((rc == ERR_OK && !needs_query(&p)) || pack(&p.query.base, arena, &out->query));
    return is_packed ? ERR_OK : error_set(err, ERR_NOMEM, "request");
}

/* Two packed messages, one after the other, are one with the fields of both. */
void sidebar_finish(const struct sidebar_plan *plan, struct buf *room, struct response *resp)
{
    if (resp->code != ERR_OK)
        return;
    if (plan->refusal.code != ERR_OK) {
        *resp =
            (struct response){.code = plan->refusal.code, .text = bytes_of_str(plan->refusal.msg)};
        return;
    }
    if (resp->aspect == ASPECT_SIDEBAR && plan->notes.len == 0)
        return;
    Oneid__V1__Sidebar plain = {GENERATED(sidebar), .profile = binary_of_bytes(resp->view)};
    buf_reset(room);
    if (resp->aspect == ASPECT_SIDEBAR)
        buf_put(room, resp->view.data, resp->view.len);
    else
        generated_pack(&plain.base, room);
    buf_put(room, plan->notes.data, plan->notes.len);
    resp->view = buf_bytes(room);
    resp->aspect = ASPECT_SIDEBAR;
}

/* A kind that the router's copy still lacks leaves its coupons without a title. */
void sidebar_add_kinds(struct coupon_kinds *kinds, struct buf *room, struct response *resp)
{
    struct arena arena = {0};
    struct error err;
    if (resp->code != ERR_OK || kinds->n == 0)
        return;
    Oneid__V1__Sidebar *s =
        generated_unpack(&oneid__v1__sidebar__descriptor, resp->view, &arena, &err);
    for (size_t i = 0; s && i < s->n_coupons; i++) {
        Oneid__V1__IssuedCoupon *c = s->coupons[i]->issued;
        const Oneid__V1__CouponKind *k =
            c ? coupon_kinds_by_name(kinds, bytes_of_binary(s->coupons[i]->name)) : NULL;
        if (!k)
            continue;
        c->title = binary_of_bytes(bytes_of_str(k->title));
        c->gift = binary_of_bytes(bytes_of_str(k->gift));
        c->percent = k->percent;
        c->min_spend = k->min_spend;
    }
    if (s) {
        buf_reset(room);
        generated_pack(&s->base, room);
        resp->view = buf_bytes(room);
    }
    arena_close(&arena);
}
