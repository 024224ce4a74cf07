/* The encoder and decoder of each message in fields_internal.h, and batches of messages. Private to
 * proto/. */
#ifndef PROTO_CODEC_H
#define PROTO_CODEC_H

#include "fields_internal.h"
#include "pb.h"

struct decoder {
    struct arena *arena;
    struct error *err;
    const char *what;     /* the message's name in error texts: "command 3: missing message_id" */
    size_t index;         /* of the item, from 0 */
    bool is_batch;        /* error texts name the index */
    bool is_answer;       /* the batch may have unknown fields beside its items */
    bool allows_clock;    /* the batch may end with a clock */
    bool has_unknown;     /* a field was skipped */
    enum error_code code; /* the first error */
    uint64_t present;     /* FIELD_BIT of each field in the last command or request */
};

#define FIELD_BIT(number) (UINT64_C(1) << (number) % 64)

/* Records the first error and returns false. The text must contain nothing from the input. */
bool decoder_fail(struct decoder *d, const char *text);
/* Arena memory for n > 0 elements. NULL: the decoder has failed with ERR_TOO_LARGE. */
void *decoder_array(struct decoder *d, size_t n, size_t size);

/* codec_put_<message> writes the fields that are not zero, as proto3 does.
 * codec_take_<message> fills `*m`, which then points into the input and the arena. It checks the
 * form and each field's bound, and skips unknown fields. False: the decoder has failed. */
#define M(message, name)                                                                           \
    uint8_t *codec_put_##message(struct pb_writer *w, uint8_t *p, const struct message *m);        \
    bool codec_take_##message(struct decoder *d, struct pb_reader r, struct message *m);
MESSAGE_LIST(M)
#undef M

/* A batch is a message with `repeated ... items = 1`. Inside the cluster a clock may follow. */
enum { BATCH_FIELD = 1, BATCH_CLOCK_FIELD = 15 };

/* Appends a message to `out`, as it is or as an item of a batch. `at_least`: see pb_open. */
#define CODEC_ENCODE(message, m, out)                                                              \
    do {                                                                                           \
        struct pb_writer w;                                                                        \
        pb_finish(&w, codec_put_##message(&w, pb_start(&w, out), m));                              \
    } while (0)
#define CODEC_ENCODE_ITEM(message, m, at_least, out)                                               \
    do {                                                                                           \
        struct pb_writer w;                                                                        \
        struct pb_nest nest;                                                                       \
        uint8_t *p = pb_open(&w, pb_start(&w, out), BATCH_FIELD, at_least, &nest);                 \
        pb_finish(&w, pb_close(&w, codec_put_##message(&w, p, m), nest));                          \
    } while (0)

/* Decodes and validates one item. False: the decoder has failed. */
typedef bool (*codec_item_cb)(struct decoder *d, struct pb_reader item, void *out);
/* Returns an array of `items` elements of `size` bytes, and its length in `*n_out`. On an error,
 * which is in d->code, the array is NULL and its length 0. */
void *codec_decode_batch(struct decoder *d, struct bytes body, uint32_t items, size_t size,
                         codec_item_cb take, size_t *n_out);

PB_INLINE bool codec_next_item(struct reader *r, struct bytes *item)
{
    if (reader_u8(r) != PB_TAG(BATCH_FIELD, PB_BYTES))
        return false;
    *item = reader_bytes(r);
    return r->ok;
}

PB_INLINE bool codec_is_at_clock(const struct reader *r)
{
    return reader_left(r) == 1 + sizeof(uint64_t) && *r->p == PB_TAG(BATCH_CLOCK_FIELD, PB_FIXED64);
}

/* Clears a field of `*m` unless its bit is in `keep`. For the lists of commands and requests. */
#define CODEC_DROP(number, kind, name, member, ...)                                                \
    _Static_assert((number) < 64, "a row's field set has 64 bits");                                \
    if (!(keep & FIELD_BIT(number))) {                                                             \
        memset(&m->member, 0, sizeof(__typeof__(m->member)));                                      \
        CODEC_DROP_##kind(member)                                                                  \
    }
#define CODEC_DROP_LIST(member) m->n_##member = 0;
#define CODEC_DROP_STRINGS CODEC_DROP_LIST
#define CODEC_DROP_U32(member)
#define CODEC_DROP_ENUM(member)
#define CODEC_DROP_U64(member)
#define CODEC_DROP_S32(member)
#define CODEC_DROP_S64(member)
#define CODEC_DROP_BOOL(member)
#define CODEC_DROP_FIXED64(member)
#define CODEC_DROP_BYTES(member)
#define CODEC_DROP_POINTER(member)

#endif
