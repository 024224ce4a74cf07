/* Consent, as facts (docs/reference/consent.md).
 *
 * A router sends each yes or no as a FACT_STATEMENT. The shard adds the FACT_CONSENT that follows
 * from it. Both lie in the fragment of the event's primary, so merges, unlinks, erases and undos
 * treat them like any other fact. */
#ifndef PROTO_CONSENT_H
#define PROTO_CONSENT_H

#include <proto/facts.h>

enum { CONSENT_PROOF_BYTES = 256 };
/* A yes that is further ahead of its first receipt has a wrong date. */
enum { CONSENT_AHEAD_MS = 5 * 60000 };

/* From rules 25, a FACT_CONSENT with this sub says whether a feed misses the person's row. It is
 * not the person's word: its no withdraws like any other, but its yes only lifts that no. */
#define CONSENT_ABSENCE "a"

enum consent_state { CONSENT_UNSTATED, CONSENT_GIVEN, CONSENT_WITHDRAWN };

/* `c` lies in its schema's array. A channel follows the latest word on it or on its purpose. A
 * purpose with channels is given if all are, and withdrawn if any is. */
enum consent_state consent_state_of(struct bytes view, const struct schema_consent *c);
static inline bool consent_holds(struct bytes view, const struct schema_consent *c)
{
    return consent_state_of(view, c) == CONSENT_GIVEN;
}
/* The view from its first FACT_CONSENT on. It answers the same, and spares repeated walks. */
struct bytes consent_facts_of(struct bytes view);

/* Statements that differ only in their receipts are one. */
struct consent_statement {
    name_id name;
    bool is_given, is_dated;
    /* If it is undated: 0, or the time of the yes that this no has followed. */
    msec_t at;
    struct bytes source, proof;
    msec_t first_received, last_received;
};
/* Copies the texts into the builder's arena. */
void consent_statement_add(struct facts_builder *b, const struct consent_statement *s);
/* Borrows from a FACT_STATEMENT. False: it is malformed. */
bool consent_statement_take(const struct fact *f, struct consent_statement *out);
/* Its FACT_CONSENT. A yes is never later than its first receipt, and without a sound date it is the
 * oldest. A no without a date is as of its last receipt. */
struct fact consent_fact_of(const struct consent_statement *s);

/* A refused event still withdraws, as a message with these facts and in this scope. */
void consent_put_withdrawals(struct buf *out, struct bytes facts);
uint64_t consent_withdrawal_scope(uint64_t scope);

#endif
