/* Forgets the combinations and texts that no row uses. The others keep their numbers. */
#include "metric.h"

enum {
    SWEEP_EVERY_DAYS = 32,
    SWEEP_COMBOS_MIN = 1024, /* fewer are not worth reading all rows */
    SWEEP_STEP_ROWS = 1 << 16,
    SCRUB_STEP_ROWS = 1 << 20,
};

void metric_begin_marking(struct metric *x)
{
    x->sweep = (struct metric_sweep){.cause = SWEEP_SCRUB, .day = INT64_MIN};
    for (struct combos *c = x->combos; c < x->combos + METRIC_SIDES; c++) {
        c->n_unseen = 0;
        for (uint32_t i = 0; i < c->n; i++) {
            if (c->marks[i] != COMBO_FREE) {
                c->marks[i] = COMBO_UNSEEN;
                c->n_unseen++;
            }
        }
    }
}

static void mark_block(struct metric *x, const struct metric_block *b)
{
    for (enum metric_side side = METRIC_OWN; side < METRIC_SIDES; side++) {
        for (uint32_t i = 0; i < b->n && x->combos[side].n_unseen > 0; i++) {
            if (!metric_is_gone(b, metric_positions(b)[i]))
                combos_see(&x->combos[side], metric_combo_at(b, side, i));
        }
    }
}

/* Reads whole days: between two steps blocks come and go, but no row changes its day. */
static void mark_some_days(struct metric *x, uint64_t most_rows)
{
    struct metric_sweep *s = &x->sweep;
    const struct metric_chunk *c = &x->chunks[s->chunk];
    const bool has_unseen = x->combos[METRIC_OWN].n_unseen || x->combos[METRIC_CARRIED].n_unseen;
    uint64_t rows = 0;
    for (uint32_t i = metric_blocks_before(c, s->day); has_unseen && i < c->n; i++) {
        bool is_next_day = c->blocks[i].day != s->day;
        s->day = c->blocks[i].day;
        if (is_next_day && rows >= most_rows)
            return;
        mark_block(x, &c->blocks[i]);
        rows += c->blocks[i].n;
    }
    s->chunk++;
    s->day = INT64_MIN;
}

/* A metric that has got more chunks meanwhile catches up. */
bool metric_mark_chunk(struct metric *x, uint32_t chunk)
{
    const uint32_t end = chunk < x->n_chunks ? chunk + 1 : x->n_chunks;
    if (x->sweep.cause != SWEEP_SCRUB)
        return true;
    if (x->sweep.chunk < end)
        mark_some_days(x, SCRUB_STEP_ROWS);
    return x->sweep.chunk >= end;
}

static void drop_unused_values(struct mem *m, const struct combos *c, uint32_t place,
                               struct dict *d)
{
    const size_t bytes = ((size_t)d->n / 64 + 1) * sizeof(uint64_t);
    uint64_t *used = mem_resize_zero(m, NULL, 0, bytes);
    for (uint32_t i = 0; i < c->n; i++)
        bit_set(used, combos_value(c, i, place));
    dict_packed_keep(m, d, used);
    (void)mem_resize(m, used, bytes, 0);
}

static void drop_unseen(struct mem *m, struct metric *x, enum metric_side side)
{
    struct combos *c = &x->combos[side];
    if (c->n_unseen == 0)
        return;
    for (uint32_t i = 0; i < c->n; i++) {
        if (c->marks[i] == COMBO_UNSEEN)
            combos_free(c, i);
    }
    c->n_unseen = 0;
    combos_reuse(c);
    for (uint32_t place = c->first; place < c->first + c->width; place++)
        drop_unused_values(m, c, place, &x->values[place]);
}

static void end_sweep(struct mem *m, struct metric *x)
{
    x->sweep.cause = SWEEP_NONE;
    drop_unseen(m, x, METRIC_OWN);
    drop_unseen(m, x, METRIC_CARRIED);
}

/* The metric may be younger than the scrub, and then lacks the marks of its first steps. */
void metric_drop_unused(struct mem *m, struct metric *x)
{
    if (x->sweep.cause == SWEEP_SCRUB)
        end_sweep(m, x);
}

/* --- after days have expired --- */

void metric_sweep_if_due(struct metric *x, int32_t from)
{
    if (x->sweep.cause != SWEEP_NONE ||
        x->combos[METRIC_OWN].n + x->combos[METRIC_CARRIED].n < SWEEP_COMBOS_MIN ||
        from / SWEEP_EVERY_DAYS == x->kept_from / SWEEP_EVERY_DAYS)
        return;
    metric_begin_marking(x);
    x->sweep.cause = SWEEP_EXPIRY;
}

bool metric_sweep_step(struct mem *m, struct metric *x)
{
    if (x->sweep.cause != SWEEP_EXPIRY)
        return false;
    if (x->sweep.chunk >= x->n_chunks) {
        end_sweep(m, x);
        return false;
    }
    mark_some_days(x, SWEEP_STEP_ROWS);
    return true;
}
