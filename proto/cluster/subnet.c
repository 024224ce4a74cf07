#include <cluster/subnet.h>

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

static uint32_t mask_of(unsigned prefix)
{
    return prefix == 0 ? 0 : UINT32_MAX << (32 - prefix);
}

/* `text` is "" or "/N". */
static bool parse_prefix(const char *text, unsigned *out)
{
    *out = text[0] == '\0' ? 32 : 0;
    if (text[0] == '\0')
        return true;
    size_t digits = strspn(++text, "0123456789");
    if (digits < 1 || digits > 2 || text[digits] != '\0')
        return false;
    for (size_t i = 0; i < digits; i++)
        *out = *out * 10 + (unsigned)(text[i] - '0');
    return *out <= 32;
}

bool subnet_parse(const char *text, struct subnet *out)
{
    char host[INET_ADDRSTRLEN] = "";
    struct in_addr address;
    unsigned prefix;
    size_t len = strcspn(text, "/");
    if (len >= sizeof host)
        return false;
    memcpy(host, text, len);
    if (inet_pton(AF_INET, host, &address) != 1 || !parse_prefix(text + len, &prefix))
        return false;
    *out = (struct subnet){ntohl(address.s_addr) & mask_of(prefix), (uint8_t)prefix};
    return true;
}

void subnet_format(struct subnet s, char out[SUBNET_TEXT_SIZE])
{
    (void)snprintf(out, SUBNET_TEXT_SIZE, "%u.%u.%u.%u/%u", s.address >> 24, s.address >> 16 & 255,
                   s.address >> 8 & 255, s.address & 255, s.prefix);
}

bool subnets_contain(const struct subnet *list, size_t n, uint32_t address)
{
    for (size_t i = 0; i < n; i++) {
        if ((address & mask_of(list[i].prefix)) == list[i].address)
            return true;
    }
    return false;
}
