#include "opt_out.h"

#include <base/alloc.h>
#include <base/coded.h>
#include <base/hash.h>
#include <formats/value.h>

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* As in rows that come in, a list speaks with each import, and any other row once. */
static uint64_t hash_of(const struct table *t, const struct csv_row *row,
                        const struct oneid_event *no)
{
    uint64_t hash = hash64(row->text);
    if (row->change && row->change->held.check)
        hash = row->change->held.id + (uint64_t)row->change->held.order_ms;
    else if (row->change)
        hash += hash_u64(t->stream->name ? t->stream->offset : 0) + row->change->row;
    else if (!column_map_find(&t->map, COLUMN_TIME) && !column_map_find(&t->map, COLUMN_MESSAGE_ID))
        hash += t->run;
    for (const struct oneid_consent *c = no->consents, *end = c + no->n_consents; c < end; c++)
        hash = hash64_seed(bytes_of_str_of(c->at), hash64_seed(bytes_of_str(c->name), hash));
    return hash;
}

void opt_out_plan(struct table *t, const struct csv_row *row, const struct oneid_event *no,
                  struct table_event *out)
{
    out->sequel = (struct sequel_plan){.is_opt_out = no && no->n_ids > 0};
    if (!out->sequel.is_opt_out)
        return;
    out->event = *no;
    out->event.is_backfill = row->change && row->change->op == ENVELOPE_SNAPSHOT;
    (void)snprintf(t->message_id, sizeof t->message_id, "csv-no-%016" PRIx64, hash_of(t, row, no));
    out->event.message_id = oneid_str_of(t->message_id);
    out->event.spares_erased = true;
}

bool opt_out_check(struct table *t, const struct csv_row *row, const struct table_event *out,
                   struct complaint *why)
{
    if (out->sequel.is_opt_out || out->is_early || !csv_events_has_id_cell(t->events, row) ||
        column_map_accepts(&t->map, "lost_opt_out", NULL))
        return true;
    const struct oneid_event *no = csv_events_read_opt_out(t->events, row);
    if (!no || no->n_ids > 0)
        return true;
    *why = (struct complaint){
        .reason = CODED(opt_out_names_nobody,
                        "the row has an opt-out, but no identity that can be read; correct it")};
    return false;
}

/* Without the look-ups, a new member number would keep the no from the known phone beside it. */
struct search {
    const struct sequels *all;
    oneid_cb on_answer;
    void *ctx;
    struct buf packed;
    struct arena arena;
    struct parcel parcel;
    size_t at; /* the identity that is being looked up */
};

static void search_free(struct search *s)
{
    buf_free(&s->packed);
    arena_close(&s->arena);
    free(s);
}

static void on_resolved(void *search, const struct oneid_result *r);

static enum oneid_code resolve(struct search *s)
{
    return oneid_then(oneid_resolve(s->all->client, &s->parcel.event.ids[s->at], 0), on_resolved,
                      s);
}

/* A look-up that fails must not hold up the no. */
static void on_resolved(void *search, const struct oneid_result *r)
{
    struct search *s = search;
    struct oneid_event e = s->parcel.event;
    enum oneid_code code = oneid_result_code(r);
    if (code == ONEID_ERR_NOT_FOUND && ++s->at < e.n_ids && resolve(s) == ONEID_OK)
        return;
    e.ids += code == ONEID_OK ? s->at : 0;
    e.n_ids = 1;
    if (code != ONEID_ERR_CANCELLED)
        code = oneid_then(oneid_ingest(s->all->writer(s->ctx), &e, 0), s->on_answer, s->ctx);
    if (code != ONEID_OK)
        s->all->on_end(s->ctx, NULL, code);
    search_free(s);
}

enum oneid_code opt_out_send(const struct sequels *all, const struct oneid_event *e,
                             oneid_cb on_answer, void *ctx)
{
    assert(e->n_ids > 0);
    if (e->n_ids == 1)
        return oneid_then(oneid_ingest(all->writer(ctx), e, 0), on_answer, ctx);
    struct search *s = alloc_or_abort(sizeof *s);
    *s = (struct search){.all = all, .on_answer = on_answer, .ctx = ctx};
    parcel_pack(&(struct parcel){.event = *e}, &s->packed);
    enum oneid_code code =
        parcel_unpack(buf_bytes(&s->packed), &s->arena, &s->parcel) ? resolve(s) : ONEID_ERR_NOMEM;
    if (code != ONEID_OK)
        search_free(s);
    return code;
}
