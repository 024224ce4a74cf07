/* Fills a Sidebar in the scratch arena, and packs it. The router has checked the key's permissions
 * for the measures and segments, with the same catalogue. */
#include "sidebar.h"

#include "awaiting.h"
#include "history.h"
#include "person.h"
#include "points.h"
#include "sidebar_coupons.h"

#include <base/iso_time.h>
#include <base/text.h>
#include <proto/sidebar.h>
#include <segment/joined.h>

/* A read runs on the shard's loop. Once its batch has taken long, only small ones are answered. */
static const struct person_bounds WIDE = {.event_bytes = 4 << 20, .steps = 4000000};
static const struct person_bounds NARROW = {.event_bytes = 32 << 10, .steps = 50000};
enum { STEP_NANOS = 4, PARSE_STEPS = 8 /* for a byte */ };

struct answering {
    struct machine *m;
    struct profile *p;
    const Oneid__V1__SidebarQuery *query;
    Oneid__V1__Sidebar out;
    uint32_t room; /* for the answer, in a long batch; else 0 */
    uint64_t work; /* in steps; a byte of the answer is one */
    bool has_met_bound;
};

static void *room_for(struct answering *a, size_t n, size_t size)
{
    return arena_must(&a->m->scratch, (n + 1) * size);
}

static ProtobufCBinaryData copy_of(struct answering *a, struct bytes text)
{
    return binary_of_bytes(arena_must_copy(&a->m->scratch, text));
}

static Oneid__V1__SidebarNote *note_of(struct answering *a, struct bytes name,
                                       const struct error *why)
{
    a->has_met_bound |= why->code == ERR_TOO_LARGE;
    Oneid__V1__SidebarNote *note = arena_must(&a->m->scratch, sizeof *note);
    *note = (Oneid__V1__SidebarNote){GENERATED(sidebar_note), .name = binary_of_bytes(name),
                                     .text = copy_of(a, bytes_of_str(why->msg))};
    return note;
}

/* --- measures --- */

static void set_value(struct answering *a, const struct measure *m, const struct measure_value *v,
                      Oneid__V1__SidebarValue *out)
{
    const enum measure_type type = m->type;
    struct iso_text date;
    if (!v->is_present)
        return;
    int64_t number = value_shown(v, type);
    if (type == AS_TEXT) {
        out->type = ONEID__V1__SIDEBAR_TYPE__SIDEBAR_TEXT;
        const struct schema_table *table = measure_table(m);
        out->text = copy_of(a, v->text);
        if (table)
            out->row_name = copy_of(
                a, lookup_read(machine_tables(a->m), &table->columns[TABLE_NAME_COLUMN], v->text)
                       .text);
    } else if (type != AS_DATE) {
        out->type = type == AS_DECIMAL ? ONEID__V1__SIDEBAR_TYPE__SIDEBAR_DECIMAL
                    : type == AS_TRUTH ? ONEID__V1__SIDEBAR_TYPE__SIDEBAR_TRUTH
                                       : ONEID__V1__SIDEBAR_TYPE__SIDEBAR_WHOLE;
        out->number = number;
    } else if (value_date_text(m, number, &date)) {
        out->type = ONEID__V1__SIDEBAR_TYPE__SIDEBAR_TEXT;
        out->text = copy_of(a, bytes_of_str(date.text));
    }
}

static void add_value(struct answering *a, struct person *person,
                      const Oneid__V1__SidebarNote *asked)
{
    ProtobufCBinaryData field = asked->name, text = asked->text.len ? asked->text : field;
    struct machine *m = a->m;
    struct measure *measure;
    struct measure_value v;
    struct error err;
    if (parsed_measure(&m->parsed, bytes_of_binary(text), &m->scratch, &measure, &err) != ERR_OK ||
        person_measure(person, measure, &v, &err) != ERR_OK) {
        a->out.failed_fields[a->out.n_failed_fields++] = note_of(a, bytes_of_binary(field), &err);
        return;
    }
    Oneid__V1__SidebarValue *value = arena_must(&m->scratch, sizeof *value);
    *value = (Oneid__V1__SidebarValue){GENERATED(sidebar_value), .field = field};
    /* A gateway reads this before each post, which must not go to an erased person. */
    if (!text_begins_with(bytes_of_binary(field), CATALOGUE_AUTOMATION_PREFIX) ||
        !profile_awaits_event(m, a->p))
        set_value(a, measure, &v, value);
    a->out.values[a->out.n_values++] = value;
}

/* --- saved segments --- */

static void add_segments(struct answering *a, struct person *person)
{
    const struct catalogue *cat = a->m->catalogue;
    struct bytes hidden = bytes_of_binary(a->query->hidden_segments);
    Oneid__V1__Sidebar *out = &a->out;
    out->has_segments = true;
    out->segments = room_for(a, cat->n, sizeof *out->segments);
    out->failed_segments = room_for(a, cat->n, sizeof *out->failed_segments);
    for (size_t i = 0; i < cat->n; i++) {
        const struct segment *s = cat->entries[i].segment;
        struct error err;
        bool is_in = false;
        if (i / 8 < hidden.len && hidden.data[i / 8] >> i % 8 & 1)
            continue;
        enum error_code rc = cat->entries[i].code == ERR_OK
                                 ? person_matches(person, segment_expr(s), &is_in, &err)
                                 : error_set(&err, ERR_INVALID, SIDEBAR_UNFIT);
        if (rc != ERR_OK)
            out->failed_segments[out->n_failed_segments++] = note_of(a, segment_name(s), &err);
        else if (is_in)
            out->segments[out->n_segments++] = binary_of_bytes(segment_name(s));
    }
}

static void evaluate(struct answering *a, const struct person_bounds *bounds)
{
    const Oneid__V1__SidebarQuery *q = a->query;
    parsed_begin(&a->m->parsed, a->m->catalogue, a->m->o.schema);
    struct person *person = person_open(a->m, a->p, moment_of(q->today, q->now), bounds);
    a->out.values = room_for(a, q->n_measures, sizeof *a->out.values);
    a->out.failed_fields = room_for(a, q->n_measures, sizeof *a->out.failed_fields);
    for (size_t i = 0; i < q->n_measures; i++)
        add_value(a, person, q->measures[i]);
    if (q->has_segments)
        add_segments(a, person);
    a->work += person_work(person);
    person_close(person);
}

/* --- the parts that other reads also have --- */

/* False: `failure` is the reply. */
static bool add_history(struct answering *a, const Oneid__V1__SidebarHistory *asked,
                        struct reply *failure)
{
    struct reply page = {0};
    history_pack(a->m, a->p,
                 &(struct command){.content = bytes_of_binary(asked->page), .limit = a->room},
                 &a->m->scratch, &page);
    if (page.status == REPLY_ERROR) {
        *failure = page;
        return false;
    }
    Oneid__V1__SidebarHistory *h = arena_must(&a->m->scratch, sizeof *h);
    *h = (Oneid__V1__SidebarHistory){GENERATED(sidebar_history), .event = asked->event,
                                     .page = binary_of_bytes(page.content)};
    a->out.histories[a->out.n_histories++] = h;
    return true;
}

/* False: `failure` is the reply. */
static bool add_stored(struct answering *a, struct reply *failure)
{
    struct machine *m = a->m;
    struct bytes profile, statement = {0};
    a->out.has_statement = a->query->has_statement;
    if (!view_pack(m, a->p, &m->scratch, &profile) ||
        (a->out.has_statement && !statement_pack(m, a->p, &m->scratch, &statement))) {
        reply_fail(failure, ERR_NOMEM, "no memory for the profile");
        return false;
    }
    a->out.profile = binary_of_bytes(profile);
    a->out.statement = binary_of_bytes(statement);
    a->out.histories = room_for(a, a->query->n_histories, sizeof *a->out.histories);
    for (size_t i = 0; i < a->query->n_histories; i++) {
        if (!add_history(a, a->query->histories[i], failure))
            return false;
    }
    return true;
}

/* --- the read --- */

static bool needs_definitions(const Oneid__V1__SidebarQuery *q)
{
    return q->n_measures > 0 || q->has_segments;
}

static bool is_valid(const Oneid__V1__SidebarQuery *q)
{
    return q && q->n_measures <= COMMAND_FIELDS_MAX &&
           q->n_histories <= SIDEBAR_HISTORIES_MAX + 1 && q->today >= 0 &&
           q->today <= BOOKING_DAY_MAX && q->now >= 0 && q->now <= INT64_C(86400) * BOOKING_DAY_MAX;
}

static void put_answer(struct answering *a, struct arena *arena, struct reply *out)
{
    struct buf *packed = &a->m->row;
    buf_reset(packed);
    generated_pack(&a->out.base, packed);
    a->work += packed->len;
    if (a->room && (packed->len > a->room || a->has_met_bound)) {
        reply_fail(out, ERR_BUSY, "the answer has no room for a large sidebar");
        return;
    }
    out->content = arena_copy(arena, buf_bytes(packed));
    if (out->content.len < packed->len)
        reply_fail(out, ERR_NOMEM, "no memory for the sidebar");
}

void sidebar_pack(struct machine *m, struct profile *p, const struct command *c,
                  struct arena *arena, struct reply *out)
{
    struct error err;
    struct answering a = {.m = m, .p = p, .out = {GENERATED(sidebar)}, .room = c->limit};
    a.query =
        generated_unpack(&oneid__v1__sidebar_query__descriptor, c->content, &m->scratch, &err);
    if (!is_valid(a.query)) {
        reply_fail(out, ERR_INVALID, "the query of a sidebar is not well-formed");
        return;
    }
    uint64_t version = m->catalogue->version;
    if (version > a.query->catalogue ||
        (version < a.query->catalogue && (needs_definitions(a.query) || a.query->has_coupons))) {
        *out = (struct reply){.status = REPLY_STALE, .catalogue = version};
        return;
    }
    a.work = c->content.len * PARSE_STEPS;
    /* The size of a statement is known only when its work is done. */
    if (a.room && (a.work > NARROW.steps || a.query->has_statement)) {
        reply_fail(out, ERR_BUSY, "the batch has no time left for a long sidebar");
        return;
    }
    if (!add_stored(&a, out))
        return;
    if (a.query->has_coupons)
        a.work += sidebar_coupons_add(m, p, a.query, &a.out);
    if (needs_definitions(a.query))
        evaluate(&a, a.room ? &NARROW : &WIDE);
    put_answer(&a, arena, out);
    out->nanos = a.work * STEP_NANOS;
}
