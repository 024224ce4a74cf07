/* Automations (automations.h). */
#include "client.h"

#include <client/automations.h>
#include <oneid/v1/automations.pb-c.h>
#include <proto/generated.h>

static enum error_code read_list(struct oneid_result *out, const struct response *r,
                                 struct arena *scratch)
{
    struct error err;
    struct builder *b = &out->memory;
    const Oneid__V1__AutomationList *list =
        generated_unpack(&oneid__v1__automation_list__descriptor, r->rows, scratch, &err);
    if (!list)
        return err.code;
    struct oneid_automation *to = builder_array(b, list->n_automations, sizeof *to);
    for (size_t i = 0; to && i < list->n_automations; i++) {
        const Oneid__V1__Automation *a = list->automations[i];
        to[i] = (struct oneid_automation){.name = builder_text(b, bytes_of_binary(a->name)),
                                          .text = builder_text(b, bytes_of_binary(a->text)),
                                          .field = builder_text(b, bytes_of_binary(a->field)),
                                          .paused = a->paused,
                                          .reason = builder_text(b, bytes_of_binary(a->reason)),
                                          .created = a->created,
                                          .edited = a->edited,
                                          .created_ms = a->created_ms,
                                          .edited_ms = a->edited_ms,
                                          .begun = a->begun,
                                          .lifted_ms = a->lifted_ms,
                                          .skips = builder_text(b, bytes_of_binary(a->skips))};
    }
    out->automations = (struct oneid_automations){
        .catalogue = r->catalogue,
        .automations = POINTERS_TO(b, to, list->n_automations),
        .n_automations = list->n_automations,
        .step_event = builder_text(b, r->step_event),
        .rehearsal = list->rehearsal,
        .campaign_event = builder_text(b, bytes_of_binary(list->campaign_event)),
        .message_event = builder_text(b, bytes_of_binary(list->message_event))};
    return ERR_OK;
}

static struct oneid_call *start(struct oneid_client *c, enum request_type type, const char *name,
                                const char *text, uint32_t deadline_ms)
{
    static const struct result_type LIST = {PART_AUTOMATIONS, read_list};
    bool lists = type == REQUEST_AUTOMATIONS || type == REQUEST_AUTOMATION_CHECK;
    struct step s = {
        .request = {.type = type, .name = bytes_of_str(name), .change = bytes_of_str(text)},
        .type = lists ? &LIST : &RESULT_CATALOGUE};
    return client_start(c, NULL, &s, deadline_ms);
}

struct oneid_call *oneid_automation_define(struct oneid_client *c, const char *name,
                                           const char *text, uint32_t deadline_ms)
{
    return start(c, REQUEST_AUTOMATION_DEFINE, name, text, deadline_ms);
}

struct oneid_call *oneid_automation_drop(struct oneid_client *c, const char *name,
                                         uint32_t deadline_ms)
{
    return start(c, REQUEST_AUTOMATION_DROP, name, NULL, deadline_ms);
}

struct oneid_call *oneid_automation_pause(struct oneid_client *c, const char *name,
                                          const char *reason, uint32_t deadline_ms)
{
    return start(c, REQUEST_AUTOMATION_PAUSE, name, reason, deadline_ms);
}

struct oneid_call *automations_resume(struct oneid_client *c, const char *name, const char *skips,
                                      uint32_t deadline_ms)
{
    return start(c, REQUEST_AUTOMATION_RESUME, name, skips, deadline_ms);
}

struct oneid_call *oneid_automation_resume(struct oneid_client *c, const char *name,
                                           uint32_t deadline_ms)
{
    return automations_resume(c, name, NULL, deadline_ms);
}

struct oneid_call *oneid_automation_begin(struct oneid_client *c, const char *name,
                                          uint64_t created, uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_AUTOMATION_BEGIN,
                                 .name = bytes_of_str(name),
                                 .fingerprint = created},
                     .type = &RESULT_CATALOGUE};
    return client_start(c, NULL, &s, deadline_ms);
}

struct oneid_call *oneid_automation_check(struct oneid_client *c, const char *name,
                                          const char *text, uint32_t deadline_ms)
{
    return start(c, REQUEST_AUTOMATION_CHECK, name, text, deadline_ms);
}

struct oneid_call *oneid_automations(struct oneid_client *c, const char *name, uint32_t deadline_ms)
{
    return start(c, REQUEST_AUTOMATIONS, name, NULL, deadline_ms);
}

const struct oneid_automations *oneid_result_automations(const struct oneid_result *r)
{
    return result_has(r, PART_AUTOMATIONS) ? &r->automations : NULL;
}
