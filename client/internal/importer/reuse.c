#include "reuse.h"

#include <base/alloc.h>
#include <base/hash.h>
#include <base/iso_time.h>
#include <base/text.h>
#include <client/routes.h>
#include <formats/value.h>
#include <proto/request.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { MINUTE_S = 60, QUARTER_S = 900, ZONES_APART_S = 26 * 3600 };

struct sending {
    const struct sequels *all;
    bool is_insert;
    oneid_cb on_answer;
    void *ctx;
    struct oneid_result *duplicate;
};

/* An entry's row may have come in another zone, or from an export without seconds or hours.
 * A REPLACE gives a row a later time. */
static bool is_other_row(const struct sending *s, const struct oneid_entry *was, msec_t ms,
                         int64_t points)
{
    const int64_t gap = ms / 1000 - was->ts_ms / 1000;
    const bool is_far = llabs(gap) > ZONES_APART_S;
    const bool differs = llabs(points) != llabs(was->amount);
    if (!s->is_insert || oneid_result_event(s->duplicate)->time.len == 0)
        return is_far && differs;
    const bool has_moved = is_far || (llabs(gap) >= MINUTE_S && gap % QUARTER_S != 0 &&
                                      was->ts_ms / 1000 % QUARTER_S != 0);
    return has_moved && (differs || (is_far && gap > 0));
}

/* False: it is a duplicate, or no entry tells. Otherwise `id` is its own. */
static bool name_new_row(const struct sending *s, const struct oneid_statement *all,
                         char id[MESSAGE_ID_MAX])
{
    const struct oneid_event *e = oneid_result_event(s->duplicate);
    const struct oneid_value *points = e->n_counters > 0 ? e->counters : e->spends;
    const struct bytes own = bytes_of_str_of(e->message_id);
    const int len = snprintf(id, MESSAGE_ID_MAX, "reused-%016" PRIx64 "-", hash64(own));
    msec_t ms = e->ts_ms;
    bool has_entry = false;
    if (e->time.len > 0 && !iso_time_parse(bytes_of_str_of(e->time), &ms))
        ms = strtoll(e->time.data, NULL, 10); /* a Unix time, which the mapping has put in ms */
    for (size_t i = 0; all && i < all->n_accounts; i++) {
        const struct oneid_account *a = all->accounts[i];
        const struct oneid_value *v = oneid_find_value(e->counters, e->n_counters, a->counter);
        v = v ? v : oneid_find_value(e->spends, e->n_spends, a->counter);
        for (size_t k = 0; k < a->n_entries; k++) {
            const struct bytes other = bytes_of_str_of(a->entries[k]->message_id);
            if (!bytes_equal(other, own) && !text_begins_with(other, id))
                continue;
            if (!is_other_row(s, a->entries[k], ms, v ? v->integer : 0))
                return false;
            has_entry = true;
        }
    }
    (void)snprintf(id + len, MESSAGE_ID_MAX - (size_t)len, "%" PRId64,
                   e->time.len > 0 ? ms / 1000 : points->integer);
    return has_entry;
}

static void end(struct sending *s, enum oneid_code code)
{
    if (code != ONEID_OK)
        s->all->on_end(s->ctx, NULL, code);
    oneid_result_free(s->duplicate);
    free(s);
}

/* A key that may not read the statement keeps the duplicate, and so does an erased person. */
static void on_statement(void *sending, const struct oneid_result *r)
{
    struct sending *s = sending;
    struct oneid_event e = *oneid_result_event(s->duplicate);
    enum oneid_code code = oneid_result_code(r);
    char id[MESSAGE_ID_MAX];
    if (code == ONEID_ERR_DENIED || code == ONEID_ERR_NOT_FOUND || code == ONEID_ERR_ERASED)
        code = ONEID_OK;
    if (code == ONEID_OK && name_new_row(s, oneid_result_statement(r), id)) {
        e.message_id = oneid_str_of(id);
        code = oneid_then(oneid_ingest(s->all->writer(s->ctx), &e, 0), s->on_answer, s->ctx);
    } else if (code == ONEID_OK) {
        s->on_answer(s->ctx, s->duplicate);
    }
    end(s, code);
}

static void on_sent(void *sending, const struct oneid_result *r)
{
    struct sending *s = sending;
    const uint64_t person = oneid_result_one_id(r);
    if (oneid_result_code(r) != ONEID_OK || !oneid_result_outcome(r)->duplicate || !person) {
        s->on_answer(s->ctx, r);
        end(s, ONEID_OK);
        return;
    }
    s->duplicate = oneid_result_copy(r);
    const enum oneid_code code =
        oneid_result_event(s->duplicate)
            ? oneid_then(oneid_points(client_route(s->all->client, 0), NULL, person, 0),
                         on_statement, s)
            : ONEID_ERR_NOMEM;
    if (code != ONEID_OK)
        end(s, code);
}

enum oneid_code reuse_send(const struct sequels *all, const struct oneid_event *e, bool is_insert,
                           oneid_cb on_answer, void *ctx)
{
    struct sending *s = alloc_or_abort(sizeof *s);
    *s = (struct sending){.all = all, .is_insert = is_insert, .on_answer = on_answer, .ctx = ctx};
    const enum oneid_code code = oneid_then(oneid_ingest(all->writer(ctx), e, 0), on_sent, s);
    if (code != ONEID_OK)
        free(s);
    return code;
}
