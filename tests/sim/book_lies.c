/* Mutations of records: in their commands, and inside all machines, the models' too (wrap.h). So
 * only the comparison with sale.c can notice them. Guards that no call between files reaches are in
 * tests/planted. */
#include "sim.h"

#include "wrap.h"

#include <points.h>
#include <records.h>

#include <stdlib.h>

static bool lacks(enum mutation m)
{
    return the_world.mutation == m;
}

/* --- commands --- */

void book_lies_on_command(struct world *w, struct command *c)
{
    struct record_message r;
    struct buf out = {0};
    unsigned *flags = &r.version.flags;

    if (c->type != COMMAND_APPLY || !record_message_decode(c->record, &r) || r.key.len == 0)
        return;
    if (lacks(MUTATION_KEY_HIDES_VERSIONS))
        c->scope = 0;
    if (lacks(MUTATION_PLAIN_ID_UNKNOWN))
        r.plain_message = 0;
    *flags |= lacks(MUTATION_ANY_VERSION_REVIVES) ? VERSION_HAS_UPDATED : 0;
    *flags |= lacks(MUTATION_ANY_TS_DATES) ? VERSION_IS_DATED : 0;
    *flags &= lacks(MUTATION_ORIGINAL_WINS) ? ~(unsigned)VERSION_IS_ORIGINAL : ~0U;
    if (lacks(MUTATION_ARRIVAL_DECIDES))
        r.version.updated = world_wall(w) * 1000;
    if (lacks(MUTATION_REFUND_WITHOUT_ID))
        r.version.refund_id = bytes_of(NULL, 0);
    record_message_encode(&r, &out);
    c->record = arena_copy(&w->scratch, buf_bytes(&out));
    buf_free(&out);
}

/* --- sheets --- */

WRAP(bool, sheet_has_digest, const struct sheet *s, uint64_t digest)
{
    return !lacks(MUTATION_COPY_IS_FILED) && __real_sheet_has_digest(s, digest);
}

WRAP(bool, standing_counts_the_same, const struct standing *a, const struct standing *b)
{
    return (lacks(MUTATION_CORRECTION_UNSEEN) && a->state == b->state) ||
           __real_standing_counts_the_same(a, b);
}

WRAP(void, table_remove, struct machine *m, struct table *t, uint64_t hash)
{
    if (!lacks(MUTATION_OLD_PLACE_STAYS))
        __real_table_remove(m, t, hash);
}

/* --- merges, unlinks and erases --- */

WRAP(void, records_export, struct machine *m, const struct record *r, struct buf *out)
{
    static const uint8_t EMPTY[2] = {0};

    if (lacks(MUTATION_BOOK_STAYS_BEHIND))
        buf_put(out, EMPTY, sizeof EMPTY);
    else
        __real_records_export(m, r, out);
}

WRAP(uint32_t, schema_number, const struct machine *m)
{
    return lacks(MUTATION_LAGGARD_ABSORBS) ? 0 : __real_schema_number(m);
}

WRAP(uint64_t, records_merge, struct machine *m, struct profile *winner, const struct record *loser,
     bool is_backfill)
{
    return lacks(MUTATION_BOOKS_NOT_UNITED) ? 0
                                            : __real_records_merge(m, winner, loser, is_backfill);
}

WRAP(struct sheet, sheet_of_owners, const struct sheet *s, const struct number_set *owners,
     struct arena *arena)
{
    struct sheet own = __real_sheet_of_owners(s, owners, arena);

    return lacks(MUTATION_SHEETS_NOT_PARTED) && own.n > 0 ? *s : own;
}

WRAP(void, records_emit, struct machine *m, const struct profile *p)
{
    if (!lacks(MUTATION_BOOK_NOT_INDEXED))
        __real_records_emit(m, p);
}

WRAP(void, book_drop, struct machine *m, uint64_t number)
{
    if (!lacks(MUTATION_BOOK_NOT_DROPPED))
        __real_book_drop(m, number);
}

WRAP(struct number_set, records_hashes, struct machine *m, uint64_t book)
{
    return __real_records_hashes(m, lacks(MUTATION_BARRIER_NO_KEYS) ? 0 : book);
}

/* --- points --- */

WRAP(int64_t, records_spends_more, struct machine *m, const struct records_plan *plan,
     name_id counter)
{
    if (lacks(MUTATION_RECORD_SPEND_UNTESTED) || lacks(MUTATION_WHOLE_SPEND_TESTED))
        return lacks(MUTATION_WHOLE_SPEND_TESTED) ? BOOKING_AMOUNT_MAX : 0;
    return __real_records_spends_more(m, plan, counter);
}

WRAP(void, lots_take, struct bytes view, name_id counter, int64_t amount, int32_t day,
     struct buf *out)
{
    __real_lots_take(view, counter, lacks(MUTATION_SPEND_TAKES_NO_LOT) ? 0 : amount, day, out);
}

WRAP(struct bytes, lots_cover, struct machine *m, struct bytes view, struct bytes cover,
     bool is_regrouped)
{
    return lacks(MUTATION_NO_COVER) ? bytes_of(NULL, 0)
                                    : __real_lots_cover(m, view, cover, is_regrouped);
}

/* --- retiring --- */

WRAP(size_t, records_expire, struct machine *m, uint64_t handle)
{
    return lacks(MUTATION_NEVER_RETIRES) ? 0 : __real_records_expire(m, handle);
}

WRAP(int64_t, filing_expiry_day, const struct schema *schema, const struct sheet *s)
{
    struct sheet old = *s;

    old.received = lacks(MUTATION_NO_GRACE) ? 0 : s->received;
    return __real_filing_expiry_day(schema, &old);
}

WRAP(void, book_put, struct book *b, const struct sheet *was, const struct sheet *now)
{
    bool is_lost = lacks(MUTATION_NO_MARK) && was && now && now->kind == SHEET_RETIRED;

    __real_book_put(b, was, is_lost ? NULL : now);
}
