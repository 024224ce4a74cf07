/* The text form of CURVE keys (ZeroMQ RFC 32). */
#ifndef PROTO_ZMTP_Z85_H
#define PROTO_ZMTP_Z85_H

#include <base/bytes.h>

enum { Z85_KEY_BYTES = 32, Z85_KEY_CHARS = 40 };

void z85_encode_key(const uint8_t key[Z85_KEY_BYTES], char text[Z85_KEY_CHARS + 1]);
/* False: the text is not a key. */
bool z85_decode_key(struct bytes text, uint8_t key[Z85_KEY_BYTES]);

#endif
