#include "wire_oracle.h"

#include "codec.h"

#include <oneid/v1/cluster.pb-c.h>

#include <stdio.h>
#include <stdlib.h>

enum { ARENA_MAX = 16 << 20 };

static void require(bool holds, const char *name, const char *what)
{
    if (holds)
        return;
    (void)fprintf(stderr, "oracle: %s: %s\n", name, what);
    abort();
}

#define oneid__v1__line_message__descriptor oneid__v1__event_line__descriptor
#define oneid__v1__consent_message__descriptor oneid__v1__event_consent__descriptor
#define oneid__v1__event_message__descriptor oneid__v1__event__descriptor
#define oneid__v1__profile_view__descriptor oneid__v1__profile__descriptor

#define M(message, name)                                                                           \
    static bool rewrite_##message(struct decoder *d, struct bytes in, struct buf *out)             \
    {                                                                                              \
        struct message m;                                                                          \
        if (!codec_take_##message(d, pb_reader_of(in), &m))                                        \
            return false;                                                                          \
        CODEC_ENCODE(message, &m, out);                                                            \
        return true;                                                                               \
    }
MESSAGE_LIST(M)
#undef M

static const struct {
    const ProtobufCMessageDescriptor *type;
    bool (*rewrite)(struct decoder *d, struct bytes in, struct buf *out);
} MESSAGES[] = {
#define M(message, name) {&oneid__v1__##message##__descriptor, rewrite_##message},
    MESSAGE_LIST(M)
#undef M
};

const ProtobufCMessageDescriptor *oracle_type(size_t i)
{
    return i < sizeof MESSAGES / sizeof *MESSAGES ? MESSAGES[i].type : NULL;
}

static size_t size_of(const ProtobufCFieldDescriptor *f)
{
    switch ((int)f->type) {
    case PROTOBUF_C_TYPE_BYTES:
        return sizeof(ProtobufCBinaryData);
    case PROTOBUF_C_TYPE_MESSAGE:
        return sizeof(void *);
    case PROTOBUF_C_TYPE_UINT32:
    case PROTOBUF_C_TYPE_SINT32:
    case PROTOBUF_C_TYPE_FIXED32:
    case PROTOBUF_C_TYPE_BOOL:
    case PROTOBUF_C_TYPE_ENUM:
        return 4;
    default:
        return 8;
    }
}

/* Zeros stand in for an absent message or element. */
static const void *element_of(const void *m, const ProtobufCFieldDescriptor *f, size_t i, size_t *n)
{
    static const ProtobufCBinaryData ZEROS;
    const char *base = m;
    bool is_list = f->label == PROTOBUF_C_LABEL_REPEATED;
    *n = !m ? 0 : is_list ? *(const size_t *)(base + f->quantifier_offset) : 1;
    if (i >= *n)
        return &ZEROS;
    return is_list ? *(const char *const *)(base + f->offset) + i * size_of(f) : base + f->offset;
}

static void compare_messages(const ProtobufCMessageDescriptor *type, const void *sent,
                             const void *ours);

static bool is_same(const ProtobufCFieldDescriptor *f, const void *sent, const void *ours)
{
    const ProtobufCBinaryData *a = sent, *b = ours;
    if (f->type == PROTOBUF_C_TYPE_MESSAGE) {
        compare_messages(f->descriptor, *(const void *const *)sent, *(const void *const *)ours);
        return true;
    }
    if (f->type == PROTOBUF_C_TYPE_BYTES)
        return bytes_equal(bytes_of(a->data, a->len), bytes_of(b->data, b->len));
    if (f->type == PROTOBUF_C_TYPE_DOUBLE && bytes_load_u64(sent) << 1 == 0)
        return bytes_load_u64(ours) == 0;
    if (strcmp(f->name, "error") == 0 || strcmp(f->name, "code") == 0)
        return (uint32_t)error_from_wire(bytes_load_u32(sent)) == bytes_load_u32(ours);
    return memcmp(sent, ours, size_of(f)) == 0;
}

static void compare_messages(const ProtobufCMessageDescriptor *type, const void *sent,
                             const void *ours)
{
    for (const ProtobufCFieldDescriptor *f = type->fields; f < type->fields + type->n_fields; f++) {
        size_t n_sent, n_ours;
        (void)element_of(sent, f, 0, &n_sent);
        (void)element_of(ours, f, 0, &n_ours);
        bool is_fixed = strcmp(f->name, "refused_by") == 0;
        bool has_surplus = is_fixed && n_sent > n_ours; /* it went into element 0 */
        size_t n = f->label == PROTOBUF_C_LABEL_REPEATED ? n_ours : 1;
        require(f->label != PROTOBUF_C_LABEL_REPEATED || is_fixed || n_sent == n_ours, f->name,
                "another count");
        for (size_t i = has_surplus; i < n; i++)
            require(is_same(f, element_of(sent, f, i, &n_sent), element_of(ours, f, i, &n_ours)),
                    f->name, "another value");
    }
}

static void compare_with_rewritten(const ProtobufCMessageDescriptor *type, struct bytes in,
                                   struct bytes out)
{
    ProtobufCMessage *sent = protobuf_c_message_unpack(type, NULL, in.len, in.data);
    ProtobufCMessage *ours = protobuf_c_message_unpack(type, NULL, out.len, out.data);
    struct buf packed = {0};
    require(sent && ours, type->name, "protobuf-c refuses it");
    compare_messages(type, sent, ours);
    packed.len = protobuf_c_message_pack(
        ours, buf_reserve(&packed, protobuf_c_message_get_packed_size(ours) + 1));
    require(bytes_equal(buf_bytes(&packed), out), type->name, "protobuf-c writes other bytes");
    buf_free(&packed);
    protobuf_c_message_free_unpacked(sent, NULL);
    protobuf_c_message_free_unpacked(ours, NULL);
}

enum oracle_verdict oracle_compare(const ProtobufCMessageDescriptor *type, struct bytes in)
{
    struct arena arena;
    struct error err = {0};
    struct decoder d = {.arena = &arena, .err = &err, .what = "m"};
    struct buf out = {0};
    size_t i = 0;
    while (oracle_type(i) != type)
        require(oracle_type(i++), type->name, "not in MESSAGE_LIST");
    /* An exact copy, so that the sanitizer sees every read beyond the end. */
    uint8_t *copy = malloc(in.len ? in.len : 1);
    require(copy, type->name, "no memory");
    if (in.len)
        memcpy(copy, in.data, in.len);
    arena_init(&arena, ARENA_MAX);
    bool ok = MESSAGES[i].rewrite(&d, bytes_of(copy, in.len), &out);
    require(ok == (d.code == ERR_OK), type->name, "the result and the error code disagree");
    if (ok)
        compare_with_rewritten(type, bytes_of(copy, in.len), buf_bytes(&out));
    buf_free(&out);
    arena_close(&arena);
    free(copy);
    return ok                                 ? ORACLE_ACCEPTED
           : strstr(err.msg, "not a message") ? ORACLE_MALFORMED
                                              : ORACLE_OUT_OF_BOUNDS;
}

void oracle_compare_batch(const ProtobufCMessageDescriptor *type, struct bytes body)
{
    struct reader r = reader_of(body);
    struct bytes item;
    while (codec_next_item(&r, &item))
        (void)oracle_compare(type, item);
}
