/* POST /v1/tables/{table}/imports, and the part that its preview shares. The errand's thread reads
 * a batch, and the loop sends it. */
#include "errand.h"

#include <base/coded.h>
#include <formats/codes.h>
#include <proto/grant.h>

/* --- the trial and the writing --- */

static void go_on(struct errand *a);

static void read_batch(struct errand *a)
{
    lookup_load_read(&a->load);
}

static void on_answer(void *errand, const struct oneid_result *r)
{
    struct errand *a = errand;
    lookup_load_take(&a->load, r);
    go_on(a);
}

static void go_on(struct errand *a)
{
    struct lookup_load *l = &a->load;
    if (a->is_cancelled) {
        errand_abandon(a);
        return;
    }
    if (lookup_load_must_read(l)) {
        if (errand_work(a, read_batch, go_on))
            return;
        lookup_load_fail(l, ONEID_ERR_NOMEM, a->err.msg);
    } else if (!lookup_load_rests(l)) {
        exchange_charge(a->x, 1);
        enum oneid_code code = oneid_then(lookup_load_ask(l, exchange_client(a->x)), on_answer, a);
        if (code == ONEID_OK)
            return;
        lookup_load_fail(l, code, oneid_error_text());
    }
    a->on_loaded(a);
}

void errand_try_rows(struct errand *a, void (*then)(struct errand *a))
{
    a->text_max = ERRAND_TEXT_MAX;
    a->on_loaded = then;
    lookup_load_open(&a->load, &a->table, a->replaces);
    go_on(a);
}

/* --- the readers --- */

static void ask_readers(struct errand *a);

static void on_readers(void *errand, const struct oneid_result *r)
{
    struct errand *a = errand;
    lookup_readers_take(&a->readers, r);
    ask_readers(a);
}

static void ask_readers(struct errand *a)
{
    struct oneid_call *call = lookup_readers_ask(&a->readers, exchange_gateway(a->x)->client);
    if (call && oneid_then(call, on_readers, a) == ONEID_OK)
        return;
    if (call)
        lookup_readers_give_up(&a->readers);
    a->on_loaded(a);
}

void errand_find_readers(struct errand *a, void (*then)(struct errand *a))
{
    a->on_loaded = then;
    lookup_readers_open(&a->readers, &a->load, exchange_gateway(a->x)->config,
                        errand_may_read(a) && !grant_hides(a->grant),
                        (exchange_source(a->x)->rights & SOURCE_MANAGE) != 0);
    ask_readers(a);
}

/* --- the import --- */

/* ENDS. */
static void refuse_rows(struct errand *a)
{
    char message[400];
    const struct lookup_refusal *first = a->load.refusals;
    struct emit e = emit_begin(exchange_out(a->x));
    (void)snprintf(message, sizeof message,
                   CODED_AROUND(table_file_refused, (2),
                                "nothing was changed, because line %llu is refused: %s"),
                   (unsigned long long)first->line, first->why.reason);
    emit_object(&e, "error");
    emit_string(&e, "code", "invalid");
    codes_emit_string(&e, "message", message);
    emit_end(&e);
    lookup_load_emit(&e, &a->load);
    emit_end(&e);
    errand_close(a);
    exchange_send(a->x, 400, EXCHANGE_JSON);
}

/* ENDS. */
static void answer(struct errand *a)
{
    const struct lookup_load *l = &a->load;
    if (l->failure != ONEID_OK) {
        char why[sizeof l->why + 120];
        enum oneid_code code = l->failure;
        (void)snprintf(why, sizeof why, "%s%s", l->why,
                       lookup_load_may_have_changed(l)
                           ? CODED(table_file_in_part, "; the table may have a part of "
                                                       "the file, so import it again")
                           : "");
        errand_close(a);
        exchange_fail_call(a->x, code, why);
    } else if (l->refused > 0) {
        refuse_rows(a);
    } else {
        struct emit e = emit_begin(exchange_out(a->x));
        lookup_load_emit(&e, l);
        emit_end(&e);
        errand_close(a);
        exchange_send(a->x, 200, EXCHANGE_JSON);
    }
}

static void take_map(struct errand *a)
{
    if (a->err.code == ERR_OK && a->mapping.len == 0)
        (void)error_set(&a->err, ERR_INVALID, "mapping: missing; the preview proposes one");
    if (a->err.code == ERR_OK)
        (void)errand_take_map(a, a->mapping, false);
}

static void reopen(struct errand *a)
{
    (void)errand_reopen(a);
    take_map(a);
}

/* From here on it does not matter whether the client stays: half a file would be worse. */
static void write_rows(struct errand *a)
{
    if (a->err.code != ERR_OK) {
        errand_fail(a);
        return;
    }
    a->outlasts_client = true;
    a->on_loaded = answer;
    lookup_load_begin_writing(&a->load);
    go_on(a);
}

static void on_tried(struct errand *a)
{
    if (!lookup_load_is_good(&a->load))
        answer(a);
    else if (!errand_work(a, reopen, write_rows))
        errand_fail(a);
}

static void begin(struct errand *a)
{
    if (a->err.code != ERR_OK)
        errand_fail(a);
    else
        errand_try_rows(a, on_tried);
}

void imports_run_table(struct exchange *x)
{
    static const struct errand_kind KIND = {.prepare = take_map, .begin = begin};
    errand_start(exchange_alloc(x, sizeof(struct errand)), x, &KIND);
}
