/* The status of a node or a router, selected by the first byte. Accepted input must survive a round
 * trip unchanged. */
#include <proto/status.h>

#include <stdlib.h>

enum { ARENA_MAX = 4 << 20 };

static void again(bool same)
{
    if (!same)
        abort();
}

static const ProtobufCMessage *decode(bool is_router, struct bytes in, struct arena *arena,
                                      struct error *err)
{
    if (is_router)
        return (const ProtobufCMessage *)status_router_decode(in, arena, err);
    return (const ProtobufCMessage *)status_node_decode(in, arena, err);
}

/* protobuf-c takes the field number 0 if its tag is padded, and refuses it once it is packed. */
static bool has_field_0(const ProtobufCMessage *m)
{
    for (unsigned i = 0; i < m->n_unknown_fields; i++) {
        if (m->unknown_fields[i].tag == 0)
            return true;
    }
    for (unsigned i = 0; i < m->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &m->descriptor->fields[i];
        const void *at = (const char *)m + f->offset,
                   *count = (const char *)m + f->quantifier_offset;
        if (f->type != PROTOBUF_C_TYPE_MESSAGE)
            continue;
        bool is_list = f->label == PROTOBUF_C_LABEL_REPEATED;
        ProtobufCMessage *const *parts = is_list ? *(ProtobufCMessage *const *const *)at : at;
        for (size_t k = 0; k < (is_list ? *(const size_t *)count : 1); k++) {
            if (parts[k] && has_field_0(parts[k]))
                return true;
        }
    }
    return false;
}

static void try_status(bool is_router, struct bytes in, struct arena *arena)
{
    struct buf one = {0}, two = {0};
    struct error err;
    const ProtobufCMessage *m = decode(is_router, in, arena, &err);
    if (!m || has_field_0(m))
        return;
    generated_pack(m, &one);
    m = decode(is_router, buf_bytes(&one), arena, &err);
    again(m || err.code == ERR_TOO_LARGE);
    if (m) {
        generated_pack(m, &two);
        again(bytes_equal(buf_bytes(&one), buf_bytes(&two)));
    }
    buf_free(&one);
    buf_free(&two);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    if (size == 0)
        return 0;
    arena_init(&arena, ARENA_MAX);
    try_status(data[0] & 1, bytes_of(data + 1, size - 1), &arena);
    arena_close(&arena);
    return 0;
}
