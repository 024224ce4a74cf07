#include "first_shards.h"

#include <cluster/config.h>

#include <stdio.h>
#include <string.h>
#include <strings.h>

enum { SHARDS_MIN = 4, SHARDS_A_NODE = 2 };
/* `oneidctl check` warns of a shard at 16 GiB of plain rows. By docs/reference/capacity.md, that is
 * 3 M members with nine orders each, 1.5 M with twenty, or 1 M with thirty: plain rows are twice as
 * large as those at rest. One shard may be fuller than each of several, because no merge crosses
 * shards; with two shards, half of the merges do. */
enum { ONE_SHARD_MEMBERS = 3000000, MEMBERS_A_SHARD = 1000000, MEMBERS_MAX = 1500000000 };
/* By the same page, for a node of 64 GB whose memory holds a third of its state. */
enum { MEMBERS_A_NODE = 21500000, USUAL_REPLICAS = 3 };

/* 0: it is no unit. */
static uint64_t size_of_unit(const char *text)
{
    static const struct {
        const char *name;
        uint64_t size;
    } UNITS[] = {{"", 1},           {"k", 1000},        {"w", 10000},
                 {"万", 10000},     {"m", 1000000},     {"million", 1000000},
                 {"百万", 1000000}, {"千万", 10000000}, {"亿", 100000000}};
    for (size_t i = 0; i < sizeof UNITS / sizeof *UNITS; i++) {
        if (strcasecmp(text, UNITS[i].name) == 0)
            return UNITS[i].size;
    }
    return 0;
}

/* A Chinese keyboard may type full-width digits. -1: `*at` is at no digit, and stays. */
static int take_digit(const char **at)
{
    bool is_wide = strncmp(*at, "０", 3) >= 0 && strncmp(*at, "９", 3) <= 0;
    int digit = is_wide ? (*at)[2] - "０"[2] : **at - '0';
    if (digit < 0 || digit > 9)
        return -1;
    *at += is_wide ? 3 : 1;
    return digit;
}

/* Appends the digits at `*at` to `n`, and returns how many there were. It stops before a product
 * with a unit could overflow. */
static size_t take_digits(const char **at, uint64_t *n)
{
    size_t len = 0;
    for (int digit; *n <= MEMBERS_MAX && (digit = take_digit(at)) >= 0; len++)
        *n = *n * 10 + (uint64_t)digit;
    return len;
}

bool first_shards_read_members(const char *text, uint32_t *members)
{
    uint64_t n = 0;
    size_t decimals = 0;
    if (!take_digits(&text, &n))
        return false;
    while (*text == ',' || *text == '_') {
        text++;
        if (take_digits(&text, &n) != 3) /* 2,5M is not 25M */
            return false;
    }
    if (*text == '.') {
        text++;
        decimals = take_digits(&text, &n);
    }
    uint64_t unit = size_of_unit(text + (*text == ' '));
    for (; decimals > 0; decimals--)
        unit /= 10; /* 0 if a part of a member remains, so 500.000 is not 500 */
    n *= unit;
    *members = (uint32_t)n;
    return n >= 1 && n <= MEMBERS_MAX;
}

struct first_shards first_shards_choose(uint32_t members, unsigned nodes, unsigned replicas)
{
    struct first_shards s = {.n = SHARDS_A_NODE * nodes};
    unsigned by_size = (members + MEMBERS_A_SHARD - 1) / MEMBERS_A_SHARD;
    const char *why = "two for each node and at least four, to share the work";
    s.n = s.n < SHARDS_MIN ? SHARDS_MIN : s.n;
    if (members <= ONE_SHARD_MEMBERS) {
        s.n_to_spread = nodes <= replicas ? 0 : s.n < CLUSTER_SHARDS_MAX ? s.n : CLUSTER_SHARDS_MAX;
        s.n = 1;
        why = "up to 3 million members fit into one, where new people and merges cost least";
    } else if (by_size > s.n) {
        s.n = (by_size + nodes - 1) / nodes * nodes;
        why = "one for each million, rounded up to the same number for each node";
    }
    if (s.n > CLUSTER_SHARDS_MAX) {
        s.n = CLUSTER_SHARDS_MAX;
        why = "a cluster cannot have more";
    }
    if ((uint64_t)members * replicas > (uint64_t)nodes * MEMBERS_A_NODE)
        s.nodes_needed = (unsigned)(((uint64_t)members * USUAL_REPLICAS - 1) / MEMBERS_A_NODE + 1);
    if (members)
        (void)snprintf(s.reason, sizeof s.reason, "%u shard%s for %u member%s: %s", s.n,
                       s.n == 1 ? "" : "s", members, members == 1 ? "" : "s", why);
    else
        (void)snprintf(s.reason, sizeof s.reason, "1 shard: %s", why);
    return s;
}
