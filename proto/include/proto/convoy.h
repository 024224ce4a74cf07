/* Several small messages in one frame (docs/internals/wire.md, "Convoys"). Only shells see them. */
#ifndef PROTO_CONVOY_H
#define PROTO_CONVOY_H

#include <proto/envelope.h>

enum { CONVOY_SHARD = UINT16_MAX, CONVOY_BYTES_MAX = 16 << 10 };

/* Zero-initialised: empty. The owner frees `frame`. */
struct convoy {
    struct buf frame;
    struct envelope head;
};

/* Copies the message. False: it is not of this type, or does not fit. */
bool convoy_add(struct convoy *c, enum message_type type, struct bytes message);
/* Empties it, and returns the frame to send, which is valid until the next convoy_add. A single
 * message stays as it was. Without any, the frame is empty. */
struct bytes convoy_end(struct convoy *c);

/* False: the frame is no intact convoy of this type. Else convoy_next takes its messages. */
bool convoy_open(struct bytes frame, enum message_type type, struct reader *out);
bool convoy_next(struct reader *r, struct bytes *message);

#endif
