/* Collects what the index would get of a person, and remembers results. */
#include "person_internal.h"

#include <base/order.h>
#include <stdlib.h>

/* The look-up of a row counts as so many bytes. */
enum { LOOK_UP_BYTES = 256 };

struct person_memo {
    const struct person_memo *next;
    struct person_key key;
    struct measure_value value;
};

struct person *person_open(struct machine *m, const struct profile *p, struct moment moment,
                           const struct person_bounds *bounds)
{
    struct person *person = arena_must(&m->scratch, sizeof *person);
    *person = (struct person){.m = m, .profile = p, .moment = moment, .bounds = bounds};
    return person;
}

struct person *person_open_past(struct machine *m, const struct profile *p, struct moment moment,
                                int32_t last_day)
{
    struct person *person = person_open(m, p, moment, NULL);
    person->is_past = true;
    person->last_day = last_day;
    return person;
}

struct person *person_open_at_event(struct machine *m, const struct profile *p,
                                    struct moment moment, const struct person_bounds *bounds,
                                    name_id event, msec_t ts, int32_t day)
{
    struct person *person = person_open(m, p, moment, bounds);
    person->cut.event = event;
    person->cut.day = day;
    person->cut.second = emit_second_of(ts);
    return person;
}

void person_close(struct person *p)
{
    arena_close(&p->arena);
}

uint64_t person_work(const struct person *p)
{
    return p->steps + p->bytes_read;
}

bool person_spend(struct person *p, uint64_t steps)
{
    if (p->err.code != ERR_OK)
        return false;
    p->steps += steps;
    if (!p->bounds || p->steps <= p->bounds->steps)
        return true;
    (void)error_set(&p->err, ERR_TOO_LARGE,
                    "the read takes too much work for this person; ask for fewer fields");
    return false;
}

/* --- collecting. An op borrows memory that the next one reuses. --- */

static const struct person_fact **list_of(struct person *p, enum index_op_kind kind, name_id name)
{
    return &p->facts[(name + 7 * (uint32_t)kind) % PERSON_FACT_LISTS];
}

static void take_fact(void *person, const struct index_op *op)
{
    struct person *p = person;
    bool is_lot = op->kind == INDEX_LOT || op->kind == INDEX_PENDING;
    if (!op->on && !is_lot && op->kind != INDEX_TOTAL)
        return;
    name_id name = op->kind == INDEX_TAG || op->kind == INDEX_CHANNEL ? 0 : op->name;
    const struct person_fact **list = list_of(p, op->kind, name);
    struct person_fact *f = arena_must(&p->arena, sizeof *f);
    *f = (struct person_fact){.next = *list,
                              .kind = op->kind,
                              .name = name,
                              .field = op->field,
                              .text = arena_must_copy(&p->arena, op->text),
                              .number = op->number,
                              .second = is_lot ? op->event->day : op->second};
    if (op->kind == INDEX_LAST && op->name == p->cut.event) {
        f->number = p->cut.day;
        f->second = p->cut.second;
    }
    *list = f;
}

static struct person_rows *find_rows(const struct person *p, name_id event)
{
    struct person_rows *rows = p->rows;
    while (rows && rows->event->id != event)
        rows = rows->next;
    return rows;
}

static struct person_rows *add_rows(struct person *p, name_id event)
{
    struct person_rows *rows = arena_must(&p->arena, sizeof *rows);
    *rows =
        (struct person_rows){.next = p->rows, .event = schema_event_by_id(p->m->o.schema, event)};
    p->rows = rows;
    return rows;
}

/* The lines of an event go with it. */
static bool is_cut(const struct person *p, const struct schema_event *e,
                   const struct index_event *row)
{
    return p->cut.event && (e->id == p->cut.event || (e->parent == p->cut.event && !e->reversal)) &&
           (row->day > p->cut.day || (row->count != 0 && row->second > p->cut.second));
}

static void take_row(void *person, const struct index_op *op)
{
    struct person *p = person;
    if (op->kind != INDEX_EVENT)
        return;
    struct person_rows *rows = find_rows(p, op->name);
    if (!rows)
        rows = add_rows(p, op->name);
    const struct index_event *from = op->event;
    if (is_cut(p, rows->event, from))
        return;
    size_t n = schema_n_indexed(rows->event);
    struct person_row *row = arena_must(&p->arena, sizeof *row + n * sizeof *row->fields);
    *row = (struct person_row){.next = rows->first,
                               .day = from->day,
                               .count = from->count,
                               .second = from->count != 0 ? from->second : 0,
                               .tag = from->tag};
    for (size_t i = 0; i < n; i++) {
        bool is_present = from->fields[i].present;
        row->present |= (uint32_t)is_present << i;
        if (rows->event->fields[i].type == FIELD_NUMBER)
            row->fields[i].sum = is_present ? from->fields[i].sum : 0;
        else if (is_present)
            row->fields[i].text = arena_must_copy(&p->arena, from->fields[i].text);
    }
    rows->first = row;
    rows->n++;
}

static void collect(struct person *p, void (*emit)(struct machine *, struct profile *),
                    void (*take)(void *, const struct index_op *))
{
    struct machine *m = p->m;
    struct machine_options was = m->o;
    struct profile copy = *p->profile;
    copy.shown = bytes_of(NULL, 0);
    m->o.emit = take;
    m->o.emit_ctx = p;
    emit(m, &copy);
    m->o = was;
}

/* Looks only at the sizes of the rows, and stops beyond the bound. The rows count as read. */
static uint64_t event_bytes(struct person *p)
{
    struct machine *m = p->m;
    struct record all = p->profile->rec;
    struct book book;
    const uint64_t in_book = all.book && book_open(m, all.book, &book) ? book.bytes : 0;
    uint64_t bytes = in_book;
    overflow_fetch_ids(m, &all);
    for (size_t i = 0; i < all.n_ids && bytes <= p->bounds->event_bytes; i++) {
        struct fragment f;
        struct bytes row;
        if (!fragment_get(m, all.ids[i].handle, &f))
            break;
        bytes += LOOK_UP_BYTES * (1 + f.n_buckets);
        for (size_t k = 0; k < f.n_buckets; k++)
            bytes += behaviour_row_get(m, all.ids[i].handle, &f, f.buckets[k], &row) ? row.len : 0;
    }
    p->bytes_read = bytes - in_book;
    return bytes;
}

/* --- looking up --- */

static const struct person_fact *seek(struct person *p, const struct person_fact *f,
                                      enum index_op_kind kind, name_id name)
{
    for (; f; f = f->next) {
        p->steps++;
        if (f->kind == kind && f->name == name)
            return f;
    }
    return NULL;
}

/* A view gives its balances and its level for the machine's day. */
static void read_facts(struct person *p)
{
    const int32_t today = p->m->today;
    p->m->today = p->is_past ? p->moment.today : today;
    collect(p, emit_view, take_fact);
    p->m->today = today;
}

const struct person_fact *person_first(struct person *p, enum index_op_kind kind, name_id name)
{
    if (!p->has_facts)
        read_facts(p);
    p->has_facts = true;
    return seek(p, *list_of(p, kind, name), kind, name);
}

const struct person_fact *person_next(struct person *p, const struct person_fact *f)
{
    return seek(p, f->next, f->kind, f->name);
}

static void read_rows(struct person *p)
{
    uint64_t bytes = p->bounds ? event_bytes(p) : 0;
    p->has_rows = true;
    p->has_too_many_rows = p->bounds && bytes > p->bounds->event_bytes;
    if (p->has_too_many_rows)
        return;
    p->bytes_read = bytes;
    collect(p, emit_profile, take_row);
}

struct person_rows person_rows_of(struct person *p, const struct schema_event *event)
{
    if (!p->has_rows)
        read_rows(p);
    if (p->has_too_many_rows && p->err.code == ERR_OK)
        (void)error_set(&p->err, ERR_TOO_LARGE,
                        "the person has too many events for one read; an export has no such limit");
    const struct person_rows *rows = find_rows(p, event->id);
    return rows && p->err.code == ERR_OK ? *rows : (struct person_rows){0};
}

/* --- remembering --- */

static size_t memo_list(const struct person_key *key)
{
    uint64_t mixed = (uintptr_t)key->subject + 3 * (uintptr_t)key->field + (uint64_t)key->kind +
                     ((uint64_t)key->from << 20) + ((uint64_t)key->to << 40);
    return hash_u64(mixed) % PERSON_MEMO_LISTS;
}

const struct measure_value *person_recall(const struct person *p, const struct person_key *key)
{
    for (const struct person_memo *memo = p->memos[memo_list(key)]; memo; memo = memo->next) {
        if (memcmp(&memo->key, key, sizeof *key) == 0)
            return &memo->value;
    }
    return NULL;
}

void person_remember(struct person *p, const struct person_key *key, struct measure_value v)
{
    if (p->err.code != ERR_OK)
        return;
    const struct person_memo **list = &p->memos[memo_list(key)];
    struct person_memo *memo = arena_must(&p->arena, sizeof *memo);
    *memo = (struct person_memo){*list, *key, v};
    *list = memo;
}

/* --- labels --- */

struct labels labels_of(struct person *p, const struct bytes *texts, size_t n)
{
    struct bytes *all = NULL;
    size_t n_all = n;
    p->steps += n;
    for (size_t i = 0; i < n; i++) {
        struct bytes trimmed = schema_trimmed(texts[i]);
        if (trimmed.len == 0 || trimmed.len == texts[i].len)
            continue;
        if (!all)
            all = memcpy(arena_must(&p->arena, 2 * n * sizeof *all), texts, n * sizeof *all);
        all[n_all++] = trimmed;
    }
    if (all)
        qsort(all, n_all, sizeof *all, order_bytes);
    return (struct labels){all ? all : texts, n_all};
}

bool labels_have(struct labels l, struct bytes text)
{
    if (l.n == 1)
        return bytes_equal(l.texts[0], text);
    return l.n > 0 && bsearch(&text, l.texts, l.n, sizeof text, order_bytes) != NULL;
}
