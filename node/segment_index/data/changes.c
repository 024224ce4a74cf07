#include "changes.h"

enum {
    HEAD_KIND = 31,
    HEAD_ON = 32,
    HEAD_EVENT = 64,
    HEAD_MEMBER = 128,
    HEAD_FIELD = HEAD_ON, /* these two in a total */
    HEAD_SAME_NAME = HEAD_EVENT,
    /* Beside the second of an event: two bytes say which fields are present, and not one. */
    SECOND_IS_WIDE = 1 << METRIC_SECOND_BITS,
    TAG_SHIFT = METRIC_SECOND_BITS + 1, /* its tag stands above that */
    KEEP_BYTES = 1 << 20,
    WATCHES_A_CHANGE = 4, /* these two cost about as much as one change */
    ROWS_A_CHANGE = 400,
    BATCH = 32, /* changes whose members are prefetched together */
};

_Static_assert((int)INDEX_WALK_IN < (int)CHANGE_END_ENTRY, "the kinds share five bits");
_Static_assert(EVENT_FIELDS_MAX <= 16, "two bytes say which fields are present");

static void apply_watches(struct core *c, struct bytes text)
{
    struct index_watch list[INDEX_WATCHES_MAX];
    struct reader r = reader_of(text);
    size_t n = 0;
    for (; n < INDEX_WATCHES_MAX && r.ok && reader_left(&r) > 0; n++) {
        list[n].name = reader_bytes(&r);
        list[n].text = reader_bytes(&r);
    }
    watches_set(c, list, n);
}

void change_apply(struct core *c, const struct index_op *op)
{
    switch ((int)op->kind) {
    case CHANGE_END_ENTRY:
        watches_set_now(c, (int64_t)op->name * 60);
        core_end_entry(c, op->member, op->number);
        return;
    case CHANGE_EXPIRE:
        core_expire(c, (int32_t)op->number);
        return;
    case CHANGE_TODAY:
        core_set_today(c, (int32_t)op->number);
        return;
    case CHANGE_WATCHES:
        apply_watches(c, op->text);
        return;
    case CHANGE_TABLES:
        core_advance_tables(c);
        return;
    default:
        core_apply(c, op);
    }
}

uint64_t changes_take_work(struct core *c, uint64_t n)
{
    struct watches *ws = &c->watches;
    const uint64_t rows = ws->rows_read, most = n * ws->n / WATCHES_A_CHANGE;
    const uint64_t evaluations = ws->evaluations < most ? ws->evaluations : most;
    ws->rows_read = ws->evaluations = 0;
    return n + evaluations + rows / ROWS_A_CHANGE;
}

/* --- encoding --- */

static unsigned present_of(const struct index_event *e)
{
    unsigned present = 0;
#pragma GCC unroll 16
    for (unsigned i = 0; i < EVENT_FIELDS_MAX; i++)
        present |= (unsigned)e->fields[i].present << i;
    return present;
}

static void put_event(struct buf *b, const struct index_event *e, unsigned present)
{
    buf_put_zigzag(b, e->day);
    buf_put_zigzag(b, e->count);
    buf_put_u8(b, (uint8_t)present);
    if (present >> 8)
        buf_put_u8(b, (uint8_t)(present >> 8));
    for (; present; present &= present - 1) {
        buf_put_zigzag(b, e->fields[__builtin_ctz(present)].sum);
        buf_put_bytes(b, e->fields[__builtin_ctz(present)].text);
    }
}

static void put_head(struct changes *list, const struct index_op *op, unsigned flags)
{
    bool has_member = op->member != list->member;
    buf_put_u8(&list->bytes,
               (uint8_t)((unsigned)op->kind | flags | (has_member ? HEAD_MEMBER : 0U)));
    if (has_member)
        buf_put_u64(&list->bytes, op->member);
    list->member = op->member;
    list->name = op->name;
}

/* Each event brings some, so they are short. */
static void put_total(struct changes *list, const struct index_op *op)
{
    bool is_same = op->name == list->name;
    put_head(list, op, (op->field ? HEAD_FIELD : 0U) | (is_same ? HEAD_SAME_NAME : 0U));
    if (!is_same)
        buf_put_u32(&list->bytes, op->name);
    if (op->field)
        buf_put_u32(&list->bytes, op->field);
    buf_put_zigzag(&list->bytes, op->number);
}

static bool is_end(const struct index_op *op)
{
    return op->kind == INDEX_FIRST || op->kind == INDEX_LAST;
}

/* A second takes the place of an event's number, and of the text of a first or last. */
void changes_put(struct changes *list, const struct index_op *op)
{
    struct buf *b = &list->bytes;
    bool has_event = op->event && (op->kind == INDEX_EVENT || op->kind == INDEX_LOT ||
                                   op->kind == INDEX_PENDING);
    if (op->kind == INDEX_TOTAL) {
        put_total(list, op);
        return;
    }
    put_head(list, op, (op->on ? HEAD_ON : 0U) | (has_event ? HEAD_EVENT : 0U));
    buf_put_u32(b, op->name);
    const unsigned present = op->kind == INDEX_EVENT && has_event ? present_of(op->event) : 0;
    if (op->kind == INDEX_EVENT && has_event)
        buf_put_zigzag(b, (int64_t)metric_detail_of(op->event->day, op->event->second, 0) |
                              (present >> 8 ? SECOND_IS_WIDE : 0) |
                              (int64_t)op->event->tag << TAG_SHIFT);
    else
        buf_put_zigzag(b, op->number);
    if (is_end(op))
        buf_put_zigzag(b, op->second);
    else
        buf_put_bytes(b, op->text);
    if (has_event)
        put_event(b, op->event, present);
    if (op->kind == INDEX_CROSSED) {
        buf_put_varint(b, op->crossings.begun);
        buf_put_zigzag(b, op->crossings.open);
        buf_put_u64(b, op->crossings.sum);
    }
}

void changes_clear(struct changes *list)
{
    if (list->bytes.cap > KEEP_BYTES)
        buf_free(&list->bytes);
    buf_reset(&list->bytes);
    list->member = 0;
    list->name = 0;
}

/* --- decoding --- */

struct decoder {
    struct reader r;
    one_id member;
    name_id name;
};

struct change {
    struct index_op op;
    struct index_event event;
};

static void get_event(struct reader *r, bool is_wide, struct index_event *e)
{
    e->day = (int32_t)reader_zigzag(r);
    e->count = (int32_t)reader_zigzag(r);
    unsigned present = is_wide ? reader_u16(r) : reader_u8(r);
    for (unsigned i = 0; i < EVENT_FIELDS_MAX; i++) {
        e->fields[i].present = present >> i & 1;
        if (!e->fields[i].present)
            continue;
        e->fields[i].sum = reader_zigzag(r);
        e->fields[i].text = reader_bytes(r);
    }
}

static void get_total(struct decoder *d, uint8_t head, struct index_op *op)
{
    if (!(head & HEAD_SAME_NAME))
        d->name = reader_u32(&d->r);
    *op = (struct index_op){.kind = INDEX_TOTAL, .member = d->member, .name = d->name};
    op->field = head & HEAD_FIELD ? reader_u32(&d->r) : 0;
    op->number = reader_zigzag(&d->r);
}

/* False: the list has ended, or does not decode. */
static bool next_change(struct decoder *d, struct change *out)
{
    struct reader *r = &d->r;
    struct index_op *op = &out->op;
    if (reader_left(r) == 0)
        return false;
    uint8_t head = reader_u8(r);
    if (head & HEAD_MEMBER)
        d->member = reader_u64(r);
    op->kind = (enum index_op_kind)(head & HEAD_KIND);
    if (op->kind == INDEX_TOTAL) {
        get_total(d, head, op);
        return r->ok;
    }
    op->on = head & HEAD_ON;
    op->member = d->member;
    op->name = d->name = reader_u32(r);
    op->number = reader_zigzag(r);
    op->second = is_end(op) ? reader_zigzag(r) : 0;
    op->text = is_end(op) ? bytes_of(NULL, 0) : reader_bytes(r);
    op->event = head & HEAD_EVENT ? &out->event : NULL;
    if (op->event) {
        get_event(r, op->kind == INDEX_EVENT && op->number & SECOND_IS_WIDE, &out->event);
        out->event.tag = op->kind == INDEX_EVENT ? (uint32_t)(op->number >> TAG_SHIFT) : 0;
        out->event.second =
            op->kind == INDEX_EVENT
                ? metric_second_of(out->event.day, (uint64_t)op->number & METRIC_SECOND_MASK)
                : 0;
    }
    if (op->kind == INDEX_CROSSED) {
        op->crossings.begun = reader_varint(r);
        op->crossings.open = reader_zigzag(r);
        op->crossings.sum = reader_u64(r);
    }
    return r->ok;
}

static bool is_other_member(const struct change *batch, size_t i)
{
    return i == 0 || batch[i].op.member != batch[i - 1].op.member;
}

static bool apply_rest(struct core *c, struct decoder *d, uint64_t *applied)
{
    struct change batch[BATCH];
    for (size_t n = BATCH; n == BATCH;) {
        for (n = 0; n < BATCH && next_change(d, &batch[n]); n++) {
            if (is_other_member(batch, n))
                ids_prefetch_slot(&c->ids, batch[n].op.member);
        }
        for (size_t i = 0; i < n; i++) {
            if (is_other_member(batch, i))
                ids_prefetch_member(&c->ids, batch[i].op.member);
        }
        for (size_t i = 0; i < n; i++) {
            change_apply(c, &batch[i].op);
            *applied += change_is_work(&batch[i].op);
        }
    }
    return d->r.ok;
}

bool changes_apply(struct core *c, struct bytes list, uint64_t *applied)
{
    return apply_rest(c, &(struct decoder){.r = reader_of(list)}, applied);
}

bool changes_apply_new(struct core *c, struct bytes list, uint64_t after, uint64_t *applied)
{
    struct decoder d = {.r = reader_of(list)};
    struct change old;
    while (after < c->applied && next_change(&d, &old)) {
        if ((int)old.op.kind == CHANGE_END_ENTRY)
            after = old.op.member;
    }
    return after == c->applied && apply_rest(c, &d, applied);
}
