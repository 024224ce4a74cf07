/* IPv4 and IPv6 addresses as one type, and the texts that name a host and a port. */
#ifndef BASE_IP_H
#define BASE_IP_H

#include <base/bytes.h>

enum {
    IP_TEXT_SIZE = 46,
    IP_HOST_SIZE = 256,
    IP_V4_BITS_BEFORE = 96, /* of the mapping */
    IP_LOOKUP_MAX = 8
};

/* An IPv4 address is mapped (::ffff:a.b.c.d), as a dual-stack socket reports it. */
struct ip {
    uint8_t bytes[16];
};

struct ip_port {
    struct ip ip;
    uint16_t port;
};

struct ip_host {
    char name[IP_HOST_SIZE]; /* "": the host is an address */
    struct ip ip;            /* that address */
    const char *port;        /* borrowed: all after the colon; NULL: the text ends with the host */
};

struct sockaddr_storage;

/* An address without brackets. */
bool ip_parse(struct bytes text, struct ip *out);
void ip_format(struct ip ip, char out[IP_TEXT_SIZE]);
bool ip_equal(struct ip a, struct ip b);
bool ip_is_v4(struct ip ip);
bool ip_is_loopback(struct ip ip);
/* 0.0.0.0 or :: */
bool ip_is_any(struct ip ip);

/* "HOST" or "HOST:PORT", with an IPv6 address in brackets. The caller judges the port. */
bool ip_split(const char *text, struct ip_host *out);
/* The same after "scheme://". */
bool ip_split_url(const char *url, struct ip_host *out);
/* The host's addresses, IPv4 first. 0: the name is unknown. It may wait for a name server. */
size_t ip_lookup(const struct ip_host *host, struct ip out[IP_LOOKUP_MAX]);

/* `address` is a struct sockaddr_in or sockaddr_in6. */
struct ip_port ip_from_socket(const void *address);
/* Returns the size of the address. */
unsigned ip_to_socket(struct ip_port at, struct sockaddr_storage *out);
/* A TCP socket for this kind of address that does not block. On :: it also accepts IPv4, whatever
 * the system's default. -1: see errno. */
int ip_socket(struct ip ip);
/* Such a socket that listens. */
int ip_listen(struct ip_port at);

#endif
