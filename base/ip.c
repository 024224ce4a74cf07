#include <base/ip.h>

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { V4_AT = IP_V4_BITS_BEFORE / 8 };

static const struct ip ANY_V4 = {{[10] = 0xFF, [11] = 0xFF}}, ANY_V6, LOOPBACK_V6 = {{[15] = 1}};

bool ip_parse(struct bytes text, struct ip *out)
{
    char copy[IP_TEXT_SIZE] = "";
    if (text.len == 0 || text.len >= sizeof copy)
        return false;
    memcpy(copy, text.data, text.len);
    *out = ANY_V4;
    return inet_pton(AF_INET, copy, out->bytes + V4_AT) == 1 ||
           inet_pton(AF_INET6, copy, out->bytes) == 1;
}

void ip_format(struct ip ip, char out[IP_TEXT_SIZE])
{
    if (ip_is_v4(ip))
        (void)inet_ntop(AF_INET, ip.bytes + V4_AT, out, IP_TEXT_SIZE);
    else
        (void)inet_ntop(AF_INET6, ip.bytes, out, IP_TEXT_SIZE);
}

bool ip_equal(struct ip a, struct ip b)
{
    return memcmp(a.bytes, b.bytes, sizeof a.bytes) == 0;
}

bool ip_is_v4(struct ip ip)
{
    return memcmp(ip.bytes, ANY_V4.bytes, V4_AT) == 0;
}

bool ip_is_loopback(struct ip ip)
{
    return ip_is_v4(ip) ? ip.bytes[V4_AT] == 127 : ip_equal(ip, LOOPBACK_V6);
}

bool ip_is_any(struct ip ip)
{
    return ip_equal(ip, ANY_V4) || ip_equal(ip, ANY_V6);
}

/* --- hosts --- */

bool ip_split(const char *text, struct ip_host *out)
{
    static const char SIGNS[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
    size_t len = text[0] == '[' ? strcspn(text, "]") : strspn(text, SIGNS);
    *out = (struct ip_host){0};
    if (len == 0 || len >= sizeof out->name)
        return false;
    if (text[0] == '[') {
        if (!text[len] || !memchr(text, ':', len) ||
            !ip_parse(bytes_of(text + 1, len - 1), &out->ip))
            return false;
        len++;
    } else if (!ip_parse(bytes_of(text, len), &out->ip)) {
        memcpy(out->name, text, len);
    }
    out->port = text[len] == ':' ? text + len + 1 : NULL;
    return out->port || text[len] == '\0';
}

bool ip_split_url(const char *url, struct ip_host *out)
{
    const char *mark = strstr(url, "://");
    return mark && ip_split(mark + strlen("://"), out);
}

size_t ip_lookup(const struct ip_host *host, struct ip out[IP_LOOKUP_MAX])
{
    static const int FAMILIES[] = {AF_INET, AF_INET6};
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found;
    size_t n = 0;
    if (!host->name[0]) {
        out[0] = host->ip;
        return 1;
    }
    if (getaddrinfo(host->name, NULL, &hints, &found) != 0)
        return 0;
    for (size_t i = 0; i < sizeof FAMILIES / sizeof *FAMILIES; i++) {
        for (const struct addrinfo *a = found; a && n < IP_LOOKUP_MAX; a = a->ai_next) {
            if (a->ai_family == FAMILIES[i])
                out[n++] = ip_from_socket(a->ai_addr).ip;
        }
    }
    freeaddrinfo(found);
    return n;
}

/* --- sockets --- */

struct ip_port ip_from_socket(const void *address)
{
    struct ip_port at = {.ip = ANY_V4};
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
    memcpy(&v4, address, sizeof v4);
    if (v4.sin_family == AF_INET6) {
        memcpy(&v6, address, sizeof v6);
        memcpy(at.ip.bytes, &v6.sin6_addr, sizeof at.ip.bytes);
        at.port = ntohs(v6.sin6_port);
    } else {
        memcpy(at.ip.bytes + V4_AT, &v4.sin_addr, sizeof v4.sin_addr);
        at.port = ntohs(v4.sin_port);
    }
    return at;
}

unsigned ip_to_socket(struct ip_port at, struct sockaddr_storage *out)
{
    struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(at.port)};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(at.port)};
    if (ip_is_v4(at.ip)) {
        memcpy(&v4.sin_addr, at.ip.bytes + V4_AT, sizeof v4.sin_addr);
        memcpy(out, &v4, sizeof v4);
        return sizeof v4;
    }
    memcpy(&v6.sin6_addr, at.ip.bytes, sizeof v6.sin6_addr);
    memcpy(out, &v6, sizeof v6);
    return sizeof v6;
}

static int keep_if(bool ok, int fd)
{
    int sys = errno;
    if (!ok && fd >= 0)
        (void)close(fd);
    errno = sys;
    return ok ? fd : -1;
}

int ip_socket(struct ip ip)
{
    const int yes = 1, no = 0;
    bool is_v4 = ip_is_v4(ip);
    int fd = socket(is_v4 ? AF_INET : AF_INET6, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    return keep_if(fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0 &&
                       (is_v4 || setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &no, sizeof no) == 0),
                   fd);
}

int ip_listen(struct ip_port at)
{
    struct sockaddr_storage address;
    unsigned size = ip_to_socket(at, &address);
    int fd = ip_socket(at.ip);
    return keep_if(fd >= 0 && bind(fd, (struct sockaddr *)&address, size) == 0 &&
                       listen(fd, SOMAXCONN) == 0,
                   fd);
}
