#include "config_internal.h"

#include <base/coded.h>
#include <cluster/rules.h>

/* A rating needs the ledger that the levels' counter gets later (cluster/schema_defaults.h). */
static void imply_ledger(struct config_node traits, struct schema *s)
{
    for (size_t i = 0; i < s->n_traits; i++) {
        struct schema_trait *t = &s->traits[i];
        if (t != s->level_by || t->type != TRAIT_COUNTER ||
            config_exists(config_get(config_item(traits, i), "ledger")))
            continue;
        t->has_ledger = true;
        schema_needs(s, RULES_ONE_MODEL);
    }
}

static void read_rated(struct config_node n, struct config_node traits, struct schema *s,
                       struct schema_event *e)
{
    /* @keys events.NAME.rated: See [earning](docs/reference/earning.md#rating-from-the-history).
     * @key from: A date. Records of earlier days keep the rating that they have. */
    static const struct config_key KEYS[] = {{"from", true}};
    const struct schema_trait *by = s->level_by;
    if (!config_map(n, KEYS, 1) || !config_doc_ok(n.doc))
        return;
    imply_ledger(traits, s);
    if (!e->key)
        config_fail(n, CODED(rated_needs_key, "expected a 'key' in '%s': only a record is 'rated'"),
                    e->name);
    else if (by && by->type == TRAIT_NUMBER && by->merge == MERGE_LATEST)
        schema_needs(s, RULES_ONE_MODEL);
    else if (by && (!by->has_ledger || by->pending_days))
        config_fail(n,
                    CODED(rated_needs_ledger,
                          "expected the levels' trait '%s' to be a counter with 'ledger: true' and "
                          "without 'pending_days': 'rated' needs the time of each addition"),
                    by->name);
    e->rated_from = config_read_day(config_get(n, "from"));
    e->is_rated = s->has_rated = true;
}

void config_read_rated(struct config_node root, struct schema *s)
{
    const struct config_node events = config_get(root, "events");
    for (size_t i = 0; i < s->n_events && config_doc_ok(events.doc); i++) {
        if (!s->events[i].parent)
            read_rated(config_get(config_get(events, s->events[i].name), "rated"),
                       config_get(root, "traits"), s, &s->events[i]);
    }
}
