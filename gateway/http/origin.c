/* Where a request comes from: its page, its proxy and its client's address. */
#include "shell.h"

#include <base/hash.h>
#include <http/account.h>

#include <arpa/inet.h>
#include <strings.h>

static bool has_value(const struct exchange *x, const char *header, const char *value)
{
    const char *sent = exchange_header(x, header);
    return sent && strcasecmp(sent, value) == 0;
}

static bool has_start(const struct exchange *x, const char *header, const char *start)
{
    const char *sent = exchange_header(x, header);
    return sent && strncasecmp(sent, start, strlen(start)) == 0;
}

bool origin_names_console(const struct exchange *x)
{
    return x->server->limits->has_console && has_value(x, CONSOLE_HEADER, "1");
}

/* Browsers send Sec-Fetch-Site only over https and to loopback. Where a page of another origin adds
 * a header, they always send Origin. */
bool origin_is_own(const struct exchange *x)
{
    const char *origin = exchange_header(x, "Origin");
    if (exchange_header(x, "Sec-Fetch-Site"))
        return has_value(x, "Sec-Fetch-Site", "same-origin");
    if (!origin)
        return true;
    const char *host = strstr(origin, "://");
    return host && (has_value(x, "Host", host + 3) || has_value(x, "X-Forwarded-Host", host + 3));
}

/* A client that lies only spoils its own cookie. */
bool origin_is_https(const struct exchange *x)
{
    return x->server->limits->certificate || has_start(x, "Origin", "https:") ||
           has_start(x, "X-Forwarded-Proto", "https");
}

/* --- addresses; IPv4 is mapped into IPv6 --- */

static struct in6_addr mapped(struct in_addr v4)
{
    struct in6_addr v6 = {.s6_addr = {[10] = 0xFF, [11] = 0xFF}};
    memcpy(v6.s6_addr + 12, &v4, sizeof v4);
    return v6;
}

static struct in6_addr peer_of(const struct exchange *x)
{
    const void *from =
        MHD_get_connection_info(x->connection->mhd, MHD_CONNECTION_INFO_CLIENT_ADDRESS)
            ->client_addr;
    const struct sockaddr_in *v4 = from;
    return v4->sin_family == AF_INET6 ? ((const struct sockaddr_in6 *)from)->sin6_addr
                                      : mapped(v4->sin_addr);
}

static bool is_proxy(const struct exchange *x, struct in6_addr address)
{
    const struct cluster_gateway *g = x->server->limits;
    uint32_t v4;
    memcpy(&v4, address.s6_addr + 12, sizeof v4);
    return IN6_IS_ADDR_V4MAPPED(&address) && subnets_contain(g->proxies, g->n_proxies, ntohl(v4));
}

const char *origin_proxy_user(const struct exchange *x)
{
    const char *header = x->server->limits->user_header, *user = NULL;
    if (!header || !x->connection || !is_proxy(x, peer_of(x)))
        return NULL;
    for (size_t i = 0; i < x->headers.n; i++) {
        if (strcasecmp(x->headers.items[i].name, header) == 0)
            user = user ? "" : x->headers.items[i].value;
    }
    return user;
}

/* Takes the last address off the first `*len` bytes of a list. False: there is none. */
static bool take_last(const char *list, size_t *len, struct in6_addr *out)
{
    char text[INET6_ADDRSTRLEN];
    struct in_addr v4;
    size_t end = *len;
    while (end > 0 && strchr(", ", list[end - 1]))
        end--;
    for (*len = end; *len > 0 && !strchr(", ", list[*len - 1]);)
        --*len;
    (void)snprintf(text, sizeof text, "%.*s", (int)(end - *len), list + *len);
    if (inet_pton(AF_INET, text, &v4) != 1)
        return inet_pton(AF_INET6, text, out) == 1;
    *out = mapped(v4);
    return true;
}

/* Each proxy appends its own client, so only the end of the list is true. One IPv6 subscriber has a
 * whole /64. */
uint64_t exchange_address(const struct exchange *x)
{
    struct in6_addr client = peer_of(x), before;
    const char *list = "";
    for (size_t i = 0; i < x->headers.n; i++) {
        if (strcasecmp(x->headers.items[i].name, "X-Forwarded-For") == 0)
            list = x->headers.items[i].value;
    }
    for (size_t len = strlen(list); is_proxy(x, client) && take_last(list, &len, &before);)
        client = before;
    return hash64_seed(bytes_of(client.s6_addr, IN6_IS_ADDR_V4MAPPED(&client) ? 16 : 8),
                       x->server->seed);
}
