#include "config_search.h"

#include <base/coded.h>

bool config_read_search(struct config_node owner, enum name_kind kind, bool is_possible,
                        struct schema *s)
{
    static const char *const WAYS[] = {"last4"};
    struct config_node n = config_get(owner, "search");
    if (!config_exists(n))
        return false;
    schema_needs(s, RULES_SEARCH);
    if (kind == NAME_NAMESPACE)
        (void)config_choice(n, WAYS, 1, 0);
    else if (!config_bool(n, false))
        return false;
    if (!is_possible && config_doc_ok(n.doc))
        config_fail(n, "expected no 'search': only %s has it",
                    kind == NAME_TRAIT ? "a trait of type string" : "an event with a key");
    if (++s->n_searched == SCHEMA_SEARCHED_MAX + 1)
        config_fail(n,
                    CODED(schema_too_many_searches,
                          "expected 'search' on at most %d identities, traits and events together"),
                    SCHEMA_SEARCHED_MAX);
    return true;
}
