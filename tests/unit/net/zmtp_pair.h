/* A ZMTP client and server in memory, with fixed keys. For test_zmtp and fuzz_zmtp. */
#ifndef TESTS_ZMTP_PAIR_H
#define TESTS_ZMTP_PAIR_H

#include "zmtp/zmtp.h"

enum { PAIR_CLIENT, PAIR_SERVER, PAIR_MESSAGE_MAX = 1000 };

struct pair_end {
    struct zmtp zmtp;
    struct curve_keys keys;
    struct buf out;   /* all bytes that it has sent */
    struct buf heard; /* all messages that it has received, joined */
    size_t taken;     /* bytes of the other end's `out` that it has consumed */
    bool refuses;     /* a server's verdict */
    enum zmtp_event last;
};

/* The same seed gives the same bytes. */
void pair_end_init(struct pair_end *e, int side, bool is_curve, uint8_t seed);
void pair_end_close(struct pair_end *e);
/* Steps until the end needs input or closes. Returns the number of bytes consumed. */
size_t pair_end_feed(struct pair_end *e, struct bytes in);

void pair_init(struct pair_end pair[2], bool is_curve);
void pair_close(struct pair_end pair[2]);
/* Carries bytes in both directions until nothing moves. */
void pair_run(struct pair_end pair[2]);

#endif
