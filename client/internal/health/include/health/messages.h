/* Judges whether a step's post may reach somebody who has said no, or an old phone number. The
 * notes of a definition and the warnings of `check` both come from here. No I/O.
 *
 * `w` is the step's webhook. It is NULL if the caller cannot see it, as without the cluster file
 * or an admin key. */
#ifndef HEALTH_MESSAGES_H
#define HEALTH_MESSAGES_H

#include <automation/automation.h>
#include <cluster/config.h>

/* True if the step posts, and neither it nor `w` is known to ask for a consent. */
bool messages_lack_consent(const struct automation_step *s, const struct cluster_webhook *w);
/* True if the step sends SMS and asks for a consent, but a no to the schema's channels `sms` would
 * not stop it. False if the schema has no such channel. */
bool messages_ignore_sms_consent(const struct automation_step *s, const struct cluster_webhook *w,
                                 const struct schema *schema);
/* True if `ns` has phones but no current value, and the step may send to it. */
bool messages_may_use_old_phone(const struct automation_step *s, const struct cluster_webhook *w,
                                const struct schema_namespace *ns);

#endif
