#include <importer/lookup_load.h>

#include <base/coded.h>
#include <base/hash.h>
#include <client/tables.h>
#include <formats/codes.h>
#include <formats/table_rows.h>
#include <importer/feeder.h>

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

enum { PAGE_KEYS = TABLE_READ_MAX / 2 }; /* the longest keys of a page fit one write */

void lookup_load_open(struct lookup_load *l, struct table *file, bool replaces)
{
    assert(file->map.into);
    l->file = file;
    l->into = file->map.into;
    l->replaces = file->map.clears_empty = replaces;
    l->keys.memory_max = l->names.memory_max = file->tally.memory_max;
    l->hash = l->into->id;
}

void lookup_load_close(struct lookup_load *l)
{
    tally_close(&l->keys);
    tally_close(&l->names);
    lookup_batch_close(&l->batch);
    buf_free(&l->gaps);
    buf_free(&l->packed);
    buf_free(&l->cursor);
}

void lookup_load_fail(struct lookup_load *l, enum oneid_code code, const char *why)
{
    l->stage = LOOKUP_RESTING;
    l->failure = code;
    (void)snprintf(l->why, sizeof l->why, "%s", why);
}

static void fail_with(struct lookup_load *l, const struct error *err)
{
    lookup_load_fail(l, err->code == ERR_NOMEM ? ONEID_ERR_NOMEM : ONEID_ERR_INVALID, err->msg);
}

static void refuse(struct lookup_load *l, uint64_t line, const struct complaint *why)
{
    if (l->refused < LOOKUP_REFUSALS_MAX)
        l->refusals[l->refused] = (struct lookup_refusal){line, *why};
    l->refused++;
}

/* --- reading --- */

static uint64_t hash_key(const char *key)
{
    return csv_key_hash(bytes_of_str(key));
}

static uint32_t rows_max(const struct lookup_load *l)
{
    return l->into->lat ? TABLE_PLACES_MAX : TABLE_ROWS_MAX;
}

static void refuse_size(struct lookup_load *l)
{
    struct error err;
    (void)error_set(
        &err, ERR_TOO_LARGE,
        CODED(file_passes_table_rows,
              "the table would have more than %d rows; leave some out, or remove old ones"),
        (int)rows_max(l));
    fail_with(l, &err);
}

/* False: an earlier row has its key. */
static bool note_key(struct lookup_load *l, const Oneid__V1__TableRow *row, uint64_t line)
{
    struct error err;
    struct complaint why = {0};
    uint64_t key = hash_key(row->key), first = tally_count(&l->keys, key);
    if (l->is_writing)
        return first >> 32 == (uint32_t)line;
    buf_reset(&l->packed);
    generated_pack(&row->base, &l->packed);
    uint64_t hash = hash64(buf_bytes(&l->packed));
    if (first == 0) {
        l->hash = hash_u64(l->hash + hash);
        if (++l->rows > rows_max(l))
            refuse_size(l);
        else if (tally_raise(&l->keys, key, line << 32 | (uint32_t)hash, &err) != ERR_OK)
            fail_with(l, &err);
    } else if ((uint32_t)first == (uint32_t)hash) {
        l->repeated++;
    } else {
        (void)snprintf(why.reason, sizeof why.reason,
                       CODED(table_key_twice,
                             "line %" PRIu64 " has this key too, with other values; remove one "
                             "row, or skip the column that differs"),
                       first >> 32);
        refuse(l, line, &why);
    }
    return first == 0;
}

/* Stored orders may have a row's name where others have its key. The name then gets a twin of the
 * row, unless two rows have that name. The trial only counts the names. NULL: there is none. */
static const Oneid__V1__TableRow *twin_of(struct lookup_load *l, const Oneid__V1__TableRow *row)
{
    const struct csv_keys used = l->file->past ? l->file->past->used : (struct csv_keys){0};
    struct error err;
    uint64_t n_rows;
    l->twin = *row;
    l->twin.key = NULL;
    l->twin.cells = l->twin_cells;
    l->twin.n_cells = 0;
    for (size_t i = 0; i < row->n_cells; i++) {
        if (strcmp(row->cells[i]->name, l->into->columns[TABLE_NAME_COLUMN].name) == 0)
            l->twin.key = row->cells[i]->clears ? NULL : row->cells[i]->text;
        else
            l->twin_cells[l->twin.n_cells++] = row->cells[i];
    }
    if (!l->twin.key || l->twin.n_cells == 0)
        return NULL;
    const uint64_t name = hash_key(l->twin.key);
    if (l->is_writing)
        return tally_count(&l->names, name) == 1 && !tally_count(&l->keys, name) ? &l->twin : NULL;
    if (used.n > 0 && bsearch(&name, used.hashes, used.n, sizeof name, csv_compare_key_hashes) &&
        tally_add(&l->names, name, &n_rows, &err) != ERR_OK)
        fail_with(l, &err);
    return NULL;
}

/* After a refusal nothing is tried, and the rest is only read for more of them. */
static void add_waiting(struct lookup_load *l)
{
    for (size_t i = 0; i < 2 && l->refused == 0 && lookup_load_must_read(l); i++) {
        if (!l->waiting[i])
            continue;
        if (!lookup_batch_has_room(&l->batch, l->waiting[i]))
            l->stage = LOOKUP_SENDING;
        else if (lookup_batch_add(&l->batch, l->waiting[i], l->waiting_line))
            l->waiting[i] = NULL;
        else
            lookup_load_fail(l, ONEID_ERR_NOMEM, COMPLAINT_NO_MEMORY);
    }
}

static void end_file(struct lookup_load *l)
{
    l->has_read_all = true;
    l->stage = l->refused > 0 ? LOOKUP_RESTING : LOOKUP_SENDING;
    if (l->refused == 0 && l->rows == 0)
        lookup_load_fail(
            l, ONEID_ERR_INVALID,
            CODED(table_file_empty, "the file has no row with a key; check its sheet"));
}

static void read_row(struct lookup_load *l)
{
    struct csv_row row;
    struct complaint why;
    struct error err;
    const struct csv_event *e = NULL;
    enum csv_status status = table_read(l->file, true, &row, &e, &why);
    if (status == CSV_WAIT) {
        if (table_fill(l->file, &err) != ERR_OK)
            fail_with(l, &err);
    } else if (status == CSV_FAILED) {
        (void)error_set(&err, ERR_INVALID, "line %" PRIu64 ": %s", row.line, why.reason);
        fail_with(l, &err);
    } else if (status == CSV_END) {
        end_file(l);
    } else if (status == CSV_REFUSED) {
        refuse(l, row.line, &why);
    } else if (e->is_left_out) {
        l->left_out += !l->is_writing;
    } else if (note_key(l, &e->lookups->row, row.line) && lookup_load_must_read(l)) {
        l->waiting[0] = &e->lookups->row;
        l->waiting[1] = twin_of(l, &e->lookups->row);
        l->waiting_line = row.line;
        add_waiting(l);
    }
}

void lookup_load_read(struct lookup_load *l)
{
    assert(lookup_load_must_read(l));
    lookup_batch_clear(&l->batch);
    add_waiting(l);
    while (lookup_load_must_read(l))
        read_row(l);
}

/* --- requests --- */

/* The number of the file follows from its rows, so that the next import of these rows ends one that
 * was stored in part. */
struct oneid_call *lookup_load_ask(struct lookup_load *l, struct oneid_client *c)
{
    assert(!lookup_load_rests(l) && !lookup_load_must_read(l));
    if (l->stage == LOOKUP_MEASURING)
        return tables_ask_sizes(c, 0);
    if (l->stage == LOOKUP_LISTING) {
        char *name = (char *)(uintptr_t)l->into->columns[TABLE_NAME_COLUMN].name;
        const Oneid__V1__TableQuery q = {GENERATED(table_query), .limit = PAGE_KEYS,
                                         .cursor = binary_of_bytes(buf_bytes(&l->cursor)),
                                         .columns = &name, .n_columns = 1};
        return tables_ask(c, l->into->name, &q, 0);
    }
    Oneid__V1__TableWrite write = lookup_batch_write(&l->batch);
    if (l->stage == LOOKUP_PROBING) {
        write.rows = (Oneid__V1__TableRow **)(void *)l->gaps.data;
        write.n_rows = l->gaps.len / sizeof(void *);
    }
    write.trial = !l->is_writing;
    write.more = l->is_writing && !l->has_read_all;
    write.file = l->is_writing ? l->hash | 1 : 0;
    write.stage = l->is_writing ? hash_u64(l->file->run) | 1 : 0;
    write.staged_before = l->written;
    write.awaits = l->stage == LOOKUP_AWAITING;
    write.n_rows = write.awaits ? 0 : write.n_rows;
    return tables_ask_write(c, l->into->name, &write, 0);
}

static void take_sizes(struct lookup_load *l, const Oneid__V1__TableSizes *sizes)
{
    for (size_t i = 0; i < sizes->n_tables; i++) {
        l->bytes += (int64_t)sizes->tables[i]->bytes;
        if (strcmp(sizes->tables[i]->name, l->into->name) == 0)
            l->old_rows = sizes->tables[i]->rows;
    }
    l->copied_bytes = (int64_t)sizes->copied_bytes;
    l->stage = LOOKUP_READING;
}

static bool has_only_new_keys(struct lookup_load *l)
{
    struct csv_keys used = l->file->past ? l->file->past->used : (struct csv_keys){0};
    if (l->counts.added < l->rows || l->names.used > 0)
        return false;
    for (size_t i = 0; i < used.n; i++) {
        if (tally_count(&l->keys, used.hashes[i]) > 0)
            return false;
    }
    return l->old_rows + used.n > 0;
}

/* A trial sees one batch, so the sum of the file is judged here. */
static void end_trial(struct lookup_load *l)
{
    struct error err;
    const struct lookup_counts *n = &l->counts;
    bool are_all_full = l->grown > 0 && l->grown > ((int64_t)TABLES_MIB_MAX << 20) - l->bytes;
    bool is_copy_full = l->grown_copied > 0 &&
                        l->grown_copied > ((int64_t)TABLES_COPIED_MIB_MAX << 20) - l->copied_bytes;
    l->stage = LOOKUP_RESTING;
    l->has_only_new_keys = has_only_new_keys(l);
    if (l->old_rows + n->added > rows_max(l) + n->removed) {
        refuse_size(l);
    } else if (are_all_full || is_copy_full) {
        (void)error_set(
            &err, ERR_TOO_LARGE,
            are_all_full
                ? CODED(file_passes_table_bytes,
                        "all tables would have more than %d MiB; leave out rows or long columns")
                : CODED(file_passes_copied_bytes,
                        "the tables that queries join would have more than %d MiB, with the values "
                        "of the last seven days; leave out rows or long columns"),
            are_all_full ? TABLES_MIB_MAX : TABLES_COPIED_MIB_MAX);
        fail_with(l, &err);
    }
}

static void end_page(struct lookup_load *l)
{
    if (l->cursor.len > 0)
        l->stage = LOOKUP_LISTING;
    else if (l->is_writing)
        l->stage = LOOKUP_READING;
    else
        end_trial(l);
}

static void take_page(struct lookup_load *l, const Oneid__V1__TablePage *page)
{
    buf_reset(&l->cursor);
    buf_put(&l->cursor, page->next.data, page->next.len);
    lookup_batch_clear(&l->batch);
    for (size_t i = 0; i < page->n_rows; i++) {
        const Oneid__V1__TableRow gone = {GENERATED(table_row), .key = page->rows[i]->key,
                                          .removed = true};
        if (tally_count(&l->keys, hash_key(gone.key)) == 0 &&
            tally_count(&l->names, hash_key(gone.key)) != 1 &&
            !lookup_batch_add(&l->batch, &gone, 0)) {
            lookup_load_fail(l, ONEID_ERR_NOMEM, COMPLAINT_NO_MEMORY);
            return;
        }
    }
    if (l->batch.n > 0)
        l->stage = LOOKUP_REMOVING;
    else
        end_page(l);
}

static void count(struct lookup_load *l, const Oneid__V1__TableWritten *w)
{
    struct lookup_counts *n = &l->counts;
    n->added += w->added;
    n->changed += w->changed;
    n->unchanged += l->stage == LOOKUP_SENDING ? w->unchanged : 0;
    n->removed += w->removed;
    n->older += w->older;
    l->grown += w->grown_bytes;
    l->grown_copied += w->grown_copied_bytes;
    for (size_t i = 0; i < w->n_columns; i++) {
        const struct schema_column *c = schema_column_by_name(l->into, bytes_of_str(w->columns[i]));
        n->columns |= c ? UINT64_C(1) << (c - l->into->columns) : 0;
    }
    l->version = l->is_writing ? w->version : 0;
}

static void end_batch(struct lookup_load *l)
{
    if (!l->has_read_all)
        l->stage = LOOKUP_READING;
    else if (l->is_writing)
        l->stage = l->is_staged ? LOOKUP_AWAITING : LOOKUP_RESTING;
    else if (l->replaces)
        l->stage = LOOKUP_LISTING;
    else
        end_trial(l);
}

static bool is_mapped(const struct column_map *m, const struct schema_column *cell)
{
    for (size_t i = 0; i < m->n_columns; i++) {
        if (m->columns[i].cell == cell)
            return true;
    }
    return false;
}

/* Returns their number. */
static size_t find_gaps(struct lookup_load *l, const struct schema_column *column)
{
    const Oneid__V1__TableWrite all = lookup_batch_write(&l->batch);
    size_t n = is_mapped(&l->file->map, column) ? all.n_rows : 0;
    buf_reset(&l->gaps);
    for (size_t i = 0; i < n; i++) {
        const Oneid__V1__TableCell *c = table_rows_cell(all.rows[i], column->name);
        if (!c || c->clears)
            buf_put(&l->gaps, (const void *)&all.rows[i], sizeof(void *));
    }
    return l->gaps.len / sizeof(void *);
}

/* The cluster only counts the new rows of a write. So unless all are new, those with a gap are
 * tried alone, for each column from `first` on. */
static void probe(struct lookup_load *l, size_t first, bool are_all_new)
{
    for (l->probed = first; l->probed < l->into->n_columns; l->probed++) {
        size_t n = find_gaps(l, &l->into->columns[l->probed]);
        if (n > 0 && !are_all_new) {
            l->stage = LOOKUP_PROBING;
            return;
        }
        l->new_without[l->probed] += n;
    }
    end_batch(l);
}

static void take_written(struct lookup_load *l, const Oneid__V1__TableWritten *w)
{
    if (l->stage == LOOKUP_PROBING) {
        l->new_without[l->probed] += w->added;
        probe(l, l->probed + 1, false);
        return;
    }
    count(l, w);
    l->written += l->is_writing;
    l->is_staged = w->staged > 0;
    if (l->stage == LOOKUP_REMOVING)
        end_page(l);
    else if (!l->is_writing && w->added > 0)
        probe(l, 0, w->added == l->batch.n);
    else
        end_batch(l);
}

static void take_failure(struct lookup_load *l, const struct oneid_result *r)
{
    enum oneid_code code = oneid_result_code(r);
    struct complaint why = {0};
    size_t i;
    const char *reason = lookup_batch_blame(&l->batch, oneid_result_text(r), &i);
    if (l->stage != LOOKUP_SENDING || l->is_writing || i == l->batch.n ||
        code != ONEID_ERR_INVALID) {
        lookup_load_fail(l, code, reason[0] ? reason : oneid_code_text(code));
        return;
    }
    (void)snprintf(why.reason, sizeof why.reason, "%s", reason);
    refuse(l, lookup_batch_line(&l->batch, i), &why);
    l->stage = l->has_read_all ? LOOKUP_RESTING : LOOKUP_READING;
}

void lookup_load_take(struct lookup_load *l, const struct oneid_result *r)
{
    if (oneid_result_code(r) != ONEID_OK)
        take_failure(l, r);
    else if (l->stage == LOOKUP_MEASURING)
        take_sizes(l, tables_sizes_of(r));
    else if (l->stage == LOOKUP_LISTING)
        take_page(l, tables_page_of(r));
    else
        take_written(l, tables_written_of(r));
}

/* The old rows go first, because the table may have no room for both. */
void lookup_load_begin_writing(struct lookup_load *l)
{
    assert(lookup_load_is_good(l) && !l->is_writing && l->file->map.into == l->into);
    l->file->map.clears_empty = l->replaces;
    l->stage = l->counts.removed > 0 ? LOOKUP_LISTING : LOOKUP_READING;
    l->counts = (struct lookup_counts){0};
    l->is_writing = true;
    l->has_read_all = false;
}

/* --- JSON --- */

void lookup_emit_columns(struct emit *e, const char *key, const struct schema_table *t,
                         uint64_t columns)
{
    emit_array(e, key);
    for (size_t i = 0; i < t->n_columns; i++) {
        if (columns >> i & 1)
            emit_string(e, NULL, t->columns[i].name);
    }
    emit_end(e);
}

void lookup_load_emit(struct emit *e, const struct lookup_load *l)
{
    emit_string(e, "table", l->into->name);
    emit_unsigned(e, "rows", l->rows);
    emit_unsigned(e, "repeated", l->repeated);
    emit_unsigned(e, "left_out", l->left_out);
    emit_unsigned(e, "refused", l->refused);
    emit_array(e, "refusals");
    for (size_t i = 0; i < l->refused && i < LOOKUP_REFUSALS_MAX; i++) {
        emit_object(e, NULL);
        feeder_emit_refusal(e, l->refusals[i].line, &l->refusals[i].why, bytes_of(NULL, 0));
        emit_end(e);
    }
    emit_end(e);
    if (!lookup_load_is_good(l))
        return;
    emit_unsigned(e, "added", l->counts.added);
    emit_unsigned(e, "changed", l->counts.changed);
    emit_unsigned(e, "unchanged", l->counts.unchanged);
    emit_unsigned(e, "removed", l->counts.removed);
    emit_unsigned(e, "older", l->counts.older);
    lookup_emit_columns(e, "changed_columns", l->into, l->counts.columns);
    emit_object(e, "new_without");
    for (size_t i = 0; i < l->into->n_columns; i++) {
        if (l->new_without[i] > 0)
            emit_unsigned(e, l->into->columns[i].name, l->new_without[i]);
    }
    emit_end(e);
    if (!l->is_writing)
        emit_bool(e, "only_new_keys", l->has_only_new_keys);
    else
        emit_unsigned(e, "version", l->version);
}
