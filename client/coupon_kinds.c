/* Kinds of coupon (oneid/coupon_kinds.h and client/coupon_kinds.h). */
#include <client/coupon_kinds.h>

#include "client.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/random.h>

static struct oneid_coupon_kind public_kind(struct builder *b, const Oneid__V1__CouponKind *k,
                                            int32_t today)
{
    struct buf json = {0};
    struct emit e = emit_begin_buf(&json);
    coupon_kind_emit_definition(&e, k);
    emit_end(&e);
    const struct oneid_coupon_kind out = {
        .name = k->name,
        .definition = builder_text(b, bytes_of(json.data, json.len - 1)), /* without the newline */
        .taken = k->taken,
        .left = coupon_kind_left(k),
        .serial = k->serial,
        .fixed = k->fixed,
        .ended = coupon_kind_has_ended(k, today)};
    buf_free(&json);
    return out;
}

static enum error_code read_page(struct oneid_result *out, const struct response *r,
                                 struct arena *scratch)
{
    char cursor[16] = "";
    struct error err;
    struct builder *b = &out->memory;
    const Oneid__V1__CouponKindPage *page =
        generated_unpack(&oneid__v1__coupon_kind_page__descriptor, r->rows, &b->overflow, &err);
    (void)scratch;
    if (!page)
        return err.code;
    struct oneid_coupon_kind *to = builder_array(b, page->n_kinds, sizeof *to);
    for (size_t i = 0; to && i < page->n_kinds; i++)
        to[i] = public_kind(b, page->kinds[i], page->today);
    if (page->next)
        (void)snprintf(cursor, sizeof cursor, "%" PRIu32, page->next);
    out->coupon_kinds.page = page;
    out->coupon_kinds.list =
        (struct oneid_coupon_kinds){.kinds = POINTERS_TO(b, to, page->n_kinds),
                                    .n_kinds = page->n_kinds,
                                    .cursor = builder_text(b, bytes_of_str(cursor))};
    return ERR_OK;
}

/* `name` and `message` may be NULL. */
static struct oneid_call *start(struct oneid_client *c, struct input *in, enum request_type type,
                                const char *name, const ProtobufCMessage *message,
                                uint32_t deadline_ms)
{
    static const struct result_type PAGE = {PART_COUPON_KINDS, read_page};
    size_t len = message ? protobuf_c_message_get_packed_size(message) : 0;
    uint8_t *packed = builder_array(&in->memory, len, 1);
    struct step s = {.request = {.type = type, .name = bytes_of_str(name)}, .type = &PAGE};
    if (packed)
        s.request.change = bytes_of(packed, protobuf_c_message_pack(message, packed));
    return client_start(c, in, &s, deadline_ms);
}

struct oneid_call *coupon_kinds_define(struct oneid_client *c, const char *name, const char *path,
                                       struct bytes text, const uint64_t *replaces,
                                       uint32_t deadline_ms)
{
    struct input in = {0};
    struct error err;
    Oneid__V1__CouponKindChange change = {
        GENERATED(coupon_kind_change), .compares = replaces != NULL,
        .replaces = replaces ? *replaces : 0,
        .define = coupon_kind_parse("", path, text, &in.memory.overflow, &err)};
    Oneid__V1__CouponKind *k = change.define;
    if (k && getrandom(&k->salt, sizeof k->salt, 0) == sizeof k->salt)
        return start(c, &in, REQUEST_COUPON_DEFINE, name, &change.base, deadline_ms);
    if (k)
        (void)error_set_sys(&err, ERR_IO, errno, "the system gives no random number");
    return client_refuse_with(&in, k ? ONEID_ERR_INTERNAL : ONEID_ERR_INVALID, err.msg);
}

struct oneid_call *oneid_coupon_define(struct oneid_client *c, const char *name,
                                       const char *definition, uint32_t deadline_ms)
{
    return coupon_kinds_define(c, name, "definition", bytes_of_str(definition), NULL, deadline_ms);
}

struct oneid_call *oneid_coupon_end(struct oneid_client *c, const char *name, uint32_t deadline_ms)
{
    struct input in = {0};
    return start(c, &in, REQUEST_COUPON_END, name, NULL, deadline_ms);
}

struct oneid_call *coupon_kinds_ask(struct oneid_client *c, const Oneid__V1__CouponKindQuery *q,
                                    uint32_t deadline_ms)
{
    struct input in = {0};
    return start(c, &in, REQUEST_COUPON_KINDS, NULL, &q->base, deadline_ms);
}

struct oneid_call *coupon_kinds_ask_one(struct oneid_client *c, const char *name, bool is_brief,
                                        uint32_t deadline_ms)
{
    char copy[NAME_MAX_LEN + 1] = "", *names = copy;
    if (strlen(name) < sizeof copy) /* no kind has a longer name, or an empty one */
        memcpy(copy, name, strlen(name));
    const Oneid__V1__CouponKindQuery q = {GENERATED(coupon_kind_query), .names = &names,
                                          .n_names = 1, .brief = is_brief};
    return coupon_kinds_ask(c, &q, deadline_ms);
}

bool coupon_kinds_read_cursor(const char *cursor, uint32_t *before)
{
    size_t len = cursor ? strlen(cursor) : 0;
    *before = len > 0 ? (uint32_t)strtoul(cursor, NULL, 10) : 0;
    return len == 0 || (len <= 6 && strspn(cursor, "0123456789") == len && *before > 0);
}

struct oneid_call *oneid_coupon_kinds(struct oneid_client *c, const char *name, const char *cursor,
                                      uint32_t deadline_ms)
{
    struct input in = {0};
    Oneid__V1__CouponKindQuery q = {GENERATED(coupon_kind_query)};
    if (name)
        return coupon_kinds_ask_one(c, name, false, deadline_ms);
    if (!coupon_kinds_read_cursor(cursor, &q.before))
        input_refuse(&in, "cursor", "is not from a page of kinds");
    return start(c, &in, REQUEST_COUPON_KINDS, NULL, &q.base, deadline_ms);
}

const Oneid__V1__CouponKindPage *coupon_kinds_of(const struct oneid_result *r)
{
    return result_has(r, PART_COUPON_KINDS) ? r->coupon_kinds.page : NULL;
}

const struct oneid_coupon_kinds *oneid_result_coupon_kinds(const struct oneid_result *r)
{
    return result_has(r, PART_COUPON_KINDS) ? &r->coupon_kinds.list : NULL;
}
