/* Any bytes at any point of a ZMTP connection. The first byte chooses side and mechanism. The
 * second says how much of a valid handshake comes first, in steps of four bytes. */
#include "net/zmtp_pair.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct bytes handshake_for(int side, bool is_curve)
{
    static struct pair_end recorded[2][2];
    struct pair_end *pair = recorded[is_curve];
    if (!pair->out.data) {
        pair_init(pair, is_curve);
        pair_run(pair);
    }
    return buf_bytes(&pair[!side].out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2)
        return 0;
    int side = data[0] & 1;
    bool is_curve = data[0] & 2;
    struct bytes valid = handshake_for(side, is_curve);
    size_t prefix = (size_t)data[1] * 4;
    struct buf in = {0};
    struct frame exact = {0}; /* so that ASan sees a read past the end */
    buf_put(&in, valid.data, prefix < valid.len ? prefix : valid.len);
    buf_put(&in, data + 2, size - 2);
    if (frame_copy(&exact, buf_bytes(&in)) != ERR_OK)
        abort();

    struct pair_end e;
    pair_end_init(&e, side, is_curve, 0);
    size_t waiting = in.len - pair_end_feed(&e, exact.bytes);
    bool is_in_handshake = e.zmtp.state != ZMTP_OPEN && e.zmtp.state != ZMTP_CLOSED;
    if (is_in_handshake && (waiting >= ZMTP_HANDSHAKE_BYTES || e.heard.len > 0))
        abort();
    if (is_curve && e.heard.len > 0)
        abort(); /* a forged message */
    pair_end_close(&e);
    frame_close(&exact);
    buf_free(&in);
    return 0;
}
