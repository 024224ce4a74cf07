/* The section `consents`: purposes, each with a list of channels. */
#include "config_internal.h"

#include <stdio.h>

static const char *name_of_channel(struct config_node n, const char *purpose)
{
    char *name = config_doc_alloc(n.doc, NAME_MAX_LEN + 1, 1);
    if (!name)
        return "";
    if (snprintf(name, NAME_MAX_LEN + 1, "%s.%s", purpose, config_name(n)) > NAME_MAX_LEN)
        config_fail(n,
                    CODED(consent_name_too_long,
                          "expected a shorter name: PURPOSE.CHANNEL has at most %d bytes"),
                    NAME_MAX_LEN);
    return name;
}

static void read_purpose(struct config_node key, struct config_node channels,
                         struct config_names *names, struct schema *s)
{
    struct schema_consent *purpose = &s->consents[s->n_consents++];
    purpose->name = config_name(key);
    purpose->id = config_names_add(names, key, purpose->name, false);
    if (!config_list(channels, "channel", 0, SCHEMA_CONSENTS_MAX))
        return;
    purpose->n_channels = config_count(channels);
    for (size_t i = 0; i < purpose->n_channels; i++) {
        struct schema_consent *channel = &s->consents[s->n_consents++];
        channel->name = name_of_channel(config_item(channels, i), purpose->name);
        channel->id = config_names_add(names, config_item(channels, i), channel->name, false);
        channel->purpose = purpose->id;
    }
}

void config_read_consents(struct config_node n, struct cluster_config *c)
{
    struct schema *s = &c->schema;
    if (!config_free_map(n, "purpose", 0, SCHEMA_CONSENTS_MAX))
        return;
    size_t total = config_count(n);
    for (size_t i = 0; i < config_count(n); i++)
        total += config_count(config_pair_value(n, i));
    if (total > SCHEMA_CONSENTS_MAX) {
        config_fail(n,
                    CODED(too_many_consents, "expected at most %d purposes and channels together"),
                    SCHEMA_CONSENTS_MAX);
        return;
    }
    struct config_names names = config_names_of(n.doc, NAME_CONSENT, total);
    schema_needs(s, RULES_PROGRAMME);
    s->consents = config_doc_alloc(n.doc, total + 1, sizeof *s->consents);
    for (size_t i = 0; s->consents && i < config_count(n); i++)
        read_purpose(config_pair_key(n, i), config_pair_value(n, i), &names, s);
}
