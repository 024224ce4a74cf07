#include <base/own_address.h>

#include <base/ip.h>

#include <ifaddrs.h>
#include <sys/socket.h>

static bool is_own(struct ip ip, const struct ifaddrs *own)
{
    for (; own; own = own->ifa_next) {
        const struct sockaddr *a = own->ifa_addr;
        if (a && (a->sa_family == AF_INET || a->sa_family == AF_INET6) &&
            ip_equal(ip_from_socket(a).ip, ip))
            return true;
    }
    return ip_is_any(ip) || ip_is_loopback(ip);
}

bool own_address_has(const struct ifaddrs *own, const char *listen)
{
    struct ip_host host;
    struct ip found[IP_LOOKUP_MAX];
    size_t n = ip_split_url(listen, &host) ? ip_lookup(&host, found) : 0;
    for (size_t i = 0; i < n; i++) {
        if (is_own(found[i], own))
            return true;
    }
    return false;
}

bool own_address_fits_all(const char *listen)
{
    struct ip_host host;
    return ip_split_url(listen, &host) &&
           (host.name[0] ? strcmp(host.name, "localhost") == 0
                         : ip_is_any(host.ip) || ip_is_loopback(host.ip));
}

bool own_address_runs(const struct ifaddrs *own, const char *listen, const char *bind)
{
    return (bind && !own_address_fits_all(bind) && own_address_has(own, bind)) ||
           own_address_has(own, listen);
}
