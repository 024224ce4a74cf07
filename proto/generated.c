#include <proto/generated.h>

void generated_pack(const ProtobufCMessage *m, struct buf *out)
{
    size_t size = protobuf_c_message_get_packed_size(m);
    if (size > 0)
        out->len += protobuf_c_message_pack(m, buf_reserve(out, size));
}

struct memory {
    struct arena *arena;
    bool is_exhausted;
};

static void *allocate(void *memory, size_t size)
{
    struct memory *m = memory;
    void *p = arena_alloc(m->arena, size ? size : 1);
    m->is_exhausted |= !p;
    return p;
}

static void leave_to_arena(void *memory, void *p)
{
    (void)memory;
    (void)p;
}

void *generated_unpack(const ProtobufCMessageDescriptor *type, struct bytes in, struct arena *arena,
                       struct error *err)
{
    struct memory memory = {.arena = arena};
    ProtobufCAllocator allocator = {allocate, leave_to_arena, &memory};
    ProtobufCMessage *m = protobuf_c_message_unpack(type, &allocator, in.len, in.data);
    if (m)
        return m;
    if (memory.is_exhausted)
        (void)error_set(err, ERR_TOO_LARGE, "%s: decoding exceeds the memory limit",
                        type->short_name);
    else
        (void)error_set(err, ERR_MALFORMED, "%s: not a message", type->short_name);
    return NULL;
}
