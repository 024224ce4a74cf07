#include <health/node_set.h>

#include <base/coded.h>

#include <stdio.h>

enum { NAMED_MAX = 6 };

bool node_set_has(const struct node_set *s, uint16_t node)
{
    for (size_t i = 0; i < s->n; i++) {
        if (s->nodes[i] == node)
            return true;
    }
    return false;
}

void node_set_add(struct node_set *s, uint16_t node)
{
    if (s->n < CLUSTER_NODES_MAX && !node_set_has(s, node))
        s->nodes[s->n++] = node;
}

struct node_names node_set_names(const struct node_set *s)
{
    struct node_names out;
    size_t at = (size_t)snprintf(out.text, sizeof out.text, "%s",
                                 s->n == 1 ? "node" : CODED(node_list, "nodes"));
    for (size_t i = 0; i < s->n && i < NAMED_MAX; i++)
        at += (size_t)snprintf(out.text + at, sizeof out.text - at, "%s %u", i ? "," : "",
                               s->nodes[i]);
    if (s->n > NAMED_MAX)
        (void)snprintf(out.text + at, sizeof out.text - at, CODED(and_more_nodes, " and %zu more"),
                       s->n - NAMED_MAX);
    return out;
}
