/* The value of a cookie: a name, a number and an end, under a MAC. Any gateway with the account's
 * key can check it. Pure. */
#ifndef HTTP_TICKET_H
#define HTTP_TICKET_H

#include <base/clock.h>
#include <cluster/accounts.h>

enum { TICKET_DIGITS = 96, TICKET_SIZE = TICKET_DIGITS + ACCOUNT_NAME_MAX + 1 };

struct ticket {
    uint64_t number; /* random, and not 0 */
    msec_t ends_ms;  /* since 1970 */
};

/* `key` must be that of the named account alone. */
void ticket_write(struct ticket t, const char *name, const uint8_t key[ACCOUNT_KEY_SIZE],
                  char out[TICKET_SIZE]);
/* The name that the text claims, as a part of it. */
const char *ticket_name(const char *text);
/* False: it is forged, or has ended. */
bool ticket_read(const char *text, const uint8_t key[ACCOUNT_KEY_SIZE], msec_t now_ms,
                 struct ticket *out);

enum { TICKETS_RETURNED_MAX = 16 };

/* The tickets of one account that have been signed out. Zero it to start. */
struct returned_tickets {
    struct ticket last[TICKETS_RETURNED_MAX];
    msec_t floor_ms; /* a forgotten one ended then, so all that end no later count as returned */
};

void ticket_return(struct returned_tickets *r, struct ticket t);
bool ticket_is_returned(const struct returned_tickets *r, struct ticket t);

#endif
