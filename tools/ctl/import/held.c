#include "held.h"

#include "session.h"

#include <base/text.h>
#include <client/row_holds.h>
#include <importer/key_notes.h>
#include <importer/reconcile.h>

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

static enum error_code claim_key(struct oneid_client *client, const struct column_map *map,
                                 struct key_notes_plan plan, struct error *err)
{
    struct key_notes_claim claim = {.map = map};
    struct key_notes notes = {0};
    plan.claims = &claim;
    plan.n_claims = 1;
    enum error_code rc = map->hold[0] ? key_notes_claim(client, &plan, &notes, err) : ERR_OK;
    buf_free(&notes.value);
    return rc;
}

/* Not earlier, because a mapping that has sent nothing may still be corrected. */
static void note_key(struct held_import *h)
{
    struct error err;
    if (h->has_noted_key || h->feeder->failure)
        return;
    h->has_noted_key = true;
    const struct key_notes_plan plan = {.replaces = h->has_new_key};
    if (claim_key(h->feeder->plan.client, h->map, plan, &err) != ERR_OK)
        feeder_stop(h->feeder, h->file_place + 1, ONEID_ERR_UNAVAILABLE, err.msg);
}

static bool put(void *held, struct holding_batch *b, struct bytes request)
{
    struct held_import *h = held;
    struct oneid_client *client = h->feeder->plan.client;
    while (!feeder_has_room(h->feeder) && !h->feeder->failure) /* the client has no more places */
        (void)oneid_poll(client, -1);
    note_key(h);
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

static uint64_t place_of(void *held, uint64_t line)
{
    return ((const struct held_import *)held)->file_place + line;
}

void held_begin(struct held_import *h, struct table *t, struct feeder *f, uint64_t file_place)
{
    const struct envelope_cluster cluster = {.ctx = h, .import = begin_import, .put = put};
    h->feeder = f;
    h->map = &t->map;
    h->file_place = file_place;
    h->orphans.place_of = place_of;
    h->orphans.ctx = h;
    if (t->envelope) {
        envelope_use_cluster(t->envelope, cluster);
        envelope_holding(t->envelope)->orphans = &h->orphans;
    } else if (export_holds_apply(t)) {
        export_holds_open(&h->export, t, cluster);
    } else if (t->map.hold && t->map.hold[0]) {
        note_key(h);
    }
}

void held_end(struct held_import *h, const struct table *t)
{
    const struct holding *of_file =
        t->envelope ? envelope_holding(t->envelope) : &h->export.holding;
    h->rows += of_file->rows;
    if (of_file->waits > 0)
        h->waiting_place = h->file_place + of_file->waiting_line;
    h->waits += of_file->waits;
    export_holds_close(&h->export);
}

/* With the first one's place as `line`. */
static struct csv_join_count count_orphans(const struct holding_orphans *all)
{
    struct csv_join_count n = {0};
    for (const struct holding_orphan *o = all->slots; o < all->slots + HOLDING_ORPHANS; o++) {
        if (o->check && (n.rows++ == 0 || o->place < n.line))
            n.line = o->place;
    }
    return n;
}

void held_summarize(const struct held_import *h, show_effects_line_cb show_place, const void *ctx)
{
    struct csv_join_count orphans = count_orphans(&h->orphans);
    if (h->rows > 0)
        (void)printf("held: %" PRIu64
                     " row%s; an item counts once its order has come and is paid\n",
                     h->rows, text_plural(h->rows));
    if (h->waits > 0) {
        (void)printf("waits: %" PRIu64 " time%s, last in ", h->waits, text_plural(h->waits));
        show_place(ctx, h->waiting_place);
        (void)puts(", an order's lines could not follow its items; send a snapshot or an export of "
                   "both tables (docs/reference/holds.md#items-that-wait)");
    }
    if (orphans.rows > 0) {
        (void)printf("no_order: items lack at least %" PRIu64 " order%s, first in ", orphans.rows,
                     text_plural(orphans.rows));
        show_place(ctx, orphans.line);
        (void)puts("; import the orders too, or correct 'match' under 'items'");
    }
}

void held_emit(const struct held_import *h, struct emit *e)
{
    uint64_t orphans = count_orphans(&h->orphans).rows;
    if (h->rows > 0)
        emit_unsigned(e, "held", h->rows);
    if (h->waits > 0)
        emit_unsigned(e, "waits", h->waits);
    if (orphans > 0)
        emit_unsigned(e, "no_order", orphans);
}

enum error_code held_check_key(struct oneid_client *client, const struct column_map *map,
                               const struct options *o, struct error *err)
{
    if (o->new_key)
        complain("warning: orders under a former key still count, until you undo or cancel them");
    return claim_key(client, map, (struct key_notes_plan){.replaces = o->new_key, .is_trial = true},
                     err);
}

enum error_code held_check(struct table *t, bool is_preview, struct error *err)
{
    if (!t->envelope && (t->items || t->map.n_row_id > 0) && t->map.hold[0] && !t->as_of)
        complain("warning: without --as-of, 'hold' is not filled, and a feed cannot follow these "
                 "orders' items; give the time of the export (docs/reference/holds.md#exports)");
    if (!t->envelope || !t->map.hold[0])
        return reconcile_pass(t, err);
    struct holding_orphans orphans = {0};
    struct holding *h = envelope_holding(t->envelope);
    h->orphans = &orphans;
    enum error_code rc = reconcile_pass(t, err);
    h->orphans = NULL;
    struct csv_join_count n = count_orphans(&orphans);
    if (h->has_forgotten)
        complain("warning: the held rows exceed 256 MiB, so the file's totals may lack some lines; "
                 "the import itself joins them all");
    else if (rc == ERR_OK && is_preview && n.rows > 0)
        complain("note: items lack at least %" PRIu64
                 " order%s in this file, first in line %" PRIu64 "; check 'match' under 'items'",
                 n.rows, text_plural(n.rows), n.line);
    return rc;
}
