#include "causes.h"
#include "records.h"

static bool is_watched(const struct machine *m)
{
    return m->o.emit && m->watches.n > 0 && machine_rules(m) >= RULES_CAUSES;
}

static void emit_cause(struct machine *m, enum index_cause cause, one_id member, one_id other,
                       bool receives)
{
    struct index_op op = {.kind = INDEX_CAUSE,
                          .member = member,
                          .name = (name_id)cause,
                          .number = (int64_t)other,
                          .on = receives};
    if (is_watched(m))
        m->o.emit(m->o.emit_ctx, &op);
}

void causes_give(struct machine *m, enum index_cause cause, one_id member, one_id other)
{
    emit_cause(m, cause, member, other, false);
}

void causes_move(struct machine *m, enum index_cause cause, one_id from, one_id to)
{
    emit_cause(m, cause, from, to, false);
    emit_cause(m, cause, to, from, true);
}

void causes_freeze(struct machine *m, one_id loser)
{
    if (is_watched(m))
        m->o.emit(m->o.emit_ctx, &(struct index_op){.kind = INDEX_LEAVING, .member = loser});
}

/* Only the loser's shard knows whether it was a member, and only in its index, which a command
 * cannot read. So this shard judges the same data again. */
static void emit_guest(struct machine *m, struct profile *loser, struct bytes book)
{
    emit_content(m, loser, records_sheets_of(book));
    if (book.len > 0) {
        struct reader r = reader_of(book);
        (void)reader_u8(&r);
        struct bytes cover = reader_bytes(&r), facts = filing_emit_sheets(m, &r, loser->id);
        profile_set_view(loser, facts_joined(m, facts_joined(m, loser->view, facts), cover));
        emit_view(m, loser);
    }
    m->o.emit(m->o.emit_ctx, &(struct index_op){.kind = INDEX_GUEST, .member = loser->id});
}

void causes_absorb(struct machine *m, one_id winner, struct profile *loser, struct bytes book)
{
    if (is_watched(m) && watch_rows_count_segments(m) > 0 &&
        !machine_owns(m, slot_of_one_id(loser->id)))
        emit_guest(m, loser, book);
    emit_cause(m, INDEX_CAUSE_MERGE, winner, loser->id, true);
}
