/* Delays the handshakes of addresses whose handshakes keep failing. A core. The delay is short and
 * fixed, because honest clients may share the address or its place in the table. */
#ifndef PROTO_NET_TARPIT_H
#define PROTO_NET_TARPIT_H

#include <base/clock.h>

enum { TARPIT_MS = 200, TARPIT_FREE_FAILURES = 32, TARPIT_PLACES = 1024 };

/* Zero it. */
struct tarpit {
    msec_t forgiven_ms[TARPIT_PLACES]; /* monotonic; one failure is forgiven each TARPIT_MS */
};

void tarpit_note_failure(struct tarpit *t, uint32_t address, msec_t now);
/* 0 or TARPIT_MS. */
msec_t tarpit_delay_ms(const struct tarpit *t, uint32_t address, msec_t now);

#endif
