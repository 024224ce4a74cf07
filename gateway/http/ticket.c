#include "ticket.h"

#include <sodium.h>
#include <stdio.h>

enum { FACTS = 16, RAW = FACTS + crypto_auth_BYTES };

_Static_assert(2 * RAW == TICKET_DIGITS && ACCOUNT_KEY_SIZE == crypto_auth_KEYBYTES, "sizes");

void ticket_write(struct ticket t, const char *name, const uint8_t key[ACCOUNT_KEY_SIZE],
                  char out[TICKET_SIZE])
{
    uint8_t raw[RAW];
    bytes_store_u64(raw, t.number);
    bytes_store_u64(raw + 8, (uint64_t)t.ends_ms);
    (void)crypto_auth(raw + FACTS, raw, FACTS, key);
    (void)sodium_bin2hex(out, TICKET_DIGITS + 1, raw, RAW);
    (void)snprintf(out + TICKET_DIGITS, TICKET_SIZE - TICKET_DIGITS, "%s", name);
}

const char *ticket_name(const char *text)
{
    return text + strnlen(text, TICKET_DIGITS);
}

bool ticket_read(const char *text, const uint8_t key[ACCOUNT_KEY_SIZE], msec_t now_ms,
                 struct ticket *out)
{
    uint8_t raw[RAW];
    size_t len = 0;
    if (sodium_hex2bin(raw, RAW, text, strnlen(text, TICKET_DIGITS), NULL, &len, NULL) != 0 ||
        len != RAW || crypto_auth_verify(raw + FACTS, raw, FACTS, key) != 0)
        return false;
    *out = (struct ticket){bytes_load_u64(raw), (msec_t)bytes_load_u64(raw + 8)};
    return now_ms < out->ends_ms;
}

void ticket_return(struct returned_tickets *r, struct ticket t)
{
    struct ticket *earliest = &t;
    for (struct ticket *kept = r->last; kept < r->last + TICKETS_RETURNED_MAX; kept++)
        earliest = kept->ends_ms < earliest->ends_ms ? kept : earliest;
    r->floor_ms = earliest->ends_ms > r->floor_ms ? earliest->ends_ms : r->floor_ms;
    *earliest = t;
}

bool ticket_is_returned(const struct returned_tickets *r, struct ticket t)
{
    for (size_t i = 0; i < TICKETS_RETURNED_MAX; i++) {
        if (r->last[i].number == t.number)
            return true;
    }
    return t.ends_ms <= r->floor_ms;
}
