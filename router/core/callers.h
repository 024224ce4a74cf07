/* The keys that have called this router: their current terms, and the tally of their reads. Each
 * source of a gateway is a caller too, whose permissions narrow those of the gateway's key.
 *
 * A period begins with the first read or denial of any key. Its end writes a summary to the audit
 * log for each key that had one. So the lines of a key are bounded, however much it asks. */
#ifndef ROUTE_CALLERS_H
#define ROUTE_CALLERS_H

#include "audit.h"
#include "schemas.h"

#include <sys/queue.h>

enum {
    CALLERS_PERIOD_MS = 60000,
    CALLERS_SOURCES_MAX = 32768, /* of one key; then idle ones are forgotten */
    CALLERS_HARVEST = 1000 /* people in a period: an early summary, and one at each doubling */
};

struct caller {
    struct router_client who;
    struct key_terms terms; /* holds the grant that applies */
    struct grant *of_key;   /* held; the key's part of it */
    usec_t read_us;         /* the turn that last read the terms */
    usec_t changed_us;      /* the turn that last found another grant */
    uint32_t schema;        /* the number of the schema that `unfit` is about */
    struct error unfit;     /* not ERR_OK: the grant does not fit the schema */
    struct tally tally;
    uint64_t sought, reported;         /* people in this period: now, and at the last summary */
    bool was_denied[REQUEST_TYPE_END]; /* in this period */
    uint64_t last_note;                /* the hash of its last AuditAccess */
    uint32_t n_open;                   /* requests that await their answers */

    /* Of a key. */
    struct caller_sources *sources; /* NULL until the first one calls */
    usec_t named_us;                /* the turn that last read its name */
    bool is_gateway, is_feed;
    /* Of a source. */
    LIST_ENTRY(caller) in_bucket;
    TAILQ_ENTRY(caller) in_use;
    char source[SOURCE_NAME_MAX + 1];
    size_t n_permissions;
    uint8_t permissions[];
};

/* Set the first two fields, and zero the rest. */
struct callers {
    struct turn *turn;
    const struct schemas *schemas;
    struct caller **all; /* by the key's number + 1; NULL: it has not called */
    size_t n;
    msec_t due_ms; /* the end of the period; 0: none runs */
};

/* Writes the last summaries. */
void callers_close(struct callers *cs);
/* The caller, with its terms as of this turn. NULL, only at a key's first call: no memory. */
struct caller *callers_find(struct callers *cs, const struct router_client *who);
/* Brings the caller's terms up to this turn. */
void callers_refresh(struct callers *cs, struct caller *c);
/* Is the key listed as gateway-N? Without keys, anybody may be a gateway. */
bool callers_is_gateway(struct callers *cs, struct caller *key);
/* Is it listed as feed or feed-N? */
bool callers_is_feed(struct callers *cs, struct caller *key);
/* Is it a gateway, or listed as feed or feed-N? */
bool callers_delivers_webhooks(struct callers *cs, struct caller *key);
/* As callers_find, for a source with a valid name. It lives for this turn, and while `n_open` is
 * not 0. NULL: no memory, or no place. */
struct caller *callers_find_source(struct callers *cs, struct caller *key, struct bytes name,
                                   struct bytes permissions);
void callers_count_read(struct callers *cs, struct caller *c, enum request_type type,
                        uint32_t people, bool is_miss);
/* True: it is the key's first denial of this type in the period. */
bool callers_count_denial(struct callers *cs, struct caller *c, enum request_type type);
void callers_tick(struct callers *cs);
msec_t callers_wake_ms(const struct callers *cs);

#endif
