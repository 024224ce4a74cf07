#include <cluster/listen.h>

#include <stdint.h>
#include <string.h>

static const char SCHEME[] = "tcp://";

bool listen_is_port(const char *s)
{
    uint32_t port = 0;
    size_t len = strlen(s);
    if (len < 1 || len > 5 || s[0] == '0')
        return false;
    for (size_t i = 0; i < len; i++) {
        if (s[i] < '0' || s[i] > '9')
            return false;
        port = port * 10 + (uint32_t)(s[i] - '0');
    }
    return port <= UINT16_MAX;
}

static bool split_endpoint(const char *s, struct ip_host *host)
{
    return strncmp(s, SCHEME, sizeof SCHEME - 1) == 0 && ip_split_url(s, host) &&
           !strchr(host->name, '_') && host->port && listen_is_port(host->port);
}

const char *listen_mistake(const char *s)
{
    struct ip_host host;
    if (!split_endpoint(s, &host))
        return strchr(s, '[') || strstr(s, "::")
                   ? "\"tcp://[IPv6 address]:port\" with a port from 1 to 65535"
                   : "\"tcp://host:port\" with a port from 1 to 65535";
    if (!host.name[0] && ip_is_any(host.ip))
        return "an address that others can connect to";
    return NULL;
}

bool listen_is_loopback(const char *s)
{
    struct ip_host host;
    return ip_split_url(s, &host) &&
           (host.name[0] ? strcmp(host.name, "localhost") == 0 : ip_is_loopback(host.ip));
}

bool listen_is_ipv6(struct bytes s)
{
    return s.len >= sizeof SCHEME && s.data[sizeof SCHEME - 1] == '[';
}

bool listen_source(const char *s, struct ip *out)
{
    struct ip_host host;
    if (!ip_split_url(s, &host))
        return false;
    *out = host.ip;
    if (listen_is_loopback(s) && (host.name[0] || ip_is_v4(host.ip)))
        return ip_parse(bytes_of_str("127.0.0.1"), out);
    return !host.name[0];
}
