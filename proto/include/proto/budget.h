/* The resources that one key may hold at a router (docs/reference/limits.md, "Bounds of a key").
 * They follow from its role and its line in the allowed-keys file. */
#ifndef PROTO_BUDGET_H
#define PROTO_BUDGET_H

#include <proto/role.h>

enum { CLIENT_MESSAGE_MAX = 16 << 20 };

struct budget {
    bool is_reader; /* it has no higher role */
    uint32_t connections;
    uint32_t connect_ms;  /* between two new connections, after a burst */
    size_t message_bytes; /* of one message's body */
    size_t input_bytes;   /* of unfinished messages; beyond it, one connection is read at a time */
    size_t queue_bytes;   /* of waiting requests; beyond it, no connection is read */
    size_t answer_bytes;  /* expected from running requests; the same again for unsent answers */
    size_t unsent_max;    /* in bytes; further answers are dropped */
    uint32_t requests_per_second; /* 0: any number */
    uint32_t in_flight;
    uint32_t queries, watches; /* of those in flight */
    uint32_t weight;           /* in the router's round robin */
};

struct budget budget_of(unsigned roles, struct key_limits limits);

/* The limit that a key has reached. */
enum excess {
    EXCESS_RATE,
    EXCESS_SIZE,
    EXCESS_IN_FLIGHT,
    EXCESS_CONNECTIONS,
    EXCESS_UNREAD,
    EXCESS_PROTOCOL,
    EXCESS_SHARE
};

#endif
