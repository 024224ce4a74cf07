/* Linked before the node's libraries, this makes a node that founds with the next release's rules.
 */
#include <cluster/rules.h>

#define RULES_NEWEST (RULES_NEWEST + 1)
#include <proto/cluster/rules.c>
#include <node/core/membership/members.c>
