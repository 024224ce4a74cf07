#include <importer/table.h>

#include "change.h"
#include "joiner.h"
#include "opt_out.h"
#include "pause.h"

#include <base/coded.h>
#include <base/clock.h>
#include <base/hash.h>
#include <base/iso_time.h>
#include <formats/csv_lookup.h>
#include <formats/value.h>
#include <importer/balances.h>
#include <importer/export_holds.h>
#include <importer/preview.h>
#include <importer/reconcile.h>
#include <importer/whole.h>
#include <proto/request.h>

#include <inttypes.h>
#include <stdio.h>

static enum csv_status fail(const struct error *err, struct complaint *why)
{
    (void)snprintf(why->reason, sizeof why->reason, "%.190s", err->msg);
    return CSV_FAILED;
}

/* --- a member's best level --- */

/* A grant that has not expired is worth most, then the higher level, then the later end. */
static uint64_t worth_of_grant(const struct table *t, const struct oneid_event *e)
{
    const struct schema *s = t->map.schema;
    int32_t until;
    if (!iso_time_parse_day(bytes_of_str_of(e->grant_until), &until))
        until = INT32_MAX;
    const uint64_t is_valid = until >= clock_day_of_ms(t->begun_ms);
    for (uint64_t i = 0; i < s->n_levels; i++) {
        if (bytes_equal(bytes_of_str_of(e->grant_level), bytes_of_str(s->levels[i].name)))
            return is_valid << 63 | (i + 1) << 32 | (uint64_t)((int64_t)until - INT32_MIN);
    }
    return 1; /* no level */
}

/* The shard knows a list's member by her strongest usable identity and the source. Rows with
 * different times are her history, and do not compete. */
static uint64_t member_of_grant(struct table *t, const struct oneid_event *e)
{
    const struct schema *s = t->map.schema;
    const struct schema_namespace *strongest = NULL;
    uint64_t member = 0;
    arena_reset(&t->arena);
    for (const struct oneid_identity *id = e->ids; id < e->ids + e->n_ids; id++) {
        const struct schema_namespace *ns = schema_namespace_by_name(s, bytes_of_str(id->ns));
        struct bytes normal;
        if ((strongest && strongest->priority <= ns->priority) ||
            csv_identity_problem(s, id, &t->arena, &normal))
            continue;
        strongest = ns;
        member = hash64_seed(normal, ns->id);
    }
    return hash64_seed(bytes_of_str_of(e->time), hash64_seed(bytes_of_str_of(e->source), member));
}

static enum error_code note_grant(struct table *t, const struct oneid_event *e, struct error *err)
{
    t->best_levels.memory_max = t->tally.memory_max;
    return tally_raise(&t->best_levels, member_of_grant(t, e), worth_of_grant(t, e), err);
}

/* --- rows --- */

enum error_code table_fill(struct table *t, struct error *err)
{
    struct bytes piece;
    enum error_code rc = unpack_next(t->input, &piece, err);
    pause_note_read(t, rc == ERR_TIMEOUT);
    if (rc != ERR_OK)
        return rc == ERR_TIMEOUT ? ERR_OK : rc;
    csv_feed(t->csv, piece);
    t->taken += piece.len;
    t->at_end = piece.len == 0;
    tally_reserve(&t->tally, piece.len / 4);
    if (t->reconcile && t->tally.memory_max)
        reconcile_reserve(t->reconcile, piece.len / 4);
    return ERR_OK;
}

static enum csv_status read_event(struct table *t, bool may_wait, struct csv_row *row,
                                  const struct csv_event **event, struct complaint *why)
{
    struct error err;
    uint64_t count = 0;
    enum csv_status status = t->joiner ? joiner_next(t, row, why)
                                       : csv_events_next(t->events, t->csv, may_wait, row, why);
    t->was_read = status == CSV_ROW;
    if (status == CSV_REFUSED && row->is_footer) {
        static const struct csv_event FOOTER = {
            .is_unpaid = true, .is_left_out = true, .is_footer = true};
        *event = &FOOTER;
        return CSV_ROW;
    }
    if (status != CSV_ROW)
        return status;
    const struct csv_event *e = *event = csv_events_read(t->events, row, why);
    if (!e && t->items)
        csv_join_blame(t->join, row, why);
    if (!e)
        return CSV_REFUSED;
    if (e->record && !row->change && tally_add(&t->tally, e->record, &count, &err) != ERR_OK)
        return fail(&err, why);
    if (e->event.grant_replaces && !row->change && note_grant(t, &e->event, &err) != ERR_OK)
        return fail(&err, why);
    if (count < 2)
        return CSV_ROW;
    *why = (struct complaint){0};
    (void)snprintf(why->reason, sizeof why->reason,
                   t->joiner
                       ? CODED(order_number_repeated, "this order is in earlier rows too, and only "
                                                      "those count; give each order its own number")
                       : CODED(order_in_earlier_rows,
                               "this order is in earlier rows too, and only those count; sort the "
                               "file by order number and import it again"));
    return CSV_REFUSED;
}

enum csv_status table_read(struct table *t, bool may_wait, struct csv_row *row,
                           const struct csv_event **event, struct complaint *why)
{
    struct complaint later;
    *event = NULL;
    csv_events_spell(t->events, letter_case_spell, t->letter_case);
    enum csv_status status = read_event(t, may_wait, row, event, why);
    if (t->reconcile && status == CSV_ROW && table_foresees_refusal(t, *event, &later))
        reconcile_add(t->reconcile, row, NULL, &later);
    else if (t->reconcile && status <= CSV_REFUSED)
        reconcile_add(t->reconcile, row, *event, status == CSV_REFUSED ? why : NULL);
    if (t->reconcile && status == CSV_END)
        reconcile_end(t->reconcile);
    return status;
}

/* The id is the row's hash and its number among equal rows. A row that only sets values may apply
 * again, so its id is of the mapping too. Without a time it may also recur with news (a city that
 * changes back), so its id is of this file and day. A level may return at any time, and the shard
 * knows an unchanged one itself, so the id of a grant's row is of this reading. */
static enum error_code name_event(struct table *t, const struct csv_event *row,
                                  struct table_event *out, struct error *err)
{
    struct oneid_event *e = &out->event;
    uint64_t hash = row->hash, count = out->was_begun ? t->pause.count : 0;
    if (!e->name && e->n_counters + e->n_spends == 0) {
        hash ^= t->map_hash ^ (e->grant_replaces ? t->run : e->time.len ? 0 : t->salt);
        out->sequel.mapping = 0;
    }
    if (count == 0 && tally_add(&t->tally, hash, &count, err) != ERR_OK)
        return err->code;
    if (out->is_early)
        t->pause.count = count;
    (void)snprintf(t->message_id, sizeof t->message_id, "csv-%016" PRIx64 "-%" PRIu64, hash, count);
    e->message_id = oneid_str_of(t->message_id);
    out->sequel.row += out->sequel.row ? 2 * count : 0; /* it stays odd */
    out->sequel.adds = e->n_counters + e->n_spends > 0;
    return ERR_OK;
}

#define WORSE_LEVEL                                                                                \
    CODED(level_in_earlier_row, "grant: another row gives this member a better level or a later "  \
                                "end, which counts; give each member one row")

bool table_is_worse_level(const struct complaint *c)
{
    return strcmp(c->reason, WORSE_LEVEL) == 0;
}

/* A member with two cards has two rows, and each would end the other's grant in every import. */
static void keep_best_level(struct table *t, struct table_event *out)
{
    static const struct oneid_str NOTE = {WORSE_LEVEL, sizeof WORSE_LEVEL - 1};
    static const struct complaint WHY = {.reason = WORSE_LEVEL};
    struct oneid_event *e = &out->event;
    if (worth_of_grant(t, e) >= tally_count(&t->best_levels, member_of_grant(t, e)))
        return;
    e->grant_level = e->grant_until = (struct oneid_str){0};
    e->grant_replaces = false;
    e->ignored = &NOTE;
    e->n_ignored = 1;
    out->left_out = &WHY;
}

/* The shard compares the times of two exports, so that the older one changes nothing. */
static void mark_list_row(const struct table *t, struct oneid_event *e)
{
    msec_t ms;
    e->is_listed |= EVENT_IS_LIST_ROW;
    if (!t->as_of || e->name || !iso_time_parse(bytes_of_str(t->as_of), &ms))
        return;
    ms += balances_end_of_day(t->as_of)[0] ? MSEC_PER_DAY - 1 : 0;
    e->sent_us = 1000 * (ms < t->begun_ms ? ms : t->begun_ms);
}

/* Leaves to the sequel what a person gets from one list only. */
static void hold_back_listed(struct table *t, struct table_event *out)
{
    struct oneid_event *e = &out->event;
    e->is_listed |= EVENT_IS_LISTED;
    t->traits.len = t->sets.len = 0;
    for (size_t i = 0; i < e->n_traits; i++)
        buf_put(e->traits[i].type == ONEID_LIST ? &t->sets : &t->traits, &e->traits[i],
                sizeof *e->traits);
    e->traits = (const void *)t->traits.data;
    e->n_traits = t->traits.len / sizeof *e->traits;
    out->sequel.sets = (const void *)t->sets.data;
    out->sequel.n_sets = t->sets.len / sizeof *e->traits;
}

/* Adds `updated` or `original`. With the row's own `original`, it would lose to a wrong version. */
static void rank_version(struct table *t, struct oneid_event *e, const char *name, int64_t value)
{
    struct oneid_value rank = {.name = name, .type = ONEID_INTEGER, .integer = value};
    t->fields.len = 0;
    for (size_t i = 0; i < e->n_fields; i++) {
        if (strcmp(e->fields[i].name, "original") != 0)
            buf_put(&t->fields, &e->fields[i], sizeof rank);
    }
    buf_put(&t->fields, &rank, sizeof rank);
    e->n_fields = t->fields.len / sizeof rank;
    e->fields = (const void *)t->fields.data;
}

/* An item may change while its order's `updated` stays. The later export then wins by its `seq`. */
static void rank_export(struct table *t, struct table_event *out)
{
    struct oneid_event *e = &out->event;
    msec_t ms;
    if (!t->map.event || column_map_find(&t->map, COLUMN_SEQ) ||
        schema_any_field_by_name(t->map.event, bytes_of_str("seq")) ||
        oneid_find_value(e->fields, e->n_fields, "original") ||
        !iso_time_parse(bytes_of_str(t->as_of), &ms))
        return;
    rank_version(t, e, "seq", ms / 1000);
    out->sequel.has_seq = true;
}

/* An original lacks a figure, and must go on losing to complete versions. */
static void date_version(struct table *t, struct oneid_event *e)
{
    struct oneid_value updated = {
        .name = "updated", .type = ONEID_TEXT, .text = oneid_str_of(t->as_of)};
    if (oneid_find_value(e->fields, e->n_fields, "updated") ||
        oneid_find_value(e->fields, e->n_fields, "original"))
        return;
    t->fields.len = 0;
    buf_put(&t->fields, e->fields, e->n_fields++ * sizeof updated);
    buf_put(&t->fields, &updated, sizeof updated);
    e->fields = (const void *)t->fields.data;
}

/* Its value tells this import from an earlier one of the same rows. */
static void add_earn_again(struct table *t, struct oneid_event *e)
{
    struct oneid_value mark = {.name = "earn_again", .type = ONEID_INTEGER, .integer = t->begun_ms};
    t->fields.len = 0;
    buf_put(&t->fields, e->fields, e->n_fields++ * sizeof mark);
    buf_put(&t->fields, &mark, sizeof mark);
    e->fields = (const void *)t->fields.data;
}

static void plan_refund(const struct column_map *m, struct sequel_plan *plan)
{
    plan->key = schema_any_field_by_id(m->event, m->event->key)->name;
    plan->has_seq = column_map_find(m, COLUMN_SEQ) != NULL;
    for (size_t k = 0; k < m->event->n_scopes; k++)
        plan->scopes[k] = m->event->scopes[k].field->name;
}

/* Call it once the row has its id. sequel.c has the reasons. */
static void plan_words(const struct table *t, struct table_event *out)
{
    struct oneid_event *e = &out->event;
    bool is_list = e->time.len == 0;
    e->spares_erased = is_list && !t->map.revives_erased;
    out->sequel.has_words = e->n_consents > 0 || (is_list && e->n_tags_add + e->n_tags_remove > 0);
    if (out->sequel.has_words)
        out->sequel.restating = out->sequel.mapping ? out->sequel.mapping : is_list ? t->run : 0;
}

/* Call it last: the nulls that it adds are no values of the row. */
static enum csv_status state_absences(struct table *t, const struct csv_row *row,
                                      const struct csv_event *e, struct table_event *out,
                                      struct complaint *why)
{
    const bool is_whole = row->change || t->corrected_ms;
    if (!e->record || !out->event.name || out->is_early)
        return CSV_ROW;
    arena_reset(&t->arena);
    bool ok = !is_whole || whole_state(&t->map, !row->change || !row->change->held.keeps_lines,
                                       &t->arena, &out->event);
    if (ok && !e->refunded.name && !e->is_refund &&
        csv_events_is_unrefunded(t->events, row, is_whole))
        ok = whole_end_refund(&t->arena, &out->event);
    if (!ok)
        *why = (struct complaint){.reason = COMPLAINT_NO_MEMORY};
    return ok ? CSV_ROW : CSV_FAILED;
}

/* A replay must not restate a list's words, so their message is the row's only one. */
static enum csv_status finish_change(struct table *t, const struct csv_row *row,
                                     const struct csv_event *e, struct table_event *out,
                                     struct complaint *why)
{
    struct error err;
    if (change_stamp(t, row, e, out, &err) != ERR_OK)
        return fail(&err, why);
    if (row->before && !t->map.tags_again) /* its sets have only their changes */
        out->event.is_listed |= EVENT_IS_LISTED;
    else if (out->event.time.len == 0 && !t->map.tags_again)
        hold_back_listed(t, out);
    plan_words(t, out);
    out->sequel.restating = 0;
    change_mark_cells(t, row, out);
    change_follow_account(t, row, out);
    return state_absences(t, row, e, out, why);
}

enum csv_status table_make_event(struct table *t, const struct csv_row *row,
                                 const struct csv_event *e, bool is_early, struct table_event *out,
                                 struct complaint *why)
{
    struct error err;
    *out = (struct table_event){
        .event = e->event,
        .sequel = {.balances = e->balances,
                   .n_balances = e->n_balances,
                   .as_of = row->change ? NULL : t->as_of,
                   .n_expiring = e->n_expiring,
                   .last_day = e->last_day,
                   .refunded = e->refunded,
                   .refunded_at = e->refunded_at,
                   .returned = e->returned,
                   .n_returned = e->n_returned,
                   .mapping = t->map_hash | 1,
                   .counts = e->event.name || e->event.n_counters + e->event.n_spends > 0},
        .is_unpaid = e->is_unpaid,
        .is_left_out = e->is_left_out,
        .is_record = e->record != 0,
        .is_refund = e->is_refund,
        .had = row->had,
        .n_had = row->n_had,
        .is_update = row->before != NULL,
        .has_unsplit = e->has_unsplit,
        .is_early = is_early,
        .lookups = e->lookups,
        .n_lookups = e->n_lookups,
        .is_lookup = t->map.into != NULL};
    if (out->is_lookup)
        return CSV_ROW;
    if (!row->change)
        pause_recall(t, row, out);
    if (e->is_unpaid && !e->is_footer && !is_early)
        opt_out_plan(t, row, csv_events_read_opt_out(t->events, row), out);
    if (e->is_unpaid)
        return e->is_footer || opt_out_check(t, row, out, why) ? CSV_ROW : CSV_REFUSED;
    if (e->record)
        out->event.keeps = WHOLE_KEEPS_ALL;
    if (e->refunded.name)
        plan_refund(&t->map, &out->sequel);
    if (!is_early && !t->stream && !table_foresees_refusal(t, e, why))
        out->sequel.share = reconcile_share_of(t->events, row);
    if (row->change)
        return finish_change(t, row, e, out, why);
    out->sequel.row =
        e->event.time.len > 0 ? hash64_seed(bytes_of_str_of(e->event.time), e->hash) | 1 : 0;
    if (e->event.time.len == 0)
        mark_list_row(t, &out->event);
    if (e->event.time.len == 0 && !t->map.tags_again)
        hold_back_listed(t, out);
    if (is_early && t->pause.is_original)
        rank_version(t, &out->event, "original", 1);
    else if (e->record && t->corrected_ms) /* new whatever its content, and undoes a void */
        rank_version(t, &out->event, "updated", t->corrected_ms);
    else if (e->record && t->earns_again)
        add_earn_again(t, &out->event);
    else if (e->record && t->as_of && t->items &&
             oneid_find_value(e->event.fields, e->event.n_fields, "updated"))
        rank_export(t, out);
    else if (e->record && t->as_of)
        date_version(t, &out->event);
    if (e->event.grant_replaces)
        keep_best_level(t, out);
    if ((e->event.message_id.len == 0 && name_event(t, e, out, &err) != ERR_OK) ||
        change_name_per_table(t, out, &err) != ERR_OK)
        return fail(&err, why);
    plan_words(t, out);
    return state_absences(t, row, e, out, why);
}

enum csv_status table_next(struct table *t, struct csv_row *row, struct table_event *out,
                           struct complaint *why)
{
    const struct csv_event *e;
    enum csv_status status = table_read(t, true, row, &e, why);
    bool is_early = status == CSV_WAIT && (e = pause_peek(t, row)) != NULL;
    out->was_begun = status == CSV_REFUSED && row->line == t->pause.line;
    if (status == CSV_REFUSED && t->items && row->n_cells > 0 && why->column > 0 &&
        csv_join_item_column(t->join, why->column - 1) > 0)
        why->column = 0; /* the order's line has no such cell */
    if (status == CSV_REFUSED && csv_row_is_item(row))
        opt_out_plan(t, row, NULL, out);
    else if (status == CSV_REFUSED)
        opt_out_plan(t, row,
                     t->was_read ? csv_events_read_opt_out(t->events, row)
                                 : csv_events_salvage_opt_out(t->events, row),
                     out);
    if (status != CSV_ROW && !is_early)
        return status;
    return table_make_event(t, row, e, is_early, out, why);
}

/* --- opening --- */

/* Reads at least `ahead` bytes first. */
static enum error_code find_head(struct table *t, uint64_t ahead, csv_name_cb is_known,
                                 const void *ctx, struct error *err)
{
    struct complaint why;
    enum csv_status status = CSV_WAIT;
    while (status == CSV_WAIT) {
        if (table_fill(t, err) != ERR_OK)
            return err->code;
        if (t->pause.is_on)
            status = pause_find_head(t) ? CSV_ROW : CSV_WAIT;
        else if (t->taken >= ahead || t->at_end)
            status = csv_find_head(t->csv, is_known, ctx, &t->head, &why);
    }
    if (status != CSV_ROW) {
        t->head.cells = NULL;
        return error_set(err, ERR_INVALID, "line %" PRIu64 ": %s", t->head.line, why.reason);
    }
    t->salt = hash_u64(csv_fingerprint(t->csv) + (uint64_t)(clock_wall_ms() / MSEC_PER_DAY));
    if (t->pause.is_on) /* a line or two do not tell one input from another */
        t->salt ^= hash_u64((uint64_t)clock_wall_us());
    return ERR_OK;
}

enum error_code table_find_head(struct table *t, csv_name_cb is_known, const void *ctx,
                                struct error *err)
{
    return find_head(t, TABLE_SAMPLE, is_known, ctx, err);
}

enum error_code table_open(struct table *t, struct unpack *input, bool is_converted,
                           struct schema_version *schema, struct error *err)
{
    bool is_workbook = unpack_is_workbook(input);
    t->input = input;
    t->is_converted = is_converted;
    t->schema = schema_version_keep(schema);
    enum error_code rc =
        csv_open(is_workbook || is_converted || t->envelope ? "utf-8" : NULL, &t->csv, err);
    if (rc == ERR_OK && is_workbook)
        csv_count_rows(t->csv);
    if (rc == ERR_OK)
        csv_unwrap(t->csv, t->envelope);
    return rc;
}

static enum error_code draw_sample(struct table *t, bool is_whole, struct csv_sample *sample,
                                   struct error *err)
{
    enum csv_status status;
    while ((status = csv_sample_take(sample, t->csv)) == CSV_WAIT && is_whole) {
        if (table_fill(t, err) != ERR_OK)
            return err->code;
    }
    if (!is_whole)
        csv_rewind(t->csv);
    return status == CSV_FAILED ? error_set(err, ERR_NOMEM, "out of memory") : ERR_OK;
}

static enum error_code guess(struct table *t, bool is_whole, struct buf *text, const char **notes,
                             char problem[CSV_PROBLEM_MAX], struct error *err)
{
    const struct schema *schema = schema_version_schema(t->schema);
    if (t->into ? find_head(t, TABLE_SAMPLE, csv_lookup_is_familiar, t->into, err)
                : find_head(t, TABLE_SAMPLE, csv_is_familiar, schema, err))
        return err->code;
    if (!t->envelope && !t->into && csv_lacks_head(&t->head, schema)) {
        t->head.cells = NULL;
        return error_set(err, ERR_INVALID,
                         CODED(no_head_line, "no head line; the first row must name the columns"));
    }
    struct csv_sample *sample = csv_sample_open(&t->head);
    if (sample)
        csv_sample_tell(sample, t->labels, t->is_restricted);
    if (sample && t->past)
        csv_sample_tell_past(sample, t->past);
    enum error_code rc =
        sample ? draw_sample(t, is_whole, sample, err) : error_set(err, ERR_NOMEM, "out of memory");
    if (rc == ERR_OK && !(t->into ? csv_lookup_guess(sample, schema, t->into, text, notes, problem)
                                  : csv_guess(sample, schema, t->known, text, notes, problem)))
        rc = error_set(err, ERR_NOMEM, "out of memory");
    csv_sample_close(sample);
    return rc;
}

enum error_code table_guess(struct table *t, struct buf *text, const char **notes,
                            char problem[CSV_PROBLEM_MAX], struct error *err)
{
    return guess(t, false, text, notes, problem, err);
}

enum error_code table_guess_whole(struct table *t, struct buf *text, const char **notes,
                                  char problem[CSV_PROBLEM_MAX], struct error *err)
{
    return guess(t, true, text, notes, problem, err);
}

/* A feed takes either kind of mapping. */
static enum error_code check_into(const struct table *t, struct error *err)
{
    if (t->into && t->map.into != t->into)
        return error_set(
            err, ERR_CONFIG,
            CODED(mapping_of_other_table, "the mapping is not for this table; it needs 'into: %s'"),
            t->into->name);
    if (!t->into && t->map.into && !t->is_of_feed)
        return error_set(err, ERR_CONFIG,
                         CODED(mapping_of_lookup_table,
                               "the mapping fills the table '%s'; use oneidctl table import, or "
                               "the table's own upload"),
                         t->map.into->name);
    return ERR_OK;
}

enum error_code table_take_map(struct table *t, const char *name, struct bytes text,
                               bool for_preview, struct error *err)
{
    enum error_code rc =
        column_map_parse(name, text, schema_version_schema(t->schema), &t->map, err);
    if (rc == ERR_OK)
        rc = check_into(t, err);
    if (rc == ERR_OK && t->envelope && envelope_take_map(t->envelope, &t->map, err) != ERR_OK)
        return error_wrap(err, "%s", name);
    if (rc != ERR_OK || t->head.cells)
        return rc;
    return find_head(t, for_preview ? TABLE_SAMPLE : 0, csv_is_mapped, &t->map, err);
}

/* The router reads the time, in the cluster's zone. */
static enum error_code check_as_of(const struct table *t, bool corrects, struct error *err)
{
    msec_t ms;
    if (!iso_time_parse(bytes_of_str(t->as_of), &ms))
        return error_set(
            err, ERR_USAGE,
            CODED(as_of_malformed, "--as-of: expected a time such as 2024-01-31T06:00:00"));
    if (ms < t->schema->config->earliest_ms || ms > clock_wall_ms() + MSEC_PER_DAY)
        return error_set(
            err, ERR_USAGE,
            CODED(as_of_out_of_range,
                  "--as-of is in the future, or before the schema's `earliest`; give the "
                  "time of the export"));
    if (column_map_find(&t->map, COLUMN_BALANCE) && !column_map_has_key(&t->map))
        return ERR_OK;
    if (corrects && !column_map_find(&t->map, COLUMN_BALANCE))
        return error_set(
            err, ERR_USAGE,
            CODED(correct_excludes_as_of, "--correct dates the rows itself; leave out --as-of"));
    if (!t->envelope && !column_map_has_key(&t->map))
        return error_set(err, ERR_USAGE,
                         CODED(as_of_needs_key, "--as-of dates only balances, and orders with a "
                                                "key; map their number, or leave it out"));
    return ERR_OK;
}

static enum error_code begin_changes(struct table *t, struct error *err)
{
    envelope_bind(t->envelope, t->events);
    if ((t->map.hold[0] || t->map.refunds.match.n > 0) &&
        envelope_bind_hold(t->envelope, change_rank, t, err))
        return err->code;
    if (!t->map.notation.decimal)
        t->map.notation.decimal = '.';
    return ERR_OK;
}

/* A file of a table may come with the mapping of its changes. */
static enum error_code check_export(const struct table *t, struct error *err)
{
    if (t->map.refunds.match.n > 0)
        return error_set(
            err, ERR_CONFIG,
            "'refunds' is for the changes of a database; export the refunds with their "
            "orders' numbers, and remove it");
    if (t->map.message_ids == COLUMN_IDS_PER_TABLE)
        return t->pattern ? ERR_OK : error_set(err, ERR_CONFIG, CHANGE_LACKS_TABLE);
    return t->pattern ? error_set(err, ERR_USAGE, "--table chooses among the tables of --envelope")
                      : ERR_OK;
}

enum error_code table_begin(struct table *t, bool corrects, struct error *err)
{
    if (t->envelope)
        t->head = envelope_head(t->envelope);
    else if (check_export(t, err) != ERR_OK)
        return err->code;
    if (t->map.items.match.n && !t->items && !t->envelope)
        return error_set(
            err, ERR_CONFIG,
            CODED(items_file_missing,
                  "the mapping has 'items', and without them the orders would lack their "
                  "lines; give both files to oneidctl import ORDERS --items ITEMS"));
    if ((t->items || t->sorts) && joiner_open(t, err) != ERR_OK)
        return err->code;
    if (csv_events_open(&t->map, &t->head, &t->events, err) != ERR_OK)
        return err->code;
    if (t->envelope && begin_changes(t, err) != ERR_OK)
        return err->code;
    if (t->as_of && check_as_of(t, corrects, err) != ERR_OK)
        return err->code;
    if (t->earns_again && !column_map_has_key(&t->map))
        return error_set(err, ERR_USAGE,
                         "--earn-again finds orders by their key; map their number");
    if (export_holds_check(t, err) != ERR_OK)
        return err->code;
    if (corrects && !t->envelope && column_map_find(&t->map, COLUMN_UPDATED))
        return error_set(err, ERR_USAGE,
                         CODED(correct_excludes_updated,
                               "--correct takes the place of 'updated'; skip that column for this "
                               "import, and give it only the newest version of each order"));
    t->run = hash_u64((uint64_t)clock_wall_us()) | 1;
    t->begun_ms = clock_wall_ms();
    t->corrected_ms = corrects ? t->begun_ms : 0;
    t->map_hash = column_map_hash(&t->map) + (uint64_t)t->corrected_ms; /* a new mapping */
    return t->joiner ? joiner_load(t, err) : ERR_OK;
}

void table_rewind(struct table *t)
{
    csv_events_rewind(t->events, t->csv);
    joiner_rewind(t);
    tally_close(&t->tally);
}

void table_close(struct table *t)
{
    buf_free(&t->traits);
    buf_free(&t->sets);
    buf_free(&t->fields);
    buf_free(&t->tags);
    buf_free(&t->current);
    arena_close(&t->arena);
    reconcile_close(t->reconcile);
    tally_close(&t->tally);
    tally_close(&t->best_levels);
    csv_events_close(t->events);
    joiner_close(t);
    column_map_close(&t->map);
    csv_close(t->csv);
    schema_version_drop(t->schema);
    *t = (struct table){0};
}
