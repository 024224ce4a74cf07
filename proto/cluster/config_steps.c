/* The built-in event that records the steps of automations. No schema's text has it, so every
 * process adds it in the same way: a change of it needs new rules. */
#include "config_internal.h"

/* A person is due again once the index drops a step. So it stays for 40 years, which is more than a
 * schema may ask for, and near the most that the index can rank. */
enum { STEP_KEEP_DAYS = 14640 };

static struct schema_field field_of(const char *name, enum field_type type)
{
    return (struct schema_field){.name = name,
                                 .id = name_id_of(NAME_FIELD, bytes_of_str(name)),
                                 .type = type,
                                 .summed = type == FIELD_NUMBER};
}

static struct schema_event event_of(const char *name)
{
    static const char *const ENUMS[] = {"automation", "step", "outcome", "post", "group", "state"};
    struct schema_event e = {.name = name,
                             .id = name_id_of(NAME_EVENT, bytes_of_str(name)),
                             .texts = {field_of("key", FIELD_TEXT)},
                             .n_texts = 1,
                             .counted = true,
                             .keep_days = STEP_KEEP_DAYS,
                             .history_days = 36600};
    for (size_t i = 0; i < sizeof ENUMS / sizeof *ENUMS; i++)
        e.fields[e.n_fields++] = field_of(ENUMS[i], FIELD_ENUM);
    e.fields[e.n_fields++] = field_of("run", FIELD_NUMBER);
    e.fields[e.n_fields++] = field_of("points", FIELD_NUMBER);
    e.key = e.texts[0].id;
    return e;
}

enum error_code config_add_steps(struct schema *s, struct bytes name, struct arena *arena,
                                 struct error *err)
{
    bool is_usual = bytes_equal(name, bytes_of_str(STEP_EVENT));
    if (!is_usual && !bytes_equal(name, bytes_of_str(STEP_EVENT_SPARE)))
        return error_set(err, ERR_CONFIG, "schema: unknown name for the steps of automations");
    struct schema_event e = event_of(is_usual ? STEP_EVENT : STEP_EVENT_SPARE);
    if (schema_event_by_id(s, e.id))
        return error_set(err, ERR_CONFIG,
                         CODED(event_name_built_in, "schema: the event %s is built in, for the "
                                                    "steps of automations: choose another name"),
                         e.name);
    if (!s->events) /* otherwise config_read_events has left room for one */
        s->events = arena_alloc(arena, sizeof e);
    if (!s->events)
        return error_set(err, ERR_NOMEM, "no memory for a schema");
    size_t at = s->n_events++;
    for (; at > 0 && s->events[at - 1].reversal; at--)
        s->events[at] = s->events[at - 1];
    s->events[at] = e;
    s->steps = &s->events[at];
    return schema_seal(s, arena) ? ERR_OK : error_set(err, ERR_NOMEM, "no memory for a schema");
}
