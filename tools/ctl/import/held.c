#include "held.h"

#include <client/row_holds.h>

#include <inttypes.h>
#include <stdio.h>

static uint32_t begin_import(void *held)
{
    struct feeder *f = ((struct held_import *)held)->feeder;
    (void)feeder_begin_import(f);
    while (f->import.is_waiting)
        (void)oneid_poll(f->plan.client, -1);
    return f->import.id;
}

static void end_put(struct held_import *h, enum oneid_code code, const char *text)
{
    if (code != ONEID_OK)
        feeder_fail(h->feeder, h->file_place + holding_first_line(h->batch), code, text);
    h->batch = NULL;
}

static void on_answer(void *held, const struct oneid_result *r)
{
    struct held_import *h = held;
    if (oneid_result_code(r) == ONEID_OK && !holding_answer(h->batch, client_held_rows(r)))
        end_put(h, ONEID_ERR_INTERNAL, HOLDING_MALFORMED);
    else
        end_put(h, oneid_result_code(r), oneid_result_text(r));
}

static bool put(void *held, struct holding_batch *b, struct bytes request)
{
    struct held_import *h = held;
    struct oneid_client *client = h->feeder->plan.client;
    while (!feeder_has_room(h->feeder) && !h->feeder->failure) /* the client has no more places */
        (void)oneid_poll(client, -1);
    if (h->feeder->failure)
        return false;
    h->batch = b;
    enum oneid_code code = oneid_then(client_put_rows(client, request), on_answer, h);
    if (code != ONEID_OK)
        end_put(h, code, oneid_error_text());
    while (h->batch)
        (void)oneid_poll(client, -1);
    return !h->feeder->failure;
}

struct envelope_cluster held_begin(struct held_import *h, struct feeder *f, uint64_t file_place)
{
    h->feeder = f;
    h->file_place = file_place;
    return (struct envelope_cluster){.ctx = h, .import = begin_import, .put = put};
}

void held_end(struct held_import *h, const struct holding *of_file)
{
    h->rows += of_file->rows;
    if (of_file->waits > 0)
        h->waiting_line = of_file->waiting_line;
    h->waits += of_file->waits;
}

void held_summarize(const struct held_import *h)
{
    if (h->rows > 0)
        (void)printf("held: %" PRIu64
                     " row%s; an item counts once its order has come and is paid\n",
                     h->rows, h->rows == 1 ? "" : "s");
    if (h->waits > 0)
        (void)printf("waits: %" PRIu64 " time%s, last in line %" PRIu64
                     ", an order's lines could not follow its items; send a snapshot of both "
                     "tables (docs/reference/holds.md#items-that-wait)\n",
                     h->waits, h->waits == 1 ? "" : "s", h->waiting_line);
}

void held_emit(const struct held_import *h, struct emit *e)
{
    if (h->rows > 0)
        emit_unsigned(e, "held", h->rows);
    if (h->waits > 0)
        emit_unsigned(e, "waits", h->waits);
}
