#include <importer/lookup_queue.h>

#include <base/alloc.h>
#include <base/hash.h>
#include <client/tables.h>
#include <formats/codes.h>
#include <importer/feeder.h>
#include <importer/lookup_batch.h>

#include <stdlib.h>

enum { WAITING_MAX = 16, NAMED_MAX = 1 << 18, NAMED_BYTES_MAX = 16 << 20 };

/* Names are compared by the trial of a write that would replace them. */
enum purpose { WRITES_ROWS, FILLS_NAMES, COMPARES_NAMES };

struct lookup_waiting {
    const struct schema_table *table;
    enum purpose purpose;
    struct lookup_batch batch;
    struct buf tags;  /* of each row, if it writes rows */
    size_t from, end; /* the rows in flight; `end` 0: none were sent yet */
    struct lookup_waiting *next;
};

bool lookup_queue_has_room(const struct lookup_queue *q)
{
    return q->n_waiting < WAITING_MAX;
}

static void drop_first(struct lookup_queue *q)
{
    struct lookup_waiting *w = q->first;
    q->first = w->next;
    q->n_waiting--;
    lookup_batch_close(&w->batch);
    buf_free(&w->tags);
    free(w);
}

/* --- answers --- */

static void give_up_names(struct lookup_queue *q, enum oneid_code code, const char *text)
{
    if (!q->names_problem[0])
        (void)snprintf(q->names_problem, sizeof q->names_problem, "%s",
                       text[0] ? text : oneid_code_text(code));
}

static void end_rows(struct feeder *f)
{
    struct lookup_waiting *w = f->lookups.first;
    for (; w->purpose == WRITES_ROWS && w->from < w->end; w->from++)
        f->plan.on_settled(f->plan.ctx, ((void **)(void *)w->tags.data)[w->from]);
    w->from = w->end;
    w->end = w->batch.n;
    if (w->from == w->batch.n)
        drop_first(&f->lookups);
}

/* A write takes all rows or none. So the rows before a bad one go again, and then that one alone.
 */
static void take_refusal(struct feeder *f, enum oneid_code code, const char *text)
{
    struct lookup_waiting *w = f->lookups.first;
    struct complaint why = {0};
    size_t i;
    const char *reason = lookup_batch_blame(&w->batch, text, &i);
    if (w->end - w->from > 1) {
        w->end = w->from + (i > 0 && i < w->end - w->from ? i : 1);
        return;
    }
    (void)snprintf(why.reason, sizeof why.reason, "%s", reason);
    if (w->purpose != WRITES_ROWS)
        give_up_names(&f->lookups, code, reason);
    else
        feeder_refuse(f, lookup_batch_line(&w->batch, w->from), &why, bytes_of(NULL, 0));
    end_rows(f);
}

static void take_failure(struct feeder *f, enum oneid_code code, const char *text)
{
    struct lookup_waiting *w = f->lookups.first;
    if (w->purpose != WRITES_ROWS)
        give_up_names(&f->lookups, code, lookup_batch_blame(&w->batch, text, &(size_t){0}));
    else
        feeder_fail(f, lookup_batch_line(&w->batch, w->from), code, text);
    w->end = w->batch.n;
    end_rows(f);
}

static void send_next(struct feeder *f);

static void on_written(void *feeder, const struct oneid_result *r)
{
    struct feeder *f = feeder;
    const Oneid__V1__TableWritten *done = tables_written_of(r);
    enum oneid_code code = oneid_result_code(r);
    struct lookup_waiting *w = f->lookups.first;
    bool is_compared_next =
        done && w->purpose == FILLS_NAMES && done->unchanged > 0 && w->end - w->from == w->batch.n;
    if (done && w->purpose == FILLS_NAMES) {
        f->lookups.names_filled += done->added + done->changed;
    } else if (done && w->purpose == COMPARES_NAMES) {
        f->lookups.names_different += done->added + done->changed;
    } else if (done) {
        f->accepted += done->added + done->changed + done->removed;
        f->duplicates += done->unchanged + done->older;
    }
    if (is_compared_next)
        w->purpose = COMPARES_NAMES;
    else if (done)
        end_rows(f);
    else if (code == ONEID_ERR_INVALID)
        take_refusal(f, code, oneid_result_text(r));
    else
        take_failure(f, code, oneid_result_text(r));
    f->n_pending--;
    send_next(f);
    if (f->plan.on_room)
        f->plan.on_room(f->plan.ctx);
}

/* After a failure, later rows must not overtake those that will be sent again. */
static void send_next(struct feeder *f)
{
    for (struct lookup_waiting *w; (w = f->lookups.first);) {
        if (w->purpose != WRITES_ROWS ? f->lookups.names_problem[0] != '\0'
                                      : f->failure != ONEID_OK) {
            take_failure(f, ONEID_ERR_CANCELLED, "");
            continue;
        }
        Oneid__V1__TableWrite write = lookup_batch_write(&w->batch);
        w->end = w->end ? w->end : w->batch.n;
        write.rows += w->from;
        write.n_rows = w->end - w->from;
        write.fills = w->purpose == FILLS_NAMES;
        write.trial = w->purpose == COMPARES_NAMES;
        struct oneid_client *c = f->plan.writer ? f->plan.writer(f->plan.ctx) : f->plan.client;
        enum oneid_code code =
            oneid_then(tables_ask_write(c, w->table->name, &write, 0), on_written, f);
        if (code == ONEID_OK) {
            f->n_pending++;
            return;
        }
        take_failure(f, code, oneid_error_text());
    }
}

/* --- rows in --- */

/* NULL: out of memory. */
static struct lookup_waiting *add(struct lookup_queue *q, const struct csv_lookup *row,
                                  enum purpose purpose, uint64_t line)
{
    struct lookup_waiting **end = &q->first, *w = NULL;
    for (; *end; end = &(*end)->next)
        w = (*end)->table == row->table && (*end)->purpose == purpose ? *end : w;
    if (w && w->end == 0 && lookup_batch_has_room(&w->batch, &row->row))
        return lookup_batch_add(&w->batch, &row->row, line) ? w : NULL;
    w = zalloc_or_abort(sizeof *w);
    *w = (struct lookup_waiting){.table = row->table, .purpose = purpose};
    if (!lookup_batch_add(&w->batch, &row->row, line)) {
        lookup_batch_close(&w->batch);
        free(w);
        return NULL;
    }
    q->n_waiting++;
    return *end = w;
}

/* A key's first name fills its row, and a second one is only compared. False: out of memory. */
static bool add_name(struct lookup_queue *q, const struct csv_lookup *name)
{
    struct error err;
    uint64_t key = hash64_seed(bytes_of_str(name->row.key), name->table->id);
    uint64_t hash = hash64(bytes_of_str(name->row.cells[0]->text)) >> 1 | 1;
    if (q->named.used == NAMED_MAX)
        tally_close(&q->named);
    uint64_t first = tally_count(&q->named, key);
    if (first == hash || first == UINT64_MAX)
        return true;
    return tally_raise(&q->named, key, first ? UINT64_MAX : hash, &err) == ERR_OK &&
           add(q, name, first ? COMPARES_NAMES : FILLS_NAMES, 0);
}

void lookup_queue_fill_names(struct feeder *f, const struct csv_lookup *names, size_t n)
{
    struct lookup_queue *q = &f->lookups;
    bool is_idle = !q->first;
    q->has_names |= n > 0;
    q->named.memory_max = NAMED_BYTES_MAX;
    for (size_t i = 0; i < n && !q->names_problem[0]; i++) {
        if (!add_name(q, &names[i]))
            give_up_names(q, ONEID_ERR_NOMEM, "");
    }
    if (is_idle)
        send_next(f);
}

bool lookup_queue_write(struct feeder *f, const struct csv_lookup *row, uint64_t line, void *tag)
{
    bool is_idle = !f->lookups.first;
    struct lookup_waiting *w = add(&f->lookups, row, WRITES_ROWS, line);
    if (!w) {
        feeder_fail(f, line, ONEID_ERR_NOMEM, "");
        return false;
    }
    buf_put(&w->tags, (const void *)&tag, sizeof tag);
    if (is_idle)
        send_next(f);
    return true;
}

void lookup_queue_resume_names(struct lookup_queue *q)
{
    q->names_problem[0] = '\0';
    tally_close(&q->named);
}

void lookup_queue_emit(struct emit *e, const struct lookup_queue *q)
{
    if (!q->has_names)
        return;
    emit_object(e, "names");
    emit_unsigned(e, "filled", q->names_filled);
    if (q->names_different > 0)
        emit_unsigned(e, "different", q->names_different);
    if (q->names_problem[0])
        codes_emit_string(e, "problem", q->names_problem);
    emit_end(e);
}

void lookup_queue_close(struct lookup_queue *q)
{
    while (q->first)
        drop_first(q);
    tally_close(&q->named);
}
