/* Applies the schema's earning rules to the values of one message. No I/O. */
#ifndef PROTO_EARN_RULES_H
#define PROTO_EARN_RULES_H

#include <cluster/gift.h>
#include <proto/earning.h>

struct judged_rows; /* proto/judged_rows.h */

struct earn_values {
    struct record_values fields;
    const struct record_values *lines;
    size_t n_lines;           /* at most EVENT_LINES_MAX */
    decimal_t rate;           /* converts their money to the schema's currency */
    struct judged_rows *rows; /* for the tests of columns; NULL: no key has a row */
    bool skips_bare_lines;    /* before RULES_ONE_MODEL, a line without an amount has no share */
};

static inline bool earn_rule_covers(const struct schema_earn *rule, int32_t day)
{
    return day >= rule->from && day <= rule->until &&
           (!(rule->days | rule->weekdays) || earning_days_have(rule->days, rule->weekdays, day));
}
/* The id of the rule's counter or gift. Rules with the same one are neighbours, and add up. */
static inline uint32_t earn_rule_target(const struct schema_earn *rule)
{
    return rule->gift ? gift_id(rule->gift) : rule->counter->id;
}
/* The id of the rule's `if`, which depends only on its text. 0: it has none. */
uint32_t earn_rule_condition(const struct schema_earn *rule);
/* The id of a bonus that is given once a year; 0: the rule has no `once`. Rules with one counter
 * and one span share it, so that a changed rate gives no second bonus. */
uint32_t earn_rule_once(const struct schema_earn *rule);
/* Does a person with these facts meet the rule's `if`? */
bool earn_rule_admits(const struct schema_earn *rule, struct bytes view);
/* The time at which a trait or tag of its `if` was last written. INT64_MIN: `facts` have none. */
msec_t earn_rule_last_write(const struct schema_earn *rule, struct bytes facts);
/* Does the rule's `where` test a column of a table? */
bool earn_rule_joins(const struct schema_earn *rule);
/* Does the rule's `where` hold, apart from its tests on lines? */
bool earn_rule_holds(const struct schema_earn *rule, const struct earn_values *v);
/* Appends the rule's term (proto/earning.h) for the counter or gift at that place. Appends
 * nothing if the rule is for lines and none matches. */
void earn_rule_put(struct buf *out, const struct schema_earn *rule, const struct earn_values *v,
                   size_t counter, bool with_days);

/* Does the rule's `where` test a value that a table lacks? */
bool earn_rule_lacks_row(const struct schema_earn *rule, const struct earn_values *v);
/* For such a rule: appends a term with `awaits`, even if it gives nothing for now. */
void earn_rule_put_waiting(struct buf *out, const struct schema_earn *rule,
                           const struct earn_values *v, size_t counter, bool with_days);

/* The `charges` of a version with these fields. */
uint32_t earn_rules_charges(const struct schema_event *e, struct record_values fields);
/* A new event's points on that day, without the rules that ask about the person. Its money must be
 * converted, so `rate` is DECIMAL_ONE. */
int64_t earn_rules_points(const struct schema_event *e, name_id counter, int32_t day,
                          const struct earn_values *v);

#endif
