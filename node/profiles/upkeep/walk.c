/* Emits the whole state, to rebuild the index. */
#include "machine_internal.h"
#include "searched.h"

void machine_emit_member(struct machine *m, one_id member)
{
    struct profile p = {0};
    arena_reset(&m->scratch);
    if (!profile_load(m, member, &p))
        return;
    bool is_away = p.rec.state == PROFILE_MERGING && !p.rec.born_merging;
    if (p.rec.state != PROFILE_LIVE && !is_away)
        return;
    profile_load_view(m, &p);
    emit_profile(m, &p);
    searched_emit_profile(m, &p);
    followed_emit(m, &p);
    if (is_away)
        emit_away(m, p.id);
}

static bool rebuild_one(void *ctx, struct bytes key, struct bytes value)
{
    (void)value;
    if (kind_of_key(key) == KIND_PROFILE)
        machine_emit_member(ctx, row_key_number(key));
    return true;
}

void machine_rebuild(struct machine *m, machine_emit_cb emit, void *ctx)
{
    machine_emit_cb was = m->o.emit;
    void *was_ctx = m->o.emit_ctx;
    m->o.emit = emit;
    m->o.emit_ctx = ctx;
    emit_narrow(m, false);
    store_scan(m->o.store, kind_key(KIND_PROFILE), rebuild_one, m);
    emit_crossings(m);
    m->o.emit = was;
    m->o.emit_ctx = was_ctx;
}
