#include "watch_rows.h"

#include <base/birthday.h>
#include <base/clock.h>
#include <oneid/v1/client.pb-c.h>
#include <proto/generated.h>
#include <proto/rows.h>
#include <proto/watch.h>
#include <segment_index/watch.h>

enum {
    EVENTS_MAX = 10000, /* of one read */
    GATE_MS = 2000,     /* for changes to go into the index */
};

_Static_assert((int)WATCH_NOW == (int)INDEX_WATCH_NOW && (int)WATCH_ALL == (int)INDEX_WATCH_ALL &&
                   (int)WATCH_LISTING == (int)INDEX_WATCH_LISTING &&
                   (int)WATCH_AFTER == (int)INDEX_WATCH_AFTER,
               "a place means the same on the wire and in the index");
_Static_assert((int)ONEID__V1__CAUSE__CAUSE_MERGE == (int)INDEX_CAUSE_MERGE &&
                   (int)ONEID__V1__CAUSE__CAUSE_UNLINK == (int)INDEX_CAUSE_UNLINK &&
                   (int)ONEID__V1__CAUSE__CAUSE_FREE == (int)INDEX_CAUSE_FREE &&
                   (int)ONEID__V1__CAUSE__CAUSE_ERASE == (int)INDEX_CAUSE_ERASE &&
                   (int)ONEID__V1__CAUSE__CAUSE_UNDO == (int)INDEX_CAUSE_UNDO &&
                   (int)ONEID__V1__CAUSE__CAUSE_TABLE == (int)INDEX_CAUSE_TABLE,
               "so does a cause");

struct reading {
    struct index *index;
    const struct command *command;
    shard_id shard; /* whose journal has the transitions */
    struct index_watch_transition *events;
    size_t n;
    struct buf moved;
};

/* --- the answer --- */

/* Packed lists of causes join into one, here and at the router. */
static void put_cause(struct buf *out, const struct index_watch_transition *t)
{
    Oneid__V1__TransitionCause cause = {GENERATED(transition_cause),
                                        .one_id = t->member,
                                        .log_index = t->log_index,
                                        .cause = (Oneid__V1__Cause)t->cause,
                                        .from = t->from,
                                        .to = t->to,
                                        .handover = t->handover},
                               *list = &cause;
    Oneid__V1__TransitionCauses one = {GENERATED(transition_causes), .n_causes = 1,
                                       .causes = &list};
    generated_pack(&one.base, out);
}

static void put_value(struct buf *out, const struct index_watch_value *v)
{
    if (!v->is_present)
        rows_put_none(out);
    else if (v->type == AS_TEXT)
        rows_put_text(out, v->text);
    else if (v->type == AS_DATE)
        rows_put_text(out, bytes_of_str(birthday_text((int32_t)v->number).text));
    else if (v->type == AS_DECIMAL)
        rows_put_decimal(out, v->number);
    else
        rows_put_integer(out, v->number);
}

struct details {
    struct buf packed; /* a TransitionCauses */
    struct buf row;    /* scratch */
};

static void put_values(void *details, const struct index_watch_value *values, size_t n)
{
    struct details *d = details;
    buf_reset(&d->row);
    for (size_t i = 0; i < n; i++)
        put_value(&d->row, &values[i]);
    ProtobufCBinaryData row = {.len = d->row.len, .data = d->row.data};
    Oneid__V1__TransitionCauses one = {GENERATED(transition_causes), .n_values = 1, .values = &row};
    generated_pack(&one.base, &d->packed);
}

static struct watch_row row_of(const struct reading *r, const struct index_watch_transition *t)
{
    return (struct watch_row){r->shard, t->log_index, t->member, t->time_ms, t->enter};
}

/* Leaves the place to the caller. */
static enum error_code pack(struct reading *r, struct arena *arena, struct reply *out,
                            struct error *err)
{
    struct details details = {0};
    struct buf rows = {0};
    enum error_code code = ERR_OK;
    if (r->n > 0 && index_watch_is_of_fields(r->command->name))
        code = index_watch_values(r->index, r->command->name, r->events, r->n,
                                  clock_mono_ms() + GATE_MS, put_values, &details, err);
    for (size_t i = 0; i < r->n; i++) {
        struct watch_row row = row_of(r, &r->events[i]);
        watch_row_put(&rows, &row);
        if (r->events[i].cause != INDEX_CAUSE_NONE)
            put_cause(&details.packed, &r->events[i]);
    }
    *out = (struct reply){.status = REPLY_OK,
                          .rows = arena_copy(arena, buf_bytes(&rows)),
                          .n_rows = (uint32_t)r->n,
                          .content = arena_copy(arena, buf_bytes(&details.packed)),
                          .held = arena_copy(arena, buf_bytes(&r->moved))};
    if (out->rows.len != rows.len || out->content.len != details.packed.len ||
        out->held.len != r->moved.len)
        code = error_set(err, ERR_NOMEM, "no memory left for transitions");
    buf_free(&rows);
    buf_free(&details.packed);
    buf_free(&details.row);
    return code;
}

/* --- members that have moved: a row, the cause, and its two One-IDs --- */

static enum error_code set_moved_apart(struct reading *r, struct error *err)
{
    struct index_range range;
    size_t kept = 0;
    if (r->n == 0 || !index_watch_is_of_fields(r->command->name) || index_slots(r->index) == 0)
        return ERR_OK;
    enum error_code code = index_get_range(r->index, clock_mono_ms() + GATE_MS, &range, err);
    for (size_t i = 0; code == ERR_OK && i < r->n; i++) {
        const struct index_watch_transition t = r->events[i];
        struct watch_row row = row_of(r, &t);
        if (slot_range_has(range.slots, slot_of_one_id(t.member))) {
            r->events[kept++] = t;
            continue;
        }
        watch_row_put(&r->moved, &row);
        buf_put_u8(&r->moved, (uint8_t)t.cause);
        buf_put_varint(&r->moved, t.from);
        buf_put_varint(&r->moved, t.to);
    }
    r->n = kept;
    return code;
}

static enum error_code take_moved(struct reading *r, struct error *err)
{
    struct reader in = reader_of(r->command->content);
    for (struct watch_row row; r->n < r->command->limit && watch_row_next(&in, &row);) {
        struct index_watch_transition *t = &r->events[r->n++];
        *t = (struct index_watch_transition){.log_index = row.log_index,
                                             .member = row.member,
                                             .time_ms = row.time_ms,
                                             .cause = (enum index_cause)reader_u8(&in)};
        t->from = reader_varint(&in);
        t->to = reader_varint(&in);
        r->shard = row.shard;
    }
    if (in.ok && reader_left(&in) == 0 && index_watch_is_of_fields(r->command->name))
        return ERR_OK;
    return error_set(err, ERR_INVALID, "content: expected transitions of a watch on fields");
}

/* --- a read --- */

enum error_code watch_rows_read(struct state *s, const struct command *c, uint64_t undated_ms,
                                struct arena *arena, struct reply *out, struct error *err)
{
    struct reading r = {.index = s->index, .command = c, .shard = s->options.shard};
    struct index_watch_place place = {(enum index_watch_from)c->version, c->cursor, c->profile};
    if (c->version > INDEX_WATCH_AFTER || c->limit == 0 || c->limit > EVENTS_MAX)
        return error_set(err, ERR_INVALID, "expected a place, and a limit of 1 to %d", EVENTS_MAX);
    if (place.from == INDEX_WATCH_NOW && place.member > 0 && undated_ms >= place.member)
        return error_set(err, ERR_TOO_OLD,
                         "it did not answer when the watch began, and has since taken writes "
                         "without knowing the time");
    r.events = arena_alloc(arena, c->limit * sizeof *r.events);
    if (!r.events)
        return error_set(err, ERR_NOMEM, "no memory left for transitions");
    enum error_code code = c->content.len > 0 ? take_moved(&r, err)
                                              : index_watch_read(r.index, c->name, &place, c->limit,
                                                                 clock_mono_ms() + GATE_MS,
                                                                 r.events, &r.n, &place, err);
    if (code == ERR_OK)
        code = set_moved_apart(&r, err);
    if (code == ERR_OK)
        code = pack(&r, arena, out, err);
    out->version = (uint32_t)place.from;
    out->cursor = place.log_index;
    out->profile = place.member;
    buf_free(&r.moved);
    return code;
}
