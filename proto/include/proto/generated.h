/* Packs and unpacks the structs that protobuf-c generates from oneid/v1/. All messages use them,
 * except those that every event and look-up pays for (fields_internal.h). */
#ifndef PROTO_GENERATED_H
#define PROTO_GENERATED_H

#include <base/arena.h>
#include <base/error.h>

#include <protobuf-c/protobuf-c.h>

/* The first item in the initializer of a struct that will be packed:
 * (Oneid__V1__GraphEdge){GENERATED(graph_edge), .a = 1} */
#define GENERATED(message) .base = PROTOBUF_C_MESSAGE_INIT(&oneid__v1__##message##__descriptor)

/* Appends the message to `out`. */
void generated_pack(const ProtobufCMessage *m, struct buf *out);
/* Returns a struct of this type, which lives in `arena` and does not point into `in`. Its enums
 * may hold any number, and the caller checks its bounds. NULL: `err` has ERR_MALFORMED, or
 * ERR_TOO_LARGE at the arena's limit. `err` must not be NULL. */
void *generated_unpack(const ProtobufCMessageDescriptor *type, struct bytes in, struct arena *arena,
                       struct error *err);

/* Both borrow. protobuf-c does not write through the pointer of a message that it packs. */
static inline struct bytes bytes_of_binary(ProtobufCBinaryData b)
{
    return bytes_of(b.data, b.len);
}
static inline ProtobufCBinaryData binary_of_bytes(struct bytes b)
{
    return (ProtobufCBinaryData){.len = b.len, .data = (uint8_t *)(uintptr_t)b.data};
}

#endif
