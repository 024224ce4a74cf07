#include <proto/budget.h>

static const struct budget READER = {.is_reader = true,
                                     .connections = 256,
                                     .connect_ms = 40,
                                     .message_bytes = 256 << 10,
                                     .input_bytes = 128 << 10,
                                     .queue_bytes = 64 << 10,
                                     .answer_bytes = 256 << 10,
                                     .unsent_max = 4 << 20,
                                     .in_flight = 256,
                                     .queries = 4,
                                     .watches = 32,
                                     .weight = 1};

static const struct budget WRITER = {.connections = 1024,
                                     .connect_ms = 1,
                                     .message_bytes = CLIENT_MESSAGE_MAX,
                                     .input_bytes = 8 << 20,
                                     .queue_bytes = 2 << 20,
                                     .answer_bytes = 32 << 20,
                                     .unsent_max = 64 << 20,
                                     .in_flight = UINT32_MAX,
                                     .queries = 256,
                                     .watches = 1024,
                                     .weight = 16};

struct budget budget_of(unsigned roles, struct key_limits limits)
{
    struct budget b = roles & ROLE_WRITER ? WRITER : READER;
    uint64_t message_bytes = (uint64_t)limits.message_kb << 10;
    b.requests_per_second = limits.requests_per_second;
    if (limits.in_flight)
        b.in_flight = limits.in_flight;
    if (message_bytes)
        b.message_bytes = message_bytes < CLIENT_MESSAGE_MAX ? message_bytes : CLIENT_MESSAGE_MAX;
    return b;
}
