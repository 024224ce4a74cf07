#include <proto/coupon_kinds.h>

#include <cluster/gift.h>
#include <cluster/schema.h>

#include <assert.h>
#include <stdlib.h>

struct coupon_kind_place {
    Oneid__V1__CouponKind *kind; /* NULL: the copy lacks it. protobuf-c has allocated it */
};

static void free_kind(Oneid__V1__CouponKind *k)
{
    if (k)
        protobuf_c_message_free_unpacked(&k->base, NULL);
}

void coupon_kinds_close(struct coupon_kinds *c)
{
    for (uint32_t serial = 1; serial <= c->last_serial; serial++)
        free_kind(c->by_serial[serial].kind);
    free(c->by_serial);
    free(c->by_name);
    buf_free(&c->to_fix);
    *c = (struct coupon_kinds){0};
}

static Oneid__V1__CouponKind *at_serial(const struct coupon_kinds *c, uint32_t serial)
{
    return serial > 0 && serial <= c->last_serial ? c->by_serial[serial].kind : NULL;
}

/* `*at` gets the name's place in `by_name`, or the place where it belongs. */
static Oneid__V1__CouponKind *at_name(const struct coupon_kinds *c, struct bytes name, uint32_t *at)
{
    uint32_t low = 0, high = c->n;
    while (low < high) {
        *at = low + (high - low) / 2;
        Oneid__V1__CouponKind *k = c->by_serial[c->by_name[*at]].kind;
        int order = bytes_compare(bytes_of_str(k->name), name);
        if (order == 0)
            return k;
        if (order < 0)
            low = *at + 1;
        else
            high = *at;
    }
    *at = low;
    return NULL;
}

static void make_room(struct coupon_kinds *c, uint32_t serial)
{
    if (serial >= c->capacity) {
        uint32_t capacity = 2 * serial;
        c->by_serial = realloc(c->by_serial, capacity * sizeof *c->by_serial);
        c->by_name = realloc(c->by_name, capacity * sizeof *c->by_name);
        if (!c->by_serial || !c->by_name)
            abort(); /* a router keeps nothing that could be lost */
        memset(c->by_serial + c->capacity, 0, (capacity - c->capacity) * sizeof *c->by_serial);
        c->capacity = capacity;
    }
    if (serial > c->last_serial)
        c->last_serial = serial;
}

static Oneid__V1__CouponKind *copy_of(const Oneid__V1__CouponKind *k)
{
    struct buf packed = {0};
    generated_pack(&k->base, &packed);
    Oneid__V1__CouponKind *copy = oneid__v1__coupon_kind__unpack(NULL, packed.len, packed.data);
    buf_free(&packed);
    if (!copy)
        abort();
    return copy;
}

bool coupon_kinds_put(struct coupon_kinds *c, const Oneid__V1__CouponKind *k)
{
    uint32_t at;
    Oneid__V1__CouponKind *old = at_serial(c, k->serial);
    if (k->serial == 0 || k->serial > COUPON_SERIAL_MAX ||
        !coupon_kind_is_name(bytes_of_str(k->name)) ||
        at_name(c, bytes_of_str(k->name), &at) != old)
        return false;
    make_room(c, k->serial);
    if (!old) {
        memmove(c->by_name + at + 1, c->by_name + at, (c->n++ - at) * sizeof *c->by_name);
        c->by_name[at] = k->serial;
    }
    c->by_serial[k->serial].kind = copy_of(k);
    free_kind(old);
    assert(c->n <= c->last_serial);
    return true;
}

static const Oneid__V1__CouponKind *note_miss(struct coupon_kinds *c,
                                              const Oneid__V1__CouponKind *found)
{
    c->must_wait |= !found && !c->is_fresh;
    return found;
}

const Oneid__V1__CouponKind *coupon_kinds_at(const struct coupon_kinds *c, uint32_t serial)
{
    return at_serial(c, serial);
}

const Oneid__V1__CouponKind *coupon_kinds_by_name(struct coupon_kinds *c, struct bytes name)
{
    uint32_t at;
    return c ? note_miss(c, at_name(c, name, &at)) : NULL;
}

const Oneid__V1__CouponKind *coupon_kinds_by_serial(struct coupon_kinds *c, uint32_t serial)
{
    return c ? note_miss(c, at_serial(c, serial)) : NULL;
}

const Oneid__V1__CouponKind *coupon_kinds_to_give(struct coupon_kinds *c, struct bytes name)
{
    const Oneid__V1__CouponKind *k = coupon_kinds_by_name(c, name);
    if (!k || k->fixed || k->ended_day || c->is_trial)
        return k;
    c->must_wait = true;
    for (struct reader r = reader_of(buf_bytes(&c->to_fix)); reader_left(&r) > 0;) {
        if (reader_u32(&r) == k->serial)
            return k;
    }
    buf_put_u32(&c->to_fix, k->serial);
    return k;
}

bool coupon_kinds_has_rule(const struct schema_event *e, struct bytes kind, int32_t today)
{
    for (size_t i = 0; i < e->n_earn; i++) {
        const struct gift *g = e->earn[i].gift;
        if (g && g->kind == GIFT_COUPON && bytes_equal(g->name, kind) && e->earn[i].until >= today)
            return true;
    }
    return false;
}
