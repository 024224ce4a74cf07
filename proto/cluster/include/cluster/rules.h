/* Rules: the version of all that the processes of a cluster must agree on. That is how a log entry
 * is applied, and the formats of rows, commands and files. The log says which rules are active. A
 * release replays the logs and opens the data of all rules from RULES_OLDEST, but serves only from
 * RULES_SERVED (docs/internals/rules.md).
 *
 *   6  release 0.2
 *   7  the catalogue names the active rules; tombstones are queued; behaviour expires in rounds
 *   8  records, lines, history and currencies
 *   9  all that moves between shards names its schema;
 *      elements leave sets; current identities; hashed namespaces;
 *      transitions have causes;
 *      shard 0 lists what was refused or ignored;
 *      a key cannot change a record with counters that it may not write
 *  10  backups: times follow causes, shards wait for archives, generations, mends
 *  11  measures, computed traits, reports, watches on fields, writes by One-ID
 *  12  replies tell of new members and merges; shard 0 keeps the daily activity
 *  13  shards split; the number of replicas changes
 *  14  the schema's key `unreadable`; the catalogue has its default;
 *      breakdowns and reports take the same keys
 *  15  schemas have a history; shards keep an archive's troubles;
 *      a node with an IPv6 address may join;
 *      a starting replica asks the others whether its disk went back
 *  16  events wait in an inbox; leaders hold leases; links take two rounds
 *  17  replies tell the effect of an event that asks for it; imports can be undone
 *  18  orders earn by rules, and have exchanges, charges and `seq`; refunds are events;
 *      pending points and own last days; consent; the words of lists;
 *      watches on identities; birthdays without a year, and lunar ones;
 *      reports over events; weeks, quarters and a person's own windows
 *  19  the catalogue has automations, and the schema their built-in event;
 *      the schema marks fields for the search, and the index has their pairs;
 *      commands carry scopes;
 *      shard 0 has the directory
 *  20  backfills; added balances; paid spends, and versions that keep parts;
 *      brakes, rests and last moments of automations; a no follows the person
 *  21  shards hold the rows of orders and items; `spread`, `carry` and `entries`
 *  22  the rows of bases are packed; queries travel in convoys
 *  23  kept, given and paid levels; coupons, and expiry in days; `inherit`;
 *      earning by `per`, days and `if`, once a year, and `pending_from`; the role `marketer`
 *  24  messages: `template` and `params`, the reasons of steps, providers in the directory;
 *      a source's `show` and `redeem` in the directory; the tasks of guides
 *  25  a restore into another number of shards keeps the use of allowances; `rated`, grants, cards
 *      and `keep: rolling`; kinds of coupon and issued coupons; `take_back`; corrected debts;
 *      look-up tables, walk-ins, 16 fields of an event, and conditions on a part of a text;
 *      campaigns, branches and variants, templates, and the records of messages;
 *      predictions, recommenders and `chance`;
 *      a fold leaves rows plain that have not rested; the index's rows lie in sorted files
 *  26  the models of release 0.5 cannot be added; versions guard models and the end of a kind
 */
#ifndef CLUSTER_RULES_H
#define CLUSTER_RULES_H

#include <base/error.h>

#include <stdint.h>

enum {
    RULES_OLDEST = 6,
    RULES_RECORDS = 8,
    RULES_NAMED_SCHEMA = 9,
    RULES_HASHES = 9,
    RULES_CAUSES = 9,
    RULES_IGNORED = 9,
    RULES_BACKUP = 10,
    RULES_MEASURES = 11,
    RULES_ACTIVITY = 12,
    RULES_GROWTH = 13,
    RULES_UNREADABLE = 14,
    RULES_OPERATIONS = 15,
    RULES_SPEED = 16,
    RULES_IMPORTS = 17,
    RULES_PROGRAMME = 18,
    RULES_AUTOMATIONS = 19,
    RULES_ALLOWANCES = 19,
    RULES_SEARCH = 19,
    RULES_DIRECTORY = 19,
    RULES_BACKFILL = 20,
    RULES_BALANCES = 20,
    RULES_SPENDS = 20,
    RULES_RUNS = 20,
    RULES_WITHDRAWALS = 20,
    RULES_BOUNDED = 20,
    RULES_HOLDS = 21,
    RULES_PAID = 21,
    RULES_LOYALTY = 23,
    RULES_BONUSES = 23,
    RULES_COUPONS = 23,
    RULES_MESSAGES = 24,
    RULES_TASKS = 24,
    RULES_ACCOUNT = 25,
    RULES_TABLES = 25,
    RULES_CAMPAIGNS = 25,
    RULES_ROW_IDS = 25,
    RULES_SENT_ROWS = 25,
    RULES_MODELS = 25,
    RULES_SERVED = 25, /* those of the previous release */
    RULES_ONE_MODEL = 26,
    RULES_NEWEST = 26,
};

/* ERR_MISMATCH unless this release supports `rules`. `who` has them, such as "the cluster". */
enum error_code rules_check(uint64_t rules, const char *who, struct error *err);
/* For a feature that needs the switch. ERR_CONFLICT, with what to do, if `active` is too old. */
enum error_code rules_require(uint32_t active, uint32_t needed, const char *feature,
                              struct error *err);

#endif
