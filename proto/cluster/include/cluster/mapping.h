/* The section `mapping:` of the cluster file: the names that SDKs send, and the schema's names that
 * they become (docs/reference/http-events.md). Targets are not checked against the file's schema,
 * because the cluster's may be newer. */
#ifndef CLUSTER_MAPPING_H
#define CLUSTER_MAPPING_H

#include <base/arena.h>

enum mapping_kind { MAPPING_IDENTITIES, MAPPING_TRAITS, MAPPING_EVENTS, MAPPING_FIELDS };
enum { MAPPING_KINDS = MAPPING_FIELDS + 1 };

/* The effect of a call on the record of its key. */
enum mapping_effect { EFFECT_NONE, EFFECT_ORIGINAL, EFFECT_UPDATE, EFFECT_VOID, EFFECT_REFUND };

struct mapping_rule {
    struct bytes from;          /* a pattern in lower case */
    const char *to;             /* "": left out on purpose */
    enum mapping_effect effect; /* the word after an event's name */
};

/* A zeroed mapping has no rules. */
struct mapping {
    struct mapping_rule *rules[MAPPING_KINDS];
    size_t n_rules[MAPPING_KINDS];
    const char **anonymous_joins; /* namespaces; NULL: the default */
    size_t n_anonymous_joins;
};

/* The first rule that matches, in any letter case. NULL: none matches. */
const struct mapping_rule *mapping_find_rule(const struct mapping *m, enum mapping_kind kind,
                                             const char *name);
/* That rule's target. */
const char *mapping_find(const struct mapping *m, enum mapping_kind kind, const char *name);
/* Makes a copy that lives in `arena`. False: out of memory. */
bool mapping_copy(const struct mapping *m, struct arena *arena, struct mapping *out);

#endif
