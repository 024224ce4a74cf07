/* Normalises telephone numbers to E.164, such as `+8613800138000`. */
#ifndef CLUSTER_PHONE_H
#define CLUSTER_PHONE_H

#include <base/bytes.h>
#include <cluster/schema.h>

/* The numbers under one calling code. Bit n of a length: n digits may follow the code. */
struct phone_plan {
    uint16_t code;
    const char *trunk;        /* national dialling prefix; "" for none */
    uint16_t mobile, lengths; /* of mobile numbers; of all subscriber numbers */
    const char *regions;      /* ISO 3166, separated by spaces; "" for satellites */
};

/* By rising code. */
extern const struct phone_plan PHONE_PLANS[];
extern const size_t PHONE_PLANS_COUNT;

/* The default for namespaces without a country. */
#define PHONE_COUNTRY "CN"

/* The plan of a region such as "CN"; NULL: there is none. */
const struct phone_plan *phone_plan_of(const char *region);

enum { PHONE_SIZE = 32 };

/* Writes the E.164 form, at most PHONE_SIZE bytes, and its length. A number without a leading + or
 * 00 belongs to `home`. An extension is kept as `;ext=12`. IDENTITY_BAD_FORM: not exactly one
 * number, or impossible in `home`. IDENTITY_BLOCKED: 1111111111, 1234567890. */
enum identity_verdict phone_normalize(const struct phone_plan *home, struct bytes text,
                                      uint8_t *out, size_t *len);

#endif
