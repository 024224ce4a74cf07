/* Makes each identity, such as a phone or an openid, follow the members' rows that name it
 * (docs/internals/sql-rows.md#identities-follow-their-rows). Calls block. One thread. */
#ifndef FEED_SQL_HANDOVER_H
#define FEED_SQL_HANDOVER_H

#include "difference.h"

enum { HANDOVER_CLAIMS_MAX = 4096 };

/* Zero it, and set the client. */
struct handover {
    struct oneid_client *client;
    /* The latest claims that have failed. The others wait for the next full pass. */
    struct handover_claim *claims[HANDOVER_CLAIMS_MAX];
    size_t n_claims; /* so far */
    struct arena arena;

    /* Of the current page. */
    const struct schema *schema;
    const struct sync_query *query;
    struct buf queries; /* of all feeds; empty until they are needed */
};

enum handover_outcome {
    HANDOVER_SETTLED,
    HANDOVER_RESTS,  /* the row's member is closed, and claims nothing */
    HANDOVER_TAKEN,  /* another member keeps an identity */
    HANDOVER_IN_USE, /* it stays, because some rows have it as their strongest identity */
    HANDOVER_BARRED  /* nobody has it, but the cluster refuses the link */
};

/* A part of a member's entry. */
struct handover_row {
    struct difference_stamp stamp;
    const sql_sent *sent;
    const sql_sent *other; /* the version before an own part, or after a former one; may be NULL */
    bool was_cut;          /* the version before was unfinished */
};

/* `e` is the row's event. Gives the member each identity of it that no other member's open row has.
 * `*worst` is their greatest outcome. */
enum error_code handover_claim(struct handover *h, const struct handover_row *row,
                               const struct oneid_event *e, enum handover_outcome *worst,
                               struct error *err);
/* A row of the member with this digest has changed. Repeats the claims that have waited for her. */
enum error_code handover_release(struct handover *h, uint64_t member, struct error *err);
/* Frees the identities that the part has lost, and that no other row of its person has. Those with
 * `over_limit: newest` stay. With `restates`, it instead ends their being current. */
enum error_code handover_give_up(struct handover *h, const struct handover_row *row, bool restates,
                                 struct error *err);
/* Has the page's query a column of that namespace? */
bool handover_is_mapped(const struct handover *h, const char *ns);
/* Has the member an open row in the query, beside those with one of the flags `unless`? */
enum error_code handover_has_open_row(struct handover *h, uint32_t query, uint64_t person,
                                      uint32_t unless, bool *out, struct error *err);
/* Has the person of `own`, which may be NULL, an open row in the query, as a merged member may? */
enum error_code handover_is_open(struct handover *h, uint32_t query, const sql_sent *own, bool *out,
                                 struct error *err);
/* Frees the holder's identity, unless it was linked after `until_ms`. It may return to her. */
enum error_code handover_free(struct oneid_client *client, const struct oneid_identity *id,
                              uint64_t holder, msec_t until_ms, bool *is_free, struct error *err);
/* Before such a free: `link` names a member, and an identity that she has shared with its holder.
 * Gives her the holder's noes that concern it. */
enum error_code handover_pass_noes(struct oneid_client *client, const struct schema *schema,
                                   const struct oneid_event *link, msec_t until_ms,
                                   struct error *err);
/* Frees the result. A refusal is no failure, unless a retry or another key may mend it. */
enum error_code handover_end(struct oneid_result *r, struct error *err);
void handover_close(struct handover *h);

#endif
