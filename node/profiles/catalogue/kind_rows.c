/* The kinds of coupon, at shard 0. They stand beside the directory's entries, with changes of their
 * own, so that gateways copy no kinds and routers no accounts. Each change moves its kind to the
 * row of the next change. A kind is never removed.
 *
 *   'K' 'c'                  u8 form, and the varints of struct kinds_head
 *   'K' 'c' 'n' name         u8 form, and the varints of struct kind_name
 *   'K' 'c' 'v' be64 change  u8 form, CouponKind */
#include "stocks.h"

#include <base/arena_must.h>
#include <cluster/generation.h>
#include <cluster/rules.h>
#include <proto/coupon_kind.h>
#include <proto/versions.h>

#include <assert.h>

enum { ROW_VERSION = 1, PAGE_BYTES = 256 << 10, PAGE_CHANGES = 8192 };
enum { OF_COUPONS = 'c', BY_NAME = 'n', BY_CHANGE = 'v' };

struct kinds_head {
    uint64_t changes, serials;
    uint64_t open; /* kinds that have neither been ended nor shrunk */
    uint64_t bytes, open_bytes;
};

/* A claim reads only this small row. */
struct kind_name {
    uint64_t change, serial, stock;
};

/* --- rows --- */

/* `part` 0: the head. */
static struct bytes key_of(struct machine *m, uint8_t part, struct bytes rest)
{
    buf_reset(&m->key);
    buf_put_u8(&m->key, KIND_DIRECTORY);
    buf_put_u8(&m->key, OF_COUPONS);
    if (part)
        buf_put_u8(&m->key, part);
    buf_put(&m->key, rest.data, rest.len);
    return buf_bytes(&m->key);
}

static struct bytes key_of_change(struct machine *m, uint64_t change)
{
    (void)key_of(m, BY_CHANGE, bytes_of(NULL, 0));
    buf_put_be64(&m->key, change);
    return buf_bytes(&m->key);
}

/* False: there is no row, and the numbers are unchanged. */
static bool get_numbers(struct machine *m, struct bytes key, uint64_t *const *numbers, size_t n)
{
    struct bytes row;
    if (!store_get(m->o.store, key, &row))
        return false;
    struct reader r = reader_of(row);
    (void)reader_u8(&r);
    for (size_t i = 0; i < n; i++)
        *numbers[i] = reader_varint(&r);
    if (!machine_knows_row(m, row, ROW_VERSION, "kinds of coupon") || !r.ok)
        machine_damaged(m, "kinds of coupon");
    return true;
}

static void put_numbers(struct machine *m, struct bytes key, const uint64_t *numbers, size_t n)
{
    buf_reset(&m->row);
    buf_put_u8(&m->row, ROW_VERSION);
    for (size_t i = 0; i < n; i++)
        buf_put_varint(&m->row, numbers[i]);
    store_put(m->o.store, key, buf_bytes(&m->row));
}

static struct kinds_head get_head(struct machine *m)
{
    struct kinds_head h = {0};
    (void)get_numbers(m, key_of(m, 0, bytes_of(NULL, 0)),
                      (uint64_t *[]){&h.changes, &h.serials, &h.open, &h.bytes, &h.open_bytes}, 5);
    return h;
}

static bool get_name(struct machine *m, struct bytes name, struct kind_name *n)
{
    return coupon_kind_is_name(name) &&
           get_numbers(m, key_of(m, BY_NAME, name),
                       (uint64_t *[]){&n->change, &n->serial, &n->stock}, 3);
}

/* In the scratch arena. NULL: a later change has moved its kind. */
static Oneid__V1__CouponKind *get_change(struct machine *m, uint64_t change)
{
    struct bytes row;
    struct error err;
    Oneid__V1__CouponKind *k = NULL;
    if (!store_get(m->o.store, key_of_change(m, change), &row))
        return NULL;
    if (row.len > 0 && machine_knows_row(m, row, ROW_VERSION, "kind of coupon"))
        k = generated_unpack(&oneid__v1__coupon_kind__descriptor,
                             bytes_of(row.data + 1, row.len - 1), &m->scratch, &err);
    if (!k)
        machine_damaged(m, "kind of coupon");
    return k;
}

static Oneid__V1__CouponKind *find(struct machine *m, const char *name)
{
    struct kind_name n;
    if (!get_name(m, bytes_of_str(name), &n))
        return NULL;
    Oneid__V1__CouponKind *k = get_change(m, n.change);
    if (!k)
        machine_damaged(m, "name of a kind of coupon");
    return k;
}

static size_t size_of(const Oneid__V1__CouponKind *k)
{
    return k ? protobuf_c_message_get_packed_size(&k->base) : 0;
}

static bool is_open(const Oneid__V1__CouponKind *k)
{
    return k && !k->ended_day && !k->shrunk;
}

/* `old` NULL: the kind is new. */
static void put_kind(struct machine *m, const Oneid__V1__CouponKind *old,
                     const Oneid__V1__CouponKind *k)
{
    struct kinds_head h = get_head(m);
    struct kind_name n;
    assert(!old || old->serial == k->serial);
    if (get_name(m, bytes_of_str(k->name), &n))
        store_del(m->o.store, key_of_change(m, n.change));
    h = (struct kinds_head){h.changes + 1, h.serials + !old, h.open + is_open(k) - is_open(old),
                            h.bytes + size_of(k) - size_of(old),
                            h.open_bytes + is_open(k) * size_of(k) - is_open(old) * size_of(old)};
    uint64_t stock = !k->claim || !is_open(k) ? 0
                     : k->claim->limited      ? k->claim->stock
                                              : UINT64_MAX;
    put_numbers(m, key_of(m, 0, bytes_of(NULL, 0)),
                (uint64_t[]){h.changes, h.serials, h.open, h.bytes, h.open_bytes}, 5);
    put_numbers(m, key_of(m, BY_NAME, bytes_of_str(k->name)),
                (uint64_t[]){h.changes, k->serial, stock}, 3);
    buf_reset(&m->row);
    buf_put_u8(&m->row, ROW_VERSION);
    generated_pack(&k->base, &m->row);
    store_put(m->o.store, key_of_change(m, h.changes), buf_bytes(&m->row));
}

/* --- reading --- */

bool kind_rows_find(struct machine *m, struct bytes name, uint32_t *serial, uint64_t *stock)
{
    struct kind_name n;
    if (!get_name(m, name, &n))
        return false;
    *serial = (uint32_t)n.serial;
    *stock = n.stock;
    return true;
}

static enum error_code refuse_shared_name(const char *name, struct error *err)
{
    return error_set(err, ERR_CONFLICT,
                     CODED(coupon_name_shared,
                           "a kind of coupon and a counter with 'coupon' cannot "
                           "both be called '%s'; choose another name"),
                     name);
}

static void count_column(void *n, const struct schema_column *c)
{
    (void)c;
    ++*(size_t *)n;
}

/* Otherwise its coupons would fit no order any more. */
static enum error_code keep_columns(struct machine *m, const struct schema *next, struct error *err)
{
    const uint64_t changes = machine_schema(m)->has_copied_tables ? get_head(m).changes : 0;
    enum error_code rc = ERR_OK;
    for (uint64_t change = 1; change <= changes && rc == ERR_OK; change++) {
        const struct arena_mark mark = arena_mark(&m->scratch);
        const Oneid__V1__CouponKind *k = get_change(m, change);
        size_t before = 0, after = 0;
        /* That holds from the day after its last coupon. */
        if (k && !coupon_kind_is_due_to_shrink(k, m->today + COUPON_KIND_KEPT_DAYS)) {
            coupon_kind_columns(k, machine_schema(m), count_column, &before);
            coupon_kind_columns(k, next, count_column, &after);
        }
        if (after < before)
            rc = error_set(err, ERR_CONFLICT,
                           CODED(coupon_kind_needs_column,
                                 "the kind of coupon '%s' tests a column that would be lost: keep "
                                 "the column and its 'for' until those coupons have expired"),
                           k->name);
        arena_rewind(&m->scratch, mark);
    }
    return rc;
}

enum error_code kind_rows_check_schema(struct machine *m, const struct schema *s, struct error *err)
{
    struct kind_name n;
    for (size_t i = 0; i < s->n_traits; i++) {
        if (s->traits[i].coupon && get_name(m, bytes_of_str(s->traits[i].name), &n))
            return refuse_shared_name(s->traits[i].name, err);
    }
    return keep_columns(m, s, err);
}

/* NULL: `out` has the refusal. */
static void *take_content(struct machine *m, const struct command *c,
                          const ProtobufCMessageDescriptor *type, struct reply *out)
{
    struct error err;
    if (!m->map || machine_rules(m) < RULES_ACCOUNT) {
        reply_fail(out, ERR_CONFLICT, "only shard 0 has the kinds of coupon, from rules 25");
        return NULL;
    }
    ProtobufCMessage *content = generated_unpack(type, c->content, &m->scratch, &err);
    if (content && content->n_unknown_fields == 0)
        return content;
    reply_fail(out, ERR_INVALID, "content: expected a message of coupon_kinds.proto");
    return NULL;
}

static void list_changes(struct machine *m, const Oneid__V1__CouponKindSync *q,
                         Oneid__V1__CouponKindChanges *page)
{
    uint64_t changes = get_head(m).changes;
    page->kinds = arena_must(&m->scratch, COUPON_KINDS_PAGE_MAX * sizeof *page->kinds);
    page->generation = generation_of_epoch(m->map->epoch);
    page->from_start = q->generation != page->generation || q->after > changes;
    page->after = page->from_start ? 0 : q->after;
    uint64_t last = changes - page->after > PAGE_CHANGES ? page->after + PAGE_CHANGES : changes;
    for (size_t size = 0;
         page->after < last && size < PAGE_BYTES && page->n_kinds < COUPON_KINDS_PAGE_MAX;) {
        Oneid__V1__CouponKind *k = get_change(m, ++page->after);
        if (k)
            page->kinds[page->n_kinds++] = k;
        size += size_of(k);
    }
    page->more = page->after < changes;
}

void kind_rows_read(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                    struct reply *out)
{
    const Oneid__V1__CouponKindSync *q =
        take_content(m, c, &oneid__v1__coupon_kind_sync__descriptor, out);
    uint64_t taken[COUPON_KINDS_PAGE_MAX];
    Oneid__V1__CouponKindChanges page = {GENERATED(coupon_kind_changes), .taken = taken};
    struct buf rows = {0};
    (void)now_ms;
    if (!q)
        return;
    for (; page.n_taken < q->n_stocks_of && page.n_taken < COUPON_KINDS_PAGE_MAX; page.n_taken++)
        taken[page.n_taken] = stocks_taken_of_kind(m, q->stocks_of[page.n_taken]);
    if (q->n_stocks_of == 0)
        list_changes(m, q, &page);
    generated_pack(&page.base, &rows);
    reply_copy(out, &out->rows, &rows, arena);
    out->catalogue = m->catalogue->version;
    buf_free(&rows);
}

/* --- writing --- */

static bool is_same(const Oneid__V1__CouponKind *a, const Oneid__V1__CouponKind *b)
{
    struct buf one = {0}, other = {0};
    generated_pack(&a->base, &one);
    generated_pack(&b->base, &other);
    bool is = bytes_equal(buf_bytes(&one), buf_bytes(&other));
    buf_free(&one);
    buf_free(&other);
    return is;
}

static enum error_code admit(const Oneid__V1__CouponKindChange *c, const Oneid__V1__CouponKind *old,
                             const Oneid__V1__CouponKind *k, struct error *err)
{
    if (old && !is_open(old))
        return error_set(
            err, ERR_CONFLICT,
            CODED(coupon_kind_is_over, "the kind '%s' has ended; define one with another name"),
            k->name);
    if (c->compares && c->replaces == 0 && old)
        return error_set(err, ERR_CONFLICT,
                         CODED(coupon_kind_exists, "the kind '%s' exists; choose another name"),
                         k->name);
    if (c->compares && c->replaces != (old ? old->version : 0))
        return error_set(
            err, ERR_CONFLICT,
            CODED(coupon_kind_changed, "the kind '%s' has changed meanwhile: read it again"),
            k->name);
    if (old && old->fixed &&
        (old->off != k->off || old->percent != k->percent || strcmp(old->gift, k->gift) != 0 ||
         old->days != k->days || old->first_day != k->first_day || old->last_day != k->last_day))
        return error_set(err, ERR_CONFLICT,
                         CODED(coupon_kind_fixed,
                               "the kind '%s' has been given, so its value and 'valid' are fixed; "
                               "define one with another name"),
                         k->name);
    return ERR_OK;
}

static enum error_code find_room(const struct kinds_head *h, const Oneid__V1__CouponKind *old,
                                 const Oneid__V1__CouponKind *k, struct error *err)
{
    if (!old && h->serials >= COUPON_SERIAL_MAX)
        return error_set(err, ERR_CONFLICT,
                         CODED(coupon_serials_used, "the cluster has defined %d kinds of coupon, "
                                                    "which is the most; use one of them again"),
                         COUPON_SERIAL_MAX);
    if (!old && h->open >= COUPON_KINDS_MAX)
        return error_set(err, ERR_TOO_LARGE,
                         CODED(coupon_kinds_full,
                               "the cluster has %d kinds of coupon that have not "
                               "ended, which is the limit; end some"),
                         COUPON_KINDS_MAX);
    if (size_of(k) <= size_of(old))
        return ERR_OK;
    /* Ending more kinds would not help here, so this comes first. */
    if (h->bytes + size_of(k) - size_of(old) > COUPON_KINDS_KEPT_BYTES_MAX)
        return error_set(
            err, ERR_CONFLICT,
            CODED(coupon_kinds_kept_too_large,
                  "with those that have ended, all kinds of coupon take at most %d MiB; "
                  "shorten the lists of the others, or wait until %d days after an ended kind's "
                  "last coupon"),
            COUPON_KINDS_KEPT_BYTES_MAX >> 20, COUPON_KIND_KEPT_DAYS);
    if (h->open_bytes + size_of(k) - size_of(old) > COUPON_KINDS_BYTES_MAX)
        return error_set(
            err, ERR_TOO_LARGE,
            CODED(coupon_kinds_too_large,
                  "the kinds of coupon that have not ended take at most %d MiB; shorten their "
                  "lists, or end some"),
            COUPON_KINDS_BYTES_MAX >> 20);
    return ERR_OK;
}

static void sign(struct machine *m, const Oneid__V1__CouponKindChange *c, Oneid__V1__CouponKind *k)
{
    k->version = get_head(m).changes + 1;
    k->changed_ms = m->clock;
    k->author = c->author;
}

/* A repeated definition changes nothing, so a retry needs no id. */
static enum error_code define(struct machine *m, const Oneid__V1__CouponKindChange *c,
                              struct error *err)
{
    Oneid__V1__CouponKind k = *c->define;
    if (coupon_kind_check(&k, err) != ERR_OK)
        return err->code;
    const struct schema_trait *t = schema_trait_by_name(m->o.schema, bytes_of_str(k.name));
    const Oneid__V1__CouponKind *old = find(m, k.name);
    const struct kinds_head h = get_head(m);
    if (t && t->coupon)
        return refuse_shared_name(k.name, err);
    k.serial = old ? old->serial : (uint32_t)h.serials + 1;
    k.fixed = old && old->fixed;
    k.shrunk = k.lost_lists = false;
    k.ended_day = 0;
    k.taken = 0;
    if (old) {
        /* Only a retry of the first definition has the same salt. */
        bool is_retry = k.salt == old->salt || !c->compares || c->replaces != 0;
        k.salt = old->salt;
        k.version = old->version;
        k.changed_ms = old->changed_ms;
        k.author = old->author;
        if (is_retry && is_same(old, &k))
            return ERR_OK;
    }
    sign(m, c, &k);
    if (admit(c, old, &k, err) != ERR_OK || find_room(&h, old, &k, err) != ERR_OK ||
        schema_take_built_in(m, BUILT_IN_COUPON, err) != ERR_OK)
        return err->code;
    put_kind(m, old, &k);
    return ERR_OK;
}

static enum error_code end(struct machine *m, const Oneid__V1__CouponKindChange *c,
                           struct error *err)
{
    const Oneid__V1__CouponKind *old = find(m, c->end);
    if (!old)
        return error_set(err, ERR_NOT_FOUND,
                         CODED(no_such_coupon_kind, "there is no kind of coupon '%s'"), c->end);
    if (m->today <= 0)
        return error_set(err, ERR_BUSY, "shard 0 has not logged its first day yet");
    if (c->compares && is_open(old) && machine_rules(m) >= RULES_ONE_MODEL &&
        version_compare(c->replaces + 1, old->version, err) != ERR_OK)
        return err->code;
    Oneid__V1__CouponKind k = *old;
    k.ended_day = m->today;
    sign(m, c, &k);
    if (is_open(old))
        put_kind(m, old, &k);
    return ERR_OK;
}

static void fix(struct machine *m, const Oneid__V1__CouponKind *old)
{
    Oneid__V1__CouponKind k = *old;
    k.fixed = true;
    if (!old->fixed)
        put_kind(m, old, &k);
}

/* An old order's correction must find its coupon again, so the salt and the days stay too. */
static void shrink(struct machine *m, const Oneid__V1__CouponKind *old)
{
    Oneid__V1__CouponKind k = *old;
    k.shrunk = true;
    k.lost_lists = k.n_products + k.n_shops + k.n_shop_columns > 0;
    k.text = NULL;
    k.n_products = k.n_shops = k.n_shop_columns = 0;
    k.claim = NULL;
    if (coupon_kind_is_due_to_shrink(old, m->today))
        put_kind(m, old, &k);
}

static void change_each(struct machine *m, char *const *names, size_t n,
                        void (*change)(struct machine *m, const Oneid__V1__CouponKind *old))
{
    for (size_t i = 0; i < n; i++) {
        struct arena_mark mark = arena_mark(&m->scratch);
        const Oneid__V1__CouponKind *old = find(m, names[i]);
        if (old)
            change(m, old);
        arena_rewind(&m->scratch, mark);
    }
}

void kind_rows_set(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out)
{
    struct error err;
    const Oneid__V1__CouponKindChange *change =
        take_content(m, c, &oneid__v1__coupon_kind_change__descriptor, out);
    if (!change)
        return;
    change_each(m, change->fix, change->n_fix, fix);
    change_each(m, change->shrink, change->n_shrink, shrink);
    if ((change->define && define(m, change, &err) != ERR_OK) ||
        (change->end[0] && end(m, change, &err) != ERR_OK))
        reply_fail_copy(out, err.code, err.msg, arena);
    else
        *out = (struct reply){.status = REPLY_OK};
}
