#include "narrow.h"

#include "index_internal.h"

#include <cluster/split.h>

/* The child's replicas have followed the parent since different entries, so some may never have
 * judged a member that is away. */
static void judge_away(struct core *c)
{
    for (uint32_t ordinal = 0; ids_next_away(&c->ids, &ordinal); ordinal++)
        watches_note_away(c, ids_member(&c->ids, ordinal));
}

void narrow_begin(struct core *c, const struct index_op *op)
{
    c->next_range = (struct index_range){
        .slots = {(slot_id)(op->number >> 16), (uint16_t)op->number}, .split = op->member};
    c->is_forking_child = op->on;
    if (op->on && c->watches.n > 0)
        judge_away(c);
}

void narrow_end(struct core *c)
{
    _Alignas(64) uint64_t foreign[CHUNK_WORDS];
    const struct index_range to = c->next_range;
    for (uint32_t chunk = 0; chunk < c->ids.n_chunks; chunk++) {
        ids_hide_outside(&c->mem, &c->ids, chunk, to.slots, foreign);
        watches_forget(c, chunk, foreign);
    }
    if (c->is_forking_child)
        watches_begin_journals(c, split_first_index(to.split));
    if (c->holds)
        holds_clear(c->holds);
    c->watches.pushed++; /* wakes waiting readers */
    c->range.split = to.split;
    c->range.slots.first = to.slots.first;
    __atomic_store_n(&c->range.slots.n, to.slots.n, __ATOMIC_SEQ_CST);
    c->next_range = (struct index_range){0};
}

uint16_t index_slots(const struct index *ix)
{
    return __atomic_load_n(&ix->core.range.slots.n, __ATOMIC_SEQ_CST);
}

enum error_code index_get_range(struct index *ix, msec_t deadline_mono_ms, struct index_range *out,
                                struct error *err)
{
    enum error_code code = gate_read(&ix->gate, deadline_mono_ms, NULL);
    if (code != ERR_OK)
        return error_set(err, code, "while waiting for pending index changes");
    *out = ix->core.range;
    gate_read_end(&ix->gate);
    return ERR_OK;
}
