/* Why a person was changed, for the audit log. Free text could hold personal data. */
#ifndef PROTO_REASON_H
#define PROTO_REASON_H

#include <base/bytes.h>

enum { REASON_MAX = 24, TICKET_MAX = 24, TICKET_DIGITS_MAX = 10 };

/* Makes an adjustment's request a redemption (docs/internals/adjustments.md). Also its source. */
#define REASON_REDEEM "redeem"
/* Makes it a guide's claim of a member (docs/internals/scopes.md). Also its allowance. */
#define REASON_CLAIM "claim"

/* These follow "expected" in an error text. */
extern const char REASON_WORDS[], ADJUSTMENT_REASONS[], TICKET_FORM[];

bool reason_is_known(struct bytes word);
bool reason_is_of_adjustment(struct bytes word);
/* A ticket is neither a phone nor an e-mail address, and has too few digits for a mobile number. */
bool reason_is_ticket(struct bytes text);

#endif
