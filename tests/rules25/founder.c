/* Linked before the node's libraries, this makes a node that founds with rules 25. It supports the
 * newest rules all the same, so its cluster can switch without a restart. */
#include <core/membership/members.h>

uint32_t supported_by_all(const struct members *m);
#define members_common_rules supported_by_all
#include <node/core/membership/members.c> /* NOLINT(bugprone-suspicious-include) */
#undef members_common_rules

uint32_t members_common_rules(const struct members *m)
{
    const uint32_t common = supported_by_all(m);
    return common < RULES_ONE_MODEL ? common : RULES_ONE_MODEL - 1;
}
