/* IPv4 subnets, written as "10.0.0.0/24". Addresses are in host byte order. */
#ifndef CLUSTER_SUBNET_H
#define CLUSTER_SUBNET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { SUBNET_TEXT_SIZE = sizeof "255.255.255.255/32" + 1 };

struct subnet {
    uint32_t address; /* its host bits are 0 */
    uint8_t prefix;   /* in bits, 0 to 32 */
};

/* An address alone stands for itself. Host bits are cleared, so "10.0.0.7/24" is 10.0.0.0/24. */
bool subnet_parse(const char *text, struct subnet *out);
void subnet_format(struct subnet s, char out[SUBNET_TEXT_SIZE]);
bool subnets_contain(const struct subnet *list, size_t n, uint32_t address);

#endif
