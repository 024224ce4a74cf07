/* The sources that a gateway knows, and what each one uses at the moment. */
#ifndef HTTP_SOURCES_H
#define HTTP_SOURCES_H

#include "ticket.h"

#include <base/bytes.h>
#include <base/clock.h>
#include <cluster/member.h>
#include <http/exchange.h>

/* The parts of a source's line beside its numbers. It owns all. */
struct source_terms {
    char *permissions, *anonymous, *assign, *daily, *show, *redeem;
    struct buf secret_text;
    struct source_limits limits;
};

/* One key or account. It lives until sources_close; a key that has left the list has no rights. */
struct source {
    struct cluster_source config; /* its texts are those of `terms` */
    struct source_terms terms;
    struct source_member member;
    msec_t *members_paid_at; /* by hash: when a member's requests are forgotten; NULL: none yet */
    struct oneid_relay relay;
    bool is_of_directory;
    bool has_changed;  /* the last list gave it other permissions */
    msec_t browser_at; /* when a browser last used it; 0: never */
    msec_t proxy_noted_until;
    int64_t credit; /* thousandths of a unit of its rate; a batch may overdraw it */
    msec_t credited_at;
    size_t held, open; /* bytes and exchanges */
    size_t uploads;
    uint64_t requests, throttled;
    char spelled[SOURCE_NAME_MAX + 1]; /* an account's name for routers */
    struct returned_tickets returned;
};

/* Zero it to start. */
struct sources {
    struct buf all; /* struct source *, by hash */
};

/* Replaces those of the file, and reads their secrets. After an error the old list stays. */
enum error_code sources_set(struct sources *s, const struct cluster_source *list, size_t n,
                            struct error *err);
/* Adds one of the directory. NULL: its hash is on the list already, or its terms are broken. */
struct source *sources_admit(struct sources *s, const struct cluster_source *c);
/* Takes all of the directory, or else all of the file, off the list. */
void sources_dismiss(struct sources *s, bool of_directory);
/* These two include the ones that have left the list. */
size_t sources_count(const struct sources *s);
const struct source *sources_at(const struct sources *s, size_t i);
/* Clears `has_changed`. */
void sources_settle(struct sources *s);
void sources_close(struct sources *s);
/* NULL: the key is not on the list. */
struct source *sources_find(const struct sources *s, struct bytes key);
struct source *sources_find_hash(const struct sources *s, const uint8_t hash[SOURCE_HASH_SIZE]);
/* As server_exposed. */
void sources_exposed(const struct sources *s, msec_t now, char out[SOURCES_EXPOSED_MAX + 1]);
void sources_metrics(const struct sources *s, struct buf *out);

/* The seconds until the source's rate allows a request; 0: now. */
unsigned source_wait_seconds(struct source *s, msec_t now);
void source_charge(struct source *s, size_t units);
/* One unit. False: the member is over their share of the rate, and nothing was counted. */
bool source_charge_member(struct source *s, struct bytes identity, msec_t now);

#endif
