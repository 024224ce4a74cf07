/* Subnets, written as "10.0.0.0/24" or "fd00::/64". IPv4 is a part of IPv6 (base/ip.h), so "::/0"
 * holds every address. */
#ifndef CLUSTER_SUBNET_H
#define CLUSTER_SUBNET_H

#include <base/ip.h>

enum { SUBNET_TEXT_SIZE = IP_TEXT_SIZE + sizeof "/128" };

struct subnet {
    struct ip address; /* its host bits are 0 */
    uint8_t prefix;    /* in bits, 0 to 128; of IPv4, from IP_V4_BITS_BEFORE */
};

/* An address alone stands for itself. Host bits are cleared, so "10.0.0.7/24" is 10.0.0.0/24. */
bool subnet_parse(const char *text, struct subnet *out);
void subnet_format(struct subnet s, char out[SUBNET_TEXT_SIZE]);
bool subnets_contain(const struct subnet *list, size_t n, struct ip address);
bool subnet_has_all_ipv4(struct subnet s);

#endif
