#include <base/own_address.h>

#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

static bool is_own(const struct sockaddr *address, const struct ifaddrs *own)
{
    const struct in_addr *v4 = &((const struct sockaddr_in *)address)->sin_addr;
    const struct in6_addr *v6 = &((const struct sockaddr_in6 *)address)->sin6_addr;
    bool is_v4 = address->sa_family == AF_INET;
    if (is_v4 ? v4->s_addr == INADDR_ANY || ntohl(v4->s_addr) >> 24 == 127
              : IN6_IS_ADDR_UNSPECIFIED(v6))
        return true;
    for (; own; own = own->ifa_next) {
        const struct sockaddr *a = own->ifa_addr;
        if (a && a->sa_family == address->sa_family &&
            (is_v4 ? ((const struct sockaddr_in *)a)->sin_addr.s_addr == v4->s_addr
                   : IN6_ARE_ADDR_EQUAL(&((const struct sockaddr_in6 *)a)->sin6_addr, v6)))
            return true;
    }
    return false;
}

bool own_address_has(const struct ifaddrs *own, const char *listen)
{
    char host[256];
    const char *from = strstr(listen, "://") + 3, *to = strrchr(from, ':');
    int brackets = from[0] == '[';
    (void)snprintf(host, sizeof host, "%.*s", (int)(to - from) - 2 * brackets, from + brackets);
    struct addrinfo hints = {.ai_family = brackets ? AF_INET6 : AF_INET}, *found;
    if (getaddrinfo(host, NULL, &hints, &found) != 0)
        return false;
    bool is_here = is_own(found->ai_addr, own);
    freeaddrinfo(found);
    return is_here;
}
