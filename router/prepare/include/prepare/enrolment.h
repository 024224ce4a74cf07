/* The event of an ENROL (docs/internals/scopes.md). Pure, like prepare.h. */
#ifndef PREPARE_ENROLMENT_H
#define PREPARE_ENROLMENT_H

#include <prepare/prepare.h>

/* As prepare_event, but it leaves nothing out, and takes the router's time. The traits must satisfy
 * the scope `within`, unless that is empty. It sets the date `joined`, if the schema has one. */
enum error_code prepare_enrolment(const struct event_message *e, const struct prepare_rules *rules,
                                  struct bytes within, struct arena *arena, struct saga_ingest *out,
                                  struct error *err);
/* Then any ordinary write wins, and else the earliest enrolment or claim. False: no memory. */
bool prepare_negate_times(struct bytes *facts, struct arena *arena);

#endif
