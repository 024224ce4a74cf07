/* Describes the changes of an event's `inherit`. */
#include "schema_comparing.h"

#include <base/iso_time.h>
#include <cluster/inherit.h>

/* 0: the field inherits nothing. `rule` may be NULL. */
static name_id trait_of(const struct inherit *rule, const struct schema_field *f)
{
    for (size_t i = 0; rule && i < rule->n; i++) {
        if (rule->pairs[i].field->id == f->id)
            return rule->pairs[i].trait->id;
    }
    return 0;
}

void schema_compare_inherit(const struct comparing *c, const char *event, const struct inherit *was,
                            const struct inherit *now)
{
    for (size_t i = 0; was && i < was->n; i++) {
        if (!trait_of(now, was->pairs[i].field))
            say(c, SCHEMA_CHANGES,
                CODED(inherit_removed,
                      "event %s: new records do not inherit %s. Stored ones keep their value."),
                event, was->pairs[i].field->name);
    }
    for (size_t i = 0; now && i < now->n; i++) {
        const struct inherit_pair *p = &now->pairs[i];
        if (!was || was->from != now->from || trait_of(was, p->field) != p->trait->id)
            say(c, SCHEMA_CHANGES,
                CODED(inherit_changed,
                      "event %s: from %s, a record without %s inherits its buyer's trait %s, once. "
                      "A stored record of those days does so with its next version, or with "
                      "'oneidctl import --correct'. All who may see the event see that value."),
                event, iso_time_date(now->from).text, p->field->name, p->trait->name);
    }
}
