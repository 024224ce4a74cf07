#include <baseline/step_event.h>

#include <base/iso_time.h>
#include <cluster/schema.h>
#include <base/coded.h>

struct changes {
    struct oneid_value traits[AUTOMATION_CHANGES_MAX], counters[AUTOMATION_CHANGES_MAX];
    struct oneid_str tags_add[AUTOMATION_CHANGES_MAX], tags_remove[AUTOMATION_CHANGES_MAX];
};

enum error_code step_event_parse_definition(const struct oneid_automations *list,
                                            const struct oneid_automation *stored,
                                            struct arena *arena, struct automation *out,
                                            struct error *err)
{
    enum error_code rc =
        automation_parse(bytes_of_str(stored->name), bytes_of_str(stored->text), arena, out, err);
    if (rc != ERR_OK)
        return rc;
    out->event =
        (const char *)arena_copy(arena, bytes_of(list->step_event, strlen(list->step_event) + 1))
            .data;
    return out->event ? ERR_OK
                      : error_set(err, ERR_NOMEM,
                                  CODED(automation_no_memory, "no memory for the automation"));
}

static struct oneid_value value_of(const char *name, const char *text, int64_t number)
{
    return (struct oneid_value){.name = name,
                                .type = text ? ONEID_TEXT : ONEID_INTEGER,
                                .integer = number,
                                .text = oneid_str_of(text)};
}

/* The router converts a text to the trait's type. */
static void add_change(struct oneid_event *e, struct changes *to, const struct automation_change *c)
{
    switch (c->kind) {
    case AUTOMATION_ADD:
        to->counters[e->n_counters++] = value_of(c->name, NULL, c->amount);
        break;
    case AUTOMATION_TAG:
        to->tags_add[e->n_tags_add++] = oneid_str_of(c->name);
        break;
    case AUTOMATION_UNTAG:
        to->tags_remove[e->n_tags_remove++] = oneid_str_of(c->name);
        break;
    case AUTOMATION_SET:
        to->traits[e->n_traits++] = value_of(c->name, c->value, 0);
        break;
    case AUTOMATION_UNSET:
        to->traits[e->n_traits++] = (struct oneid_value){.name = c->name, .type = ONEID_NULL};
        break;
    }
}

/* `until` is room for a text that the event borrows. */
static void add_gifts(struct oneid_event *e, const struct automation_step *s,
                      struct iso_text *until)
{
    const struct gift *g = &s->grant;
    e->coupon = oneid_str_of(s->coupon);
    *(g->kind == GIFT_CARD ? &e->grant_card : &e->grant_level) =
        oneid_str_of((const char *)g->name.data);
    e->grant_days = g->length.days;
    e->grant_months = g->length.months;
    *until = iso_time_date(g->length.until);
    e->grant_until = oneid_str_of(g->length.until ? until->text : NULL);
}

struct oneid_call *step_event_send(struct oneid_client *c, const struct automation *a,
                                   const struct automation_due *due, uint64_t person, int32_t today,
                                   uint32_t deadline_ms)
{
    struct automation_record record;
    struct oneid_value fields[AUTOMATION_FIELDS_MAX];
    struct changes changes;
    automation_record_of(a, due, &record);
    for (size_t i = 0; i < record.n_fields; i++) {
        const struct automation_field *f = &record.fields[i];
        fields[i] = value_of(f->name, f->text, f->number);
        if (f->millionths) {
            fields[i].type = ONEID_REAL;
            fields[i].real = (double)f->number + f->millionths / 1e6;
        }
    }
    struct oneid_event e = {.size = sizeof e,
                            .source = oneid_str_of(STEP_SOURCE),
                            .one_id = person,
                            .ts_ms = due->claim.at_ms,
                            .name = a->event,
                            .fields = fields,
                            .n_fields = record.n_fields,
                            .traits = changes.traits,
                            .counters = changes.counters,
                            .tags_add = changes.tags_add,
                            .tags_remove = changes.tags_remove};
    for (size_t i = 0; automation_acts(due) && i < due->step->n_changes; i++)
        add_change(&e, &changes, &due->step->changes[i]);
    struct iso_text last_day;
    if (automation_acts(due) && due->step->valid_days) {
        last_day = iso_time_date(today + (int32_t)due->step->valid_days);
        e.last_day = oneid_str_of(last_day.text);
    }
    struct iso_text until;
    if (automation_acts(due))
        add_gifts(&e, due->step, &until);
    return oneid_ingest(c, &e, deadline_ms);
}
