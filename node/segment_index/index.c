#include "index_internal.h"
#include "kept_list.h"
#include "refill.h"
#include "spill.h"
#include "watch_keep.h"

#include <cluster/rules.h>
#include <lookup/lookup.h>

#include <stdlib.h>

struct index *index_new(const struct schema *schema)
{
    struct index *ix = calloc(1, sizeof *ix);
    if (!ix)
        return NULL;
    core_init(&ix->core, schema, true);
    ix->core.has_programme = true;
    refill_switch_tables(&ix->core);
    holds_init(&ix->holds);
    ix->core.holds = &ix->holds;
    gate_init(&ix->gate);
    ix->saved.rows = row_files_new();
    ix->spill_rewrite_bytes = SPILL_REWRITE_BYTES;
    ix->spill_file_bytes = SPILL_FILE_BYTES;
    return ix;
}

static void pending_apply(struct index *ix)
{
    uint64_t applied = 0;
    if (ix->wanted)
        kept_set(&ix->core, ix->wanted);
    ix->wanted = NULL;
    if (!changes_apply(&ix->core, buf_bytes(&ix->pending.bytes), &applied))
        abort();
    changes_clear(&ix->pending);
}

/* Can a change be applied directly? */
static bool writer_enter(struct index *ix)
{
    if (ix->mode == WRITER_IDLE) {
        ix->mode = gate_write(&ix->gate) ? WRITER_INSIDE : WRITER_PENDING;
        if (ix->mode == WRITER_PENDING)
            gate_announce(&ix->gate);
    }
    return ix->mode == WRITER_INSIDE;
}

/* The same, but also tries the gate again if changes are pending. */
static bool writer_catch_up(struct index *ix)
{
    if (writer_enter(ix))
        return true;
    if (!gate_write(&ix->gate))
        return false;
    pending_apply(ix);
    ix->mode = WRITER_INSIDE;
    return true;
}

/* The file of changes cannot say what happens next, so the next checkpoint saves whole. */
static void stop_recording(struct index *ix)
{
    ix->is_recording = false;
    changes_clear(&ix->recent.list);
}

bool index_switch_schema(struct index *ix, const struct schema *schema)
{
    if (!writer_catch_up(ix))
        return false;
    stop_recording(ix);
    core_switch_schema(&ix->core, schema);
    ix->core.is_torn = ix->is_in_entry;
    return index_publish(ix);
}

bool index_switch_rules(struct index *ix, uint32_t rules)
{
    bool crosses_measures = ix->core.has_measures != (rules >= RULES_MEASURES);
    bool crosses_tables = ix->core.has_tables != (rules >= RULES_TABLES);
    bool crosses_rests = ix->core.has_rests != (rules >= RULES_ONE_MODEL);
    if (!crosses_measures && !crosses_tables && !crosses_rests &&
        ix->core.has_programme == (rules >= RULES_PROGRAMME))
        return true;
    if (!writer_catch_up(ix))
        return false;
    stop_recording(ix);
    remembered_forget(ix->core.remembered);
    ix->core.has_programme = rules >= RULES_PROGRAMME;
    if (crosses_measures)
        refill_switch_measures(&ix->core);
    if (crosses_tables)
        refill_switch_tables(&ix->core);
    if (crosses_rests)
        refill_switch_rests(&ix->core);
    ix->core.is_torn = ix->is_in_entry;
    return index_publish(ix);
}

bool index_is_refilling(const struct index *ix)
{
    return ix->core.is_refilling || atomic_load(&ix->has_damaged_rows);
}

bool index_refill(struct index *ix, uint32_t members, index_member_cb emit, void *ctx)
{
    struct core *c = &ix->core;
    if (!index_is_refilling(ix))
        return true;
    if (!writer_catch_up(ix))
        return false;
    if (atomic_exchange(&ix->has_damaged_rows, false)) {
        stop_recording(ix);
        remembered_forget(c->remembered);
        refill_begin_events(c);
    }
    ix->takes_profiles = true;
    refill_step(c, watches_need_refill(c) ? UINT32_MAX : members, emit, ctx);
    ix->takes_profiles = false;
    return true;
}

void index_free(struct index *ix)
{
    if (!ix)
        return;
    gate_close(&ix->gate);
    core_close(&ix->core);
    kept_list_free(ix->wanted);
    row_files_free(ix->saved.rows);
    holds_close(&ix->holds);
    buf_free(&ix->pending.bytes);
    buf_free(&ix->recent.list.bytes);
    buf_free(&ix->saved.frozen.list.bytes);
    buf_free(&ix->kept);
    free(ix);
}

static void apply_or_defer(struct index *ix, const struct index_op *op)
{
    if (writer_enter(ix))
        change_apply(&ix->core, op);
    else
        changes_put(&ix->pending, op);
}

void index_apply(struct index *ix, const struct index_op *op)
{
    if (ix->takes_profiles) {
        core_refill(&ix->core, op);
        return;
    }
    if (ix->is_recording) {
        changes_put(&ix->recent.list, op);
        ix->recent.work += change_is_work(op);
    }
    ix->is_in_entry = true;
    apply_or_defer(ix, op);
}

static struct index_op call(int kind, int64_t number, struct bytes text)
{
    return (struct index_op){.kind = (enum index_op_kind)kind, .number = number, .text = text};
}

void index_end_entry(struct index *ix, uint64_t log_index, msec_t time_ms)
{
    struct index_op op = call(CHANGE_END_ENTRY, time_ms, bytes_of(NULL, 0));
    op.member = log_index;
    op.name = ix->minute;
    if (ix->kept.cap > 0 && writer_enter(ix)) {
        watch_keep_take(&ix->core, buf_bytes(&ix->kept), ix->kept_from);
        buf_free(&ix->kept);
    }
    index_apply(ix, &op);
    ix->applied = log_index;
    ix->is_in_entry = false;
}

void index_set_applied(struct index *ix, uint64_t log_index)
{
    index_end_entry(ix, log_index, 0);
}

void index_set_today(struct index *ix, int32_t day)
{
    struct index_op op = call(CHANGE_TODAY, day, bytes_of(NULL, 0));
    index_apply(ix, &op);
}

void index_set_tables(struct index *ix, const struct lookup *tables)
{
    struct index_op op = call(CHANGE_TABLES, 0, bytes_of(NULL, 0));
    const struct lookup *retained = lookup_retain(tables);
    buf_put(&ix->core.next_tables, &retained, sizeof retained);
    apply_or_defer(ix, &op);
}

void index_set_now(struct index *ix, int64_t now)
{
    ix->minute = (uint32_t)(now / 60);
}

void index_set_watches(struct index *ix, const struct index_watch *watches, size_t n)
{
    struct buf list = {0};
    for (size_t i = 0; i < n; i++) {
        buf_put_bytes(&list, watches[i].name);
        buf_put_bytes(&list, watches[i].text);
    }
    struct index_op op = call(CHANGE_WATCHES, 0, buf_bytes(&list));
    index_apply(ix, &op);
    buf_free(&list);
}

uint64_t index_watch_pushed(const struct index *ix)
{
    return ix->core.watches.pushed;
}

void index_set_changed_ms(struct index *ix, msec_t time_ms)
{
    if (time_ms > ix->core.watches.changed_ms)
        ix->core.watches.changed_ms = time_ms;
}

void index_set_transitions_max(struct index *ix, uint64_t n)
{
    watches_set_transitions_max(&ix->core, n);
}

void index_prefetch(const struct index *ix, one_id member, enum index_hint hint)
{
    if (hint == INDEX_HINT_FIRST)
        ids_prefetch_slot(&ix->core.ids, member);
    else
        ids_prefetch_member(&ix->core.ids, member);
}

uint64_t index_applied(const struct index *ix)
{
    return ix->applied;
}

void index_expire(struct index *ix, int32_t today)
{
    struct index_op op = call(CHANGE_EXPIRE, today, bytes_of(NULL, 0));
    index_apply(ix, &op);
}

void index_keep(struct index *ix, const struct index_definition *definitions, size_t n)
{
    struct kept_list *wanted = kept_list_new();
    for (size_t i = 0; i < n; i++) {
        kept_list_add_expr(wanted, definitions[i].expr);
        kept_list_add_measure(wanted, definitions[i].measure);
    }
    if (writer_enter(ix)) {
        kept_set(&ix->core, wanted);
        return;
    }
    kept_list_free(ix->wanted);
    ix->wanted = wanted;
}

bool index_publish(struct index *ix)
{
    if (ix->mode == WRITER_IDLE)
        return true;
    if (!writer_catch_up(ix))
        return false;
    gate_write_end(&ix->gate);
    ix->mode = WRITER_IDLE;
    return true;
}

enum index_scrubbed index_scrub(struct index *ix, uint32_t *cursor, bool force)
{
    return writer_catch_up(ix) ? core_scrub(&ix->core, cursor, force) : INDEX_SCRUB_MORE;
}

bool index_has_stale_files(const struct index *ix)
{
    return atomic_load(&ix->has_stale_files);
}

void index_get_stats(const struct index *ix, struct index_stats *out)
{
    out->members = ix->core.ids.n_live;
    out->bytes = sizeof *ix + __atomic_load_n(&ix->core.mem.bytes, __ATOMIC_RELAXED) +
                 kept_bytes(&ix->core) + remembered_bytes(ix->core.remembered) +
                 ix->pending.bytes.cap + ix->recent.list.bytes.cap;
}
