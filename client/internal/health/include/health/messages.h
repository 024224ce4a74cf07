/* Judges whether a step's post may reach somebody who has said no. No I/O.
 *
 * `w` is the step's webhook. It is NULL if the caller cannot see it, as without the cluster file
 * or an admin key. */
#ifndef HEALTH_MESSAGES_H
#define HEALTH_MESSAGES_H

#include <automation/automation.h>
#include <cluster/config.h>
#include <oneid/oneid.h>

/* ERR_INVALID if the step posts, is no service, and lacks a consent that covers its channel, or
 * if it sends SMS through a channel that leaves `receipts` open. `schema` may be NULL. */
enum error_code messages_check_consent(const struct automation_step *s,
                                       const struct cluster_webhook *w, const struct schema *schema,
                                       struct error *err);
/* For a step that has not passed that check, or whose webhook has changed since: has the person
 * an opt-out that its consents do not test? `w` is not NULL. */
bool messages_meet_unasked_no(const struct automation_step *s, const struct cluster_webhook *w,
                              const struct oneid_profile *p);

#endif
