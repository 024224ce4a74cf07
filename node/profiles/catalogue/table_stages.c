#include "table_stages.h"

#include "tables.h"

#include <base/coded.h>
#include <cluster/rules.h>

#include <assert.h>

bool table_stages_wants(const struct machine *m, const Oneid__V1__TableWrite *w)
{
    return machine_rules(m) >= RULES_ONE_MODEL && w->stage != 0 && !w->trial &&
           (w->more || w->staged_before > 0);
}

static struct table_stage *find(struct table_stages *s, uint64_t id)
{
    for (size_t i = 0; i < s->n; i++) {
        if (s->all[i].id == id)
            return &s->all[i];
    }
    return NULL;
}

static bool is_storing(const struct table_stage *stage)
{
    return stage->state == STAGE_WHOLE && stage->first < stage->end;
}

/* A free place, or else that of a file that has ended. */
static struct table_stage *make_room(struct table_stages *s)
{
    if (s->n < TABLE_FILES_MAX)
        return &s->all[s->n++];
    for (size_t i = 0; i < s->n; i++) {
        if (s->all[i].state != STAGE_FILLING && s->all[i].first == s->all[i].end)
            return &s->all[i];
    }
    return NULL;
}

/* A batch fits its table, unless other writes have used up the room since the file's trial. */
static void store_next(struct machine *m, struct table_stage *stage)
{
    struct error err;
    const struct schema_table *t = schema_table_by_id(machine_schema(m), stage->table);
    const Oneid__V1__TableWrite *w = generated_unpack(&oneid__v1__table_write__descriptor,
                                                      table_stage_pop(m, stage), &m->scratch, &err);
    if (!t || !w || tables_store_batch(m, t, w, &err) != ERR_OK)
        stage->state = STAGE_DROPPED;
    stage->heard_ms = m->clock;
}

/* Returns the batches that are left. */
static uint64_t step(struct machine *m, struct table_stages *s, struct table_stage *stage)
{
    const bool has_batches = stage->first < stage->end;
    if (stage->state == STAGE_FILLING)
        stage->state = STAGE_DROPPED;
    if (has_batches && stage->state == STAGE_WHOLE)
        store_next(m, stage);
    else if (has_batches)
        (void)table_stage_pop(m, stage);
    assert(stage->first <= stage->end);
    const uint64_t left = stage->end - stage->first;
    if (left == 0 && m->clock >= table_stage_due(stage))
        *stage = s->all[--s->n];
    table_stages_put(m, s);
    return left;
}

void table_stages_upkeep(struct machine *m)
{
    struct table_stages s;
    table_stages_get(m, &s);
    for (size_t i = 0; i < s.n; i++) {
        if (m->clock >= table_stage_due(&s.all[i])) {
            (void)step(m, &s, &s.all[i]);
            return;
        }
    }
}

static enum error_code refuse_dropped(struct error *err)
{
    return error_set(
        err, ERR_CONFLICT,
        CODED(table_file_dropped,
              "the import has paused for ten minutes, or the table has changed or is full"));
}

/* The upkeep may have stored the rest meanwhile. A file that is forgotten may have been dropped. */
static enum error_code await(struct machine *m, struct table_stages *s, uint64_t id,
                             Oneid__V1__TableWritten *out, struct error *err)
{
    struct table_stage *stage = find(s, id);
    if (stage && is_storing(stage))
        out->staged = (uint32_t)step(m, s, stage);
    return stage && stage->state == STAGE_WHOLE ? ERR_OK : refuse_dropped(err);
}

enum error_code table_stages_take(struct machine *m, const struct schema_table *t,
                                  const Oneid__V1__TableWrite *w, struct bytes packed,
                                  Oneid__V1__TableWritten *out, struct error *err)
{
    struct table_stages s;
    table_stages_get(m, &s);
    struct table_stage *stage = find(&s, w->stage);
    if (t->id == 0 || (stage && stage->table != t->id))
        return error_set(err, ERR_INVALID, "stage: expected a file of one declared table");
    if (w->awaits)
        return await(m, &s, w->stage, out, err);
    if (!stage && w->staged_before == 0) {
        stage = make_room(&s);
        if (!stage)
            return error_set(
                err, ERR_CONFLICT,
                CODED(
                    table_files_open,
                    "%d imports of tables are running or were interrupted; wait up to ten minutes"),
                TABLE_FILES_MAX);
        *stage = (struct table_stage){.id = w->stage, .table = t->id};
    }
    if (!stage || stage->state != STAGE_FILLING || stage->end != w->staged_before)
        return refuse_dropped(err);
    table_stage_push(m, stage, packed);
    stage->heard_ms = m->clock;
    stage->state = w->more ? STAGE_FILLING : STAGE_WHOLE;
    out->staged = (uint32_t)stage->end;
    table_stages_put(m, &s);
    return ERR_OK;
}

bool table_stages_are_storing(struct machine *m, name_id table)
{
    struct table_stages s;
    table_stages_get(m, &s);
    for (size_t i = 0; i < s.n; i++) {
        if (is_storing(&s.all[i]) && (table == 0 || s.all[i].table == table))
            return true;
    }
    return false;
}

static bool keeps_columns(const struct schema_table *was, const struct schema_table *t)
{
    for (size_t i = 0; was && t && i < was->n_columns; i++) {
        const struct schema_column *c = schema_column_by_id(t, was->columns[i].id);
        if (!c || c->type != was->columns[i].type)
            return false;
    }
    return was && t;
}

void table_stages_take_schema(struct machine *m, const struct schema *next)
{
    struct table_stages s;
    table_stages_get(m, &s);
    for (struct table_stage *stage = s.all; stage < s.all + s.n; stage++) {
        if (stage->first < stage->end &&
            !keeps_columns(schema_table_by_id(machine_schema(m), stage->table),
                           schema_table_by_id(next, stage->table)))
            stage->state = STAGE_DROPPED;
    }
    if (s.n > 0)
        table_stages_put(m, &s);
}
