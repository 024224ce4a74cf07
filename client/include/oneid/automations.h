/* Automations: steps that the cluster takes once for each person (docs/reference/automations.md).
 * A gateway runs them. */
#ifndef ONEID_AUTOMATIONS_H
#define ONEID_AUTOMATIONS_H

#include <oneid/segments.h>

#ifdef __cplusplus
extern "C" {
#endif

struct oneid_automation {
    const char *name;
    const char *text;  /* the definition, in canonical form */
    const char *field; /* names a person's due step, in watches, sidebars and expressions */
    bool paused;
    const char *reason; /* of the pause; may be empty */
    /* The catalogue's version at the first definition, and at the last edit. A pause changes
     * neither. After a drop, the same name gets another `created`. */
    uint64_t created, edited;
    int64_t created_ms, edited_ms; /* their times */
    /* False: it has `from: now`, and those who match already are not yet marked. Nobody is due
     * until then. */
    bool begun;
    int64_t lifted_ms; /* the brake is lifted for the day of this time; 0: it never was */
    const char *skips; /* providers' codes that are final for it, with commas between them */
};

struct oneid_automations {
    uint64_t catalogue;                                /* the version */
    const struct oneid_automation *const *automations; /* by name */
    size_t n_automations;
    const char *step_event; /* "step", unless that name was taken; "": none was ever defined */
    bool rehearsal;         /* the cluster is one, and must post nothing */
    /* "campaign_step" and "message", likewise; "": the cluster does not have them yet. */
    const char *campaign_event, *message_event;
};

/* Role admin. Defines or edits an automation; `text` is YAML or JSON. A paused one stays paused.
 * The result of this and the next four is a catalogue (oneid_result_catalogue). */
ONEID_CALL struct oneid_call *oneid_automation_define(struct oneid_client *c, const char *name,
                                                      const char *text, uint32_t deadline_ms);
/* Role admin. People keep the steps that they had. */
ONEID_CALL struct oneid_call *oneid_automation_drop(struct oneid_client *c, const char *name,
                                                    uint32_t deadline_ms);
/* Role writer. `reason` has at most 256 bytes, and may be NULL. A paused one keeps its reason. */
ONEID_CALL struct oneid_call *oneid_automation_pause(struct oneid_client *c, const char *name,
                                                     const char *reason, uint32_t deadline_ms);
/* Role admin. After a pause by the brake, it lifts the brake for today. */
ONEID_CALL struct oneid_call *oneid_automation_resume(struct oneid_client *c, const char *name,
                                                      uint32_t deadline_ms);
/* Role writer. Sets `begun`; gateways and oneidctl do that by themselves. ONEID_ERR_CONFLICT: the
 * automation has another `created`. */
ONEID_CALL struct oneid_call *oneid_automation_begin(struct oneid_client *c, const char *name,
                                                     uint64_t created, uint32_t deadline_ms);

/* Role writer. Checks all that oneid_automation_define does, and stores nothing. The result lists
 * the automation as it would be: `created` differs from `edited` if it changes another. */
ONEID_CALL struct oneid_call *oneid_automation_check(struct oneid_client *c, const char *name,
                                                     const char *text, uint32_t deadline_ms);
/* Gets one, or with NULL all. */
ONEID_CALL struct oneid_call *oneid_automations(struct oneid_client *c, const char *name,
                                                uint32_t deadline_ms);
/* Of these two. */
ONEID_API const struct oneid_automations *oneid_result_automations(const struct oneid_result *r);

#ifdef __cplusplus
}
#endif

#endif
