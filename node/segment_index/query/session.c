#include "session.h"

enum { QUERY_ARENA_MAX = 64 << 20 };

void session_close(struct session *s)
{
    if (s->hold)
        holds_unpin(&s->ix->holds, s->hold);
    run_close(&s->run);
    arena_close(&s->arena);
    gate_read_end(&s->ix->gate);
}

static enum error_code count_scope(struct session *s, const struct index_query *q,
                                   struct error *err)
{
    const struct core *core = &s->ix->core;
    struct index_query alone = *q;
    alone.expr = q->within;
    enum error_code code = program_compile(core, &alone, &s->arena, &s->within, err);
    if (code == ERR_OK)
        code = run_init(&s->run, core, q, &s->within, 1, err);
    for (uint32_t chunk = 0; chunk < core->ids.n_chunks && code == ERR_OK; chunk++) {
        s->population += run_count_chunk(&s->run, s->within, chunk);
        code = run_check(&s->run, err);
    }
    run_close(&s->run);
    return code;
}

enum error_code session_enter(struct session *s, struct index *ix, const struct index_query *q,
                              struct error *err)
{
    *s = (struct session){.ix = ix};
    enum error_code code = gate_read(&ix->gate, q->deadline_mono_ms, q->cancelled);
    if (code != ERR_OK)
        return error_set(err, code, "while waiting for pending index changes");
    if (q->schema && q->schema != ix->core.schema) {
        gate_read_end(&ix->gate);
        return error_set(err, ERR_BUSY, "the schema changed while the query waited");
    }
    arena_init(&s->arena, QUERY_ARENA_MAX);
    if (q->crossings)
        *q->crossings = ix->core.crossings;
    if (q->within)
        code = count_scope(s, q, err);
    else
        s->population = ix->core.ids.n_live;
    if (code != ERR_OK)
        session_close(s);
    return code;
}

enum error_code session_open(struct session *s, struct index *ix, const struct index_query *q,
                             struct node **root, struct error *err)
{
    enum error_code code = session_enter(s, ix, q, err);
    if (code != ERR_OK)
        return code;
    if (q->listing && !(s->hold = holds_pin(&ix->holds, q->listing)))
        code = error_set(err, ERR_TOO_OLD, INDEX_LISTING_GONE);
    if (code == ERR_OK)
        code = program_compile(&ix->core, q, &s->arena, root, err);
    if (code == ERR_OK)
        code = run_init(&s->run, &ix->core, q, root, 1, err);
    if (code != ERR_OK)
        session_close(s);
    return code;
}
