/* Sends the record of a step, with the step's changes in the same event. */
#ifndef BASELINE_STEP_EVENT_H
#define BASELINE_STEP_EVENT_H

#include <automation/automation.h>
#include <oneid/automations.h>

/* Parses one of a list. The result lives in `arena`. The errors of automation_parse. */
enum error_code step_event_parse_definition(const struct oneid_automations *list,
                                            const struct oneid_automation *stored,
                                            struct arena *arena, struct automation *out,
                                            struct error *err);
/* The record and its points count once, also if it is sent again. A step's `last_day` counts from
 * `today`. */
struct oneid_call *step_event_send(struct oneid_client *c, const struct automation *a,
                                   const struct automation_due *due, uint64_t person, int32_t today,
                                   uint32_t deadline_ms);

#endif
