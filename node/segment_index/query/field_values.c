#include "field_values.h"
#include "refill.h"
#include "rowless.h"

#include <stdlib.h>
#include <string.h>

static enum error_code nomem(struct error *err)
{
    return error_set(err, ERR_NOMEM, "no memory left for the query");
}

enum error_code field_values_init(struct field_values *v, const struct core *c,
                                  const struct expr_field *field, const struct index_query *q,
                                  struct error *err)
{
    const int32_t today = q->today;
    const struct event_index *e = core_event(c, field->event->id);
    int place = e ? metric_field_place(&e->metric, field->field) : -1;
    if (place < 0 || e->metric.enum_of[place] < 0)
        return error_set(err, ERR_UNKNOWN_NAME, "the index has no such field");
    if (refill_check(c, NULL, field->event, err) != ERR_OK)
        return ERR_BUSY;
    *v = (struct field_values){
        .metric = &e->metric,
        .place = (uint8_t)e->metric.enum_of[place],
        .day_from = field->window_days ? (int64_t)today - field->window_days + 1 : INT64_MIN,
        .day_to = field->window_days ? today : INT64_MAX};
    if (field->event->reversal == REVERSAL_UNUSED)
        v->day_from = today;
    if (field->event->reversal == REVERSAL_EXPIRED)
        v->day_to = (int64_t)today - 1;
    v->values = joined_open(core_tables(c, q), &e->metric.values[v->place], field->join);
    size_t n_values = (size_t)joined_n(&v->values) + 1;
    v->heads = calloc(CHUNK_SIZE, sizeof *v->heads);
    v->counts = calloc(n_values, sizeof *v->counts);
    v->found = calloc(n_values, sizeof *v->found);
    return v->heads && v->counts && v->found ? ERR_OK : nomem(err);
}

void field_values_close(struct field_values *v)
{
    free(v->heads);
    free(v->links);
    free(v->counts);
    free(v->found);
    *v = (struct field_values){0};
}

static bool make_room(struct field_values *v, size_t more)
{
    if (v->n_links + more <= v->room)
        return true;
    size_t room = 2 * (v->n_links + more);
    struct field_link *grown = room <= UINT32_MAX ? realloc(v->links, room * sizeof *grown) : NULL;
    if (!grown)
        return false;
    v->links = grown;
    v->room = room;
    return true;
}

static void link_rows(struct field_values *v, const struct metric_block *b, const uint64_t *members)
{
    const struct metric *x = v->metric;
    const enum metric_side side = metric_side_of(x, v->place);
    for (uint32_t i = 0; i < b->n; i++) {
        uint16_t low = metric_positions(b)[i];
        if (!bit_get(members, low) || metric_is_gone(b, low))
            continue;
        uint32_t value = combos_value(&x->combos[side], metric_combo_at(b, side, i), v->place);
        const uint32_t key = value;
        joined_translate(&v->values, &value, 1);
        if (value == 0 && key != 0 && v->rowless)
            rowless_note_number(v->rowless, &v->values, key - 1, metric_count_at(b, i));
        if (value == 0)
            continue;
        v->links[v->n_links] = (struct field_link){v->heads[low], value - 1, metric_count_at(b, i)};
        v->heads[low] = (uint32_t)v->n_links++;
    }
}

enum error_code field_values_load(struct field_values *v, struct run *run, uint32_t chunk,
                                  struct error *err)
{
    enum error_code code = ERR_OK;
    uint32_t n_blocks = chunk < v->metric->n_chunks ? v->metric->chunks[chunk].n : 0;
    memset(v->heads, 0, CHUNK_SIZE * sizeof *v->heads);
    v->n_links = 1;
    reg_spread(run->result);
    for (uint32_t i = 0; i < n_blocks && code == ERR_OK; i++) {
        const struct metric_block *b = &v->metric->chunks[chunk].blocks[i];
        if (b->day < v->day_from || b->day > v->day_to)
            continue;
        if (!make_room(v, b->n))
            return nomem(err);
        link_rows(v, b, run->result->words);
        code = run_check(run, err);
    }
    return code;
}

size_t field_values_of(struct field_values *v, uint32_t low)
{
    size_t n = 0;
    for (uint32_t i = v->heads[low]; i != 0; i = v->links[i].next)
        v->counts[v->links[i].value] += v->links[i].count;
    for (uint32_t i = v->heads[low]; i != 0; i = v->links[i].next) {
        uint32_t value = v->links[i].value;
        if (v->counts[value] > 0)
            v->found[n++] = value;
        v->counts[value] = 0;
    }
    return n;
}
