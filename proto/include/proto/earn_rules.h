/* Applies the schema's earning rules to the values of one message. No I/O. */
#ifndef PROTO_EARN_RULES_H
#define PROTO_EARN_RULES_H

#include <proto/records.h>

struct earn_values {
    struct record_values fields;
    const struct record_values *lines;
    size_t n_lines; /* at most EVENT_LINES_MAX */
    decimal_t rate; /* converts their money to the schema's currency */
};

static inline bool earn_rule_covers(const struct schema_earn *rule, int32_t day)
{
    return day >= rule->from && day <= rule->until;
}
/* Does the rule's `where` hold, apart from its tests on lines? */
bool earn_rule_holds(const struct schema_earn *rule, const struct earn_values *v);
/* Appends the rule's term (proto/earning.h) for the version's counter at that place. Appends
 * nothing if the rule is for lines and none matches. */
void earn_rule_put(struct buf *out, const struct schema_earn *rule, const struct earn_values *v,
                   size_t counter, bool with_days);

/* The `charges` of a version with these fields. */
uint32_t earn_rules_charges(const struct schema_event *e, struct record_values fields);
/* A new event's points on that day, without the rules by level or birthday. Its money must be
 * converted, so `rate` is DECIMAL_ONE. */
int64_t earn_rules_points(const struct schema_event *e, name_id counter, int32_t day,
                          const struct earn_values *v);

#endif
