#include <cluster/subnet.h>

#include <stdio.h>
#include <string.h>

enum { BITS = 128 };

static struct ip masked(struct ip ip, unsigned prefix)
{
    for (unsigned i = prefix / 8; i < sizeof ip.bytes; i++)
        ip.bytes[i] &= (uint8_t)(i == prefix / 8 ? 0xFF00U >> prefix % 8 : 0);
    return ip;
}

/* `text` is "" or "/N". */
static bool parse_prefix(const char *text, unsigned max, unsigned *out)
{
    *out = text[0] == '\0' ? max : 0;
    if (text[0] == '\0')
        return true;
    size_t digits = strspn(++text, "0123456789");
    if (digits < 1 || digits > 3 || text[digits] != '\0')
        return false;
    for (size_t i = 0; i < digits; i++)
        *out = *out * 10 + (unsigned)(text[i] - '0');
    return *out <= max;
}

bool subnet_parse(const char *text, struct subnet *out)
{
    struct ip address;
    unsigned prefix, before = strchr(text, ':') ? 0 : IP_V4_BITS_BEFORE;
    size_t len = strcspn(text, "/");
    if (!ip_parse(bytes_of(text, len), &address) ||
        !parse_prefix(text + len, BITS - before, &prefix))
        return false;
    *out = (struct subnet){masked(address, before + prefix), (uint8_t)(before + prefix)};
    return true;
}

void subnet_format(struct subnet s, char out[SUBNET_TEXT_SIZE])
{
    char address[IP_TEXT_SIZE];
    uint8_t bits = (uint8_t)(s.prefix - (ip_is_v4(s.address) ? IP_V4_BITS_BEFORE : 0));
    ip_format(s.address, address);
    (void)snprintf(out, SUBNET_TEXT_SIZE, "%s/%u", address, bits);
}

bool subnets_contain(const struct subnet *list, size_t n, struct ip address)
{
    for (size_t i = 0; i < n; i++) {
        if (ip_equal(masked(address, list[i].prefix), list[i].address))
            return true;
    }
    return false;
}

bool subnet_has_all_ipv4(struct subnet s)
{
    struct ip any;
    return s.prefix <= IP_V4_BITS_BEFORE && ip_parse(bytes_of_str("0.0.0.0"), &any) &&
           subnets_contain(&s, 1, any);
}
