/* The fact of an opening: its sub is the u64 ledger_key of its entry, its ts the balance's time in
 * ms, and its text has u32 the day of that time and u32 the last day. */
#include "openings.h"
#include "copies.h"
#include "layers.h"
#include "points.h"

#include <base/hash.h>
#include <base/text.h>
#include <proto/request.h>

#include <assert.h>

enum { KEY_SIZE = 8, DAYS_SIZE = 8 };

bool openings_is_dated(const struct machine *m, const struct command *c)
{
    return c->is_opening && !c->adds_balance && c->record.len == 0 &&
           machine_rules(m) >= RULES_ONE_MODEL;
}

static int32_t last_day_of(const struct schema_trait *t, const struct command *c)
{
    struct booking b;
    for (struct reader r = reader_of(c->bookings); booking_next(&r, &b);) {
        if (b.counter == t->id && b.last_day)
            return b.last_day;
    }
    return t->expires.months ? schema_last_day(&t->expires, (int32_t)c->day) : PENDING_NO_LOT;
}

/* A balance cannot include what happens after its arrival, whatever time it names. */
struct bytes openings_of_event(struct machine *m, const struct command *c)
{
    struct facts_builder b;
    struct fact f;
    facts_builder_init(&b, &m->scratch);
    for (struct facts_iter it = facts_iter_of(c->facts); facts_next(&it, &f);) {
        const struct schema_trait *t =
            f.kind == FACT_SUM ? schema_trait_by_id(m->o.schema, f.name) : NULL;
        if (!t)
            continue;
        uint8_t *room = arena_must(&m->scratch, KEY_SIZE + DAYS_SIZE);
        bytes_store_u64(room, ledger_key(c->message_id, c->ts));
        bytes_store_u32(room + KEY_SIZE, (uint32_t)(c->day < m->today ? c->day : m->today));
        bytes_store_u32(room + KEY_SIZE + sizeof(uint32_t), (uint32_t)last_day_of(t, c));
        facts_builder_add(&b, &(struct fact){.kind = FACT_WRITTEN,
                                             .name = t->id,
                                             .sub = {room, KEY_SIZE},
                                             .ts = c->ts < m->clock ? c->ts : m->clock,
                                             .type = FACT_TEXT,
                                             .text = {room + KEY_SIZE, DAYS_SIZE}});
    }
    return facts_built(m, &b);
}

static bool has_form(const struct fact *f)
{
    return f->kind == FACT_WRITTEN && f->sub.len == KEY_SIZE && f->type == FACT_TEXT &&
           f->text.len == DAYS_SIZE;
}

/* The change of a dated trait may have the same form. */
static bool is_opening(const struct machine *m, const struct fact *f)
{
    const struct schema_trait *t = has_form(f) ? schema_trait_by_id(m->o.schema, f->name) : NULL;
    return t && t->merge == MERGE_SUM;
}

static struct facts_iter written_from(struct bytes facts, name_id name)
{
    struct fact none;
    (void)facts_seek(&facts, FACT_WRITTEN, name, bytes_of(NULL, 0), &none);
    return facts_iter_of(facts);
}

struct bytes openings_in(struct machine *m, struct bytes facts)
{
    struct facts_iter it = written_from(facts, 0);
    struct fact f;
    buf_reset(&m->join);
    for (const uint8_t *at = it.r.p; facts_next(&it, &f); at = it.r.p) {
        if (is_opening(m, &f))
            buf_put(&m->join, at, (size_t)(it.r.p - at));
    }
    return m->join.len > 0 ? arena_must_copy(&m->scratch, buf_bytes(&m->join)) : bytes_of(NULL, 0);
}

bool openings_find(struct bytes facts, name_id counter, struct opening *out)
{
    struct fact f;
    bool is_found = false;
    if (!facts_may_have(facts, FACT_WRITTEN, counter))
        return false;
    for (struct facts_iter it = written_from(facts, counter);
         facts_next(&it, &f) && f.kind == FACT_WRITTEN && f.name == counter;) {
        if (!has_form(&f) || (is_found && out->ts <= f.ts))
            continue;
        *out = (struct opening){counter, f.ts, (int32_t)bytes_load_u32(f.text.data),
                                (int32_t)bytes_load_u32(f.text.data + sizeof(uint32_t))};
        is_found = true;
    }
    return is_found;
}

bool openings_next(const struct machine *m, struct bytes *facts, struct opening *out)
{
    struct facts_iter it = written_from(*facts, 0);
    struct fact f;
    do {
        if (!facts_next(&it, &f))
            return false;
    } while (!is_opening(m, &f));
    const bool is_found = openings_find(*facts, f.name, out);
    assert(is_found);
    do
        *facts = bytes_of(it.r.p, reader_left(&it.r));
    while (facts_next(&it, &f) && f.name == out->counter);
    return true;
}

bool openings_include(struct bytes facts, name_id counter, msec_t ts)
{
    struct opening o;
    return openings_find(facts, counter, &o) && ts <= o.ts;
}

bool openings_has_entry(struct bytes facts, name_id counter, const struct statement_entry *e)
{
    uint8_t key[KEY_SIZE];
    struct fact f;
    bytes_store_u64(key, ledger_key(e->message_id, e->ts));
    return text_begins_with(e->message_id, OPENING_ID_PREFIX) ||
           facts_find(facts, FACT_WRITTEN, counter, bytes_of(key, sizeof key), &f);
}

bool openings_find_entry(struct machine *m, const struct profile *p, name_id counter,
                         struct statement_entry *out)
{
    const struct record all = profile_all_ids(m, &p->rec);
    for (size_t i = 0; i < all.n_ids; i++) {
        struct fragment f;
        name_id of;
        if (!fragment_get(m, all.ids[i].handle, &f))
            continue;
        for (struct reader r = reader_of(ledger_export(m, all.ids[i].handle, &f));
             ledger_next(&r, &of, out);) {
            if (of == counter && text_begins_with(out->message_id, OPENING_ID_PREFIX))
                return true;
        }
    }
    return false;
}

/* A balance without a time has only its message id, which a busy person may have lost. */
bool openings_has_one(struct machine *m, const struct profile *p, name_id counter)
{
    const struct schema_trait *t = schema_trait_by_id(m->o.schema, counter);
    if (openings_find(p->view, counter, &(struct opening){0}))
        return true;
    return t && memory_count(&p->memory) >= m->o.dedup_min &&
           (!t->has_ledger || openings_find_entry(m, p, counter, &(struct statement_entry){0}));
}

/* A later list may repeat the number by chance, but cannot have been exported before it came. */
const struct command *openings_as_date(struct machine *m, const struct profile *p,
                                       const struct command *c)
{
    struct facts_iter it = facts_iter_of(c->facts);
    struct statement_entry stored;
    struct facts_builder zero;
    struct fact f;
    if (!openings_is_dated(m, c) || !facts_next(&it, &f) || f.kind != FACT_SUM ||
        reader_left(&it.r) > 0 || openings_find(p->view, f.name, &(struct opening){0}) ||
        !openings_find_entry(m, p, f.name, &stored) || stored.amount != f.number ||
        stored.ts < c->ts)
        return c;
    facts_builder_init(&zero, &m->scratch);
    facts_builder_add(&zero, &(struct fact){.kind = FACT_SUM, .name = f.name});
    struct command *date = arena_must(&m->scratch, sizeof *date);
    *date = *c;
    date->facts = facts_built(m, &zero);
    date->bookings = bytes_of(NULL, 0);
    date->scope = hash64_seed(bytes_of_str("dated"), c->scope);
    return date;
}

const struct command *openings_as_first_sent(struct machine *m, const struct profile *p,
                                             const struct command *c)
{
    assert(c->is_opening);
    if (machine_rules(m) < RULES_BALANCES || memory_count(&p->memory) >= m->o.dedup_min ||
        !schema_source_numbers_events(m->o.schema, c->source))
        return c;
    const struct seen_list ids = memory_receipts(m, &p->memory);
    for (size_t i = 0; i < ids.n; i++) {
        /* The scope's day is a local one, and an import may run past midnight. */
        const uint64_t utc_day = ids.items[i].at_s / (MSEC_PER_DAY / 1000);
        for (uint64_t day = utc_day - 1; day <= utc_day + 2; day++) {
            const uint64_t scope = hash64_seed(c->source, day);
            if (hash64_seed(c->message_id, scope) != ids.items[i].hash)
                continue;
            struct command *first = arena_must(&m->scratch, sizeof *first);
            *first = *c;
            first->scope = scope;
            return first;
        }
    }
    return c;
}

static bool lacks_counter(const struct profile *p, const struct command *c)
{
    struct fact f, had;
    for (struct facts_iter it = facts_iter_of(c->facts); facts_next(&it, &f);) {
        if (f.kind == FACT_SUM && !facts_find(p->view, FACT_SUM, f.name, f.sub, &had))
            return true;
    }
    return false;
}

/* Can the balance that the person has be this one? A dated one lies under an identity of the row,
 * or under one that has gone. One without a time may have left only its message id, which merges,
 * unlinks, undos and barriers also give to other people. */
static bool has_own(struct machine *m, const struct profile *p, const struct command *c,
                    name_id counter)
{
    const struct record all = profile_all_ids(m, &p->rec);
    const bool is_dated = openings_find(p->view, counter, &(struct opening){0});
    bool may_inherit = p->rec.epoch > 0;
    for (const struct record_id *id = all.ids; id < all.ids + all.n_ids; id++) {
        struct fragment f;
        bool is_named = id->id.ns == NAMESPACE_FORMER;
        for (size_t i = 0; i < c->n_ids; i++)
            is_named |= identity_equal(c->ids[i], id->id);
        if (is_dated && is_named && fragment_get(m, id->handle, &f) &&
            layers_with_opening(m, &f, counter, bytes_of(NULL, 0)).len > 0)
            return true;
        may_inherit |= id->version > 0;
    }
    return !is_dated &&
           (!may_inherit || openings_find_entry(m, p, counter, &(struct statement_entry){0}));
}

static bool meets_other_balance(struct machine *m, const struct profile *p, const struct command *c)
{
    struct fact f;
    for (struct facts_iter it = facts_iter_of(c->facts); facts_next(&it, &f);) {
        if (f.kind == FACT_SUM && f.number != 0 && !has_own(m, p, c, f.name))
            return true;
    }
    return false;
}

bool openings_is_withheld(struct machine *m, const struct effect_event *e)
{
    const struct command *c = e->command;
    if (!c->is_opening)
        return false;
    if (!e->has_counted && lacks_counter(e->person, c))
        return true; /* its id is inherited from another person */
    if (openings_is_dated(m, c))
        return !e->has_counted && meets_other_balance(m, e->person, c);
    const uint64_t message = hash64_seed(c->message_id, c->scope);
    return !memory_has(m, &e->person->memory, message) &&
           !copies_is_spared(m, e->person, c, message);
}
