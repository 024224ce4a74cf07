/* The members' own statements: consent, a tag that lists and events dispute, and a birthday.
 * The model follows docs/reference/consent.md. It takes only the time of receipt from a command.
 * Numbers such as (P4) are the invariants of a programme in docs/internals/protocol.md.
 *
 * Without plan.has_programme, messages say nothing and nothing is checked. */
#ifndef SIM_WISHES_H
#define SIM_WISHES_H

#include "sim.h"

#include <proto/request.h>

#define WISHES_TAG "news"

/* Call once all messages are planned. Appends the withdrawals of those that may be refused. */
void wishes_plan(struct world *w);
/* Adds to an event that has one trait and one tag. Borrows from the scratch. */
void wishes_put(struct world *w, struct message *m, struct event_message *e);
/* Are these the facts that a router keeps of any refused message; of this one? */
bool wishes_is_withdrawal(struct bytes facts);
bool wishes_has_proof(const struct message *m, struct bytes facts);

/* The message counts, with these facts. `logged_ms`: the time of its entry; 0 for a spare. */
void wishes_on_count(struct world *w, struct message *m, struct bytes facts, msec_t logged_ms);
/* Afterwards, from rules 26: an undated no follows each yes that the person has. */
void wishes_date_no(const struct world *w, struct message *m, const struct ghost *g);
/* Afterwards: a list's unchanged or overtaken cell gets its earlier moment. */
void wishes_date_cell(struct world *w, struct message *m, const struct ghost *g);
/* The message has counted in the command that opened its person. */
void wishes_on_opening(struct world *w, const struct message *m);
/* May this answer refuse the message's undated yes, because somebody has given up its phone? */
bool wishes_refuses_yes(const struct world *w, const struct message *m, const struct response *a);
/* Its sender has heard that a shard refused it. */
void wishes_on_refusal(struct world *w, const struct message *m);
/* The command takes an identity of an erased person. */
void wishes_on_rebirth(struct world *w, const struct command *c);

/* 0: the person has no birthday. */
int32_t wishes_born(const struct world *w, const struct ghost *g);
/* The person's withdrawn consents, as bits. */
uint32_t wishes_withdrawn(const struct world *w, const struct ghost *g);
void wishes_check_view(struct world *w, const struct ghost *g, struct bytes view);
/* Needs a published index. */
void wishes_check_index(struct world *w, const struct ghost *g);

#endif
