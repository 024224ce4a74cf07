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

static void try_status(bool is_router, struct bytes in, struct arena *arena)
{
    struct buf one = {0}, two = {0};
    struct error err;
    const ProtobufCMessage *m = decode(is_router, in, arena, &err);
    if (!m)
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
