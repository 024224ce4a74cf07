/* protobuf-c as the judge of our codec, for tests and fuzzers. */
#ifndef WIRE_ORACLE_H
#define WIRE_ORACLE_H

#include <base/bytes.h>
#include <protobuf-c/protobuf-c.h>

enum oracle_verdict { ORACLE_ACCEPTED, ORACLE_MALFORMED, ORACLE_OUT_OF_BOUNDS };

/* Every message of proto/fields_internal.h; NULL behind the last. */
const ProtobufCMessageDescriptor *oracle_type(size_t i);
/* Decodes `in` with our codec and returns the outcome. If our codec accepts it, aborts unless
 * protobuf-c accepts it too, reads the same values, and writes them as the same bytes. */
enum oracle_verdict oracle_compare(const ProtobufCMessageDescriptor *type, struct bytes in);
/* Compares each item of a batch, as far as its framing is valid. */
void oracle_compare_batch(const ProtobufCMessageDescriptor *type, struct bytes body);

#endif
