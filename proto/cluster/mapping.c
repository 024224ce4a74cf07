#include <cluster/mapping.h>

#include "config_internal.h"
#include "pattern.h"

#include <stdio.h>

enum { RULES_MAX = 1024, PATTERN_MAX = 200 };

/* The first keys are in the order of enum mapping_kind.
 * @keys mapping: See [events from SDKs](docs/reference/http-events.md). The target `""` drops a
 * name.
 * @key identities: Up to {RULES_MAX} rules such as `{userId: member}`.
 * @key traits: Up to {RULES_MAX} rules such as `{hobbies: interests}`.
 * @key events: Up to {RULES_MAX} rules such as `{"Sent Back": order refund}`.
 * @key fields: Up to {RULES_MAX} rules such as `{order.paid: amount}`.
 * @key anonymous_joins (login ids of limit 1; in a mini-program also `openid` and `unionid`): An
 * anonymous id is linked only together with one of these namespaces. */
static const struct config_key KEYS[] = {{"identities", false},
                                         {"traits", false},
                                         {"events", false},
                                         {"fields", false},
                                         {"anonymous_joins", false}};

/* Reads a target such as "order refund". */
static void read_effect(struct config_node n, const char *text, struct mapping_rule *rule)
{
    static const char *const WORDS[] = {[EFFECT_ORIGINAL] = "original",
                                        [EFFECT_UPDATE] = "update",
                                        [EFFECT_VOID] = "void",
                                        [EFFECT_REFUND] = "refund"};
    size_t len = strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789_");
    size_t gap = strspn(text + len, " ");
    char *name = config_doc_alloc(n.doc, len + 1, 1);
    for (enum mapping_effect e = EFFECT_ORIGINAL; name && e <= EFFECT_REFUND; e++) {
        if (len > 0 && strcmp(text + len + gap, WORDS[e]) == 0) {
            (void)snprintf(name, len + 1, "%s", text);
            rule->to = name;
            rule->effect = e;
            return;
        }
    }
    config_fail(n, "expected an event's name, alone or before original, update, void or refund");
}

static struct mapping_rule read_rule(struct config_node key, struct config_node value,
                                     enum mapping_kind kind)
{
    struct bytes from = bytes_of_str(config_text(key, PATTERN_MAX));
    uint8_t *lower = config_doc_alloc(key.doc, from.len + 1, 1);
    for (size_t i = 0; lower && i < from.len; i++)
        lower[i] = from.data[i] >= 'A' && from.data[i] <= 'Z' ? from.data[i] | 0x20 : from.data[i];
    const char *to = config_text_or_empty(value, NAME_MAX_LEN + sizeof " original");
    struct mapping_rule rule = {.from = bytes_of(lower, lower ? from.len : 0), .to = ""};
    if (kind == MAPPING_EVENTS && strchr(to, ' '))
        read_effect(value, to, &rule);
    else if (to[0])
        rule.to = config_name(value);
    return rule;
}

static void read_rules(struct config_node n, enum mapping_kind kind, struct mapping_rule **out,
                       size_t *n_out)
{
    if (!config_free_map(n, "name", 0, RULES_MAX) ||
        !(*out = config_doc_alloc(n.doc, config_count(n) + 1, sizeof **out)))
        return;
    *n_out = config_count(n);
    for (size_t i = 0; i < *n_out; i++)
        (*out)[i] = read_rule(config_pair_key(n, i), config_pair_value(n, i), kind);
}

static void read_joins(struct config_node n, struct mapping *m)
{
    if (!config_list(n, "namespace", 0, CONFIG_NAMESPACES_MAX) ||
        !(m->anonymous_joins = config_doc_alloc(n.doc, config_count(n) + 1, sizeof(char *))))
        return;
    m->n_anonymous_joins = config_count(n);
    for (size_t i = 0; i < m->n_anonymous_joins; i++)
        m->anonymous_joins[i] = config_name(config_item(n, i));
}

void config_read_mapping(struct config_node n, struct cluster_config *c)
{
    struct mapping *m = &c->mapping;
    if (!config_map(n, KEYS, sizeof KEYS / sizeof *KEYS))
        return;
    for (size_t kind = 0; kind < MAPPING_KINDS; kind++)
        read_rules(config_get(n, KEYS[kind].name), (enum mapping_kind)kind, &m->rules[kind],
                   &m->n_rules[kind]);
    read_joins(config_get(n, "anonymous_joins"), m);
}

const struct mapping_rule *mapping_find_rule(const struct mapping *m, enum mapping_kind kind,
                                             const char *name)
{
    for (size_t i = 0; i < m->n_rules[kind]; i++) {
        if (pattern_matches(m->rules[kind][i].from, bytes_of_str(name)))
            return &m->rules[kind][i];
    }
    return NULL;
}

const char *mapping_find(const struct mapping *m, enum mapping_kind kind, const char *name)
{
    const struct mapping_rule *rule = mapping_find_rule(m, kind, name);
    return rule ? rule->to : NULL;
}

static const char *copy_name(struct arena *arena, const char *name)
{
    return (const char *)arena_copy(arena, bytes_of(name, strlen(name) + 1)).data;
}

static struct mapping_rule *copy_rules(struct arena *arena, const struct mapping_rule *from,
                                       size_t n)
{
    struct mapping_rule *to = arena_alloc(arena, (n + 1) * sizeof *to);
    for (size_t i = 0; to && i < n; i++) {
        to[i].effect = from[i].effect;
        to[i].from = arena_copy(arena, from[i].from);
        to[i].to = copy_name(arena, from[i].to);
        if (!to[i].from.data || !to[i].to)
            return NULL;
    }
    return to;
}

bool mapping_copy(const struct mapping *m, struct arena *arena, struct mapping *out)
{
    *out = *m;
    for (size_t kind = 0; kind < MAPPING_KINDS; kind++) {
        out->rules[kind] = copy_rules(arena, m->rules[kind], m->n_rules[kind]);
        if (!out->rules[kind])
            return false;
    }
    if (!m->anonymous_joins)
        return true;
    out->anonymous_joins = arena_alloc(arena, (m->n_anonymous_joins + 1) * sizeof(char *));
    for (size_t i = 0; out->anonymous_joins && i < m->n_anonymous_joins; i++) {
        out->anonymous_joins[i] = copy_name(arena, m->anonymous_joins[i]);
        if (!out->anonymous_joins[i])
            return false;
    }
    return out->anonymous_joins != NULL;
}
