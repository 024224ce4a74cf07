#include <admin/upgrade.h>

#include <cluster/rules.h>
#include <proto/status.h>

enum { STATUS_ARENA_MAX = 64 << 20 };

struct node_rules {
    uint32_t recorded; /* 0: the node gave no status */
    uint32_t newest;
};

static struct node_rules rules_of(const struct node_answer *a)
{
    struct node_rules of = {0};
    struct arena arena;
    struct error err;
    arena_init(&arena, STATUS_ARENA_MAX);
    const Oneid__V1__StatusNode *s =
        a->answers ? status_node_decode(a->status, &arena, &err) : NULL;
    s = s && s->is_forming ? NULL : s; /* it cannot record rules yet */
    if (s && s->release)
        of = (struct node_rules){s->rules, s->release->newest_rules};
    else if (s)
        of = (struct node_rules){RULES_OLDEST, RULES_OLDEST};
    arena_close(&arena);
    return of;
}

static enum error_code check_node(node_id node, struct node_rules of, uint32_t rules,
                                  bool has_begun, struct error *err)
{
    if (has_begun && of.recorded < rules)
        return error_set(err, ERR_CONFLICT,
                         "the switch has begun, and node %u has not recorded it: start that node "
                         "with the new release, free its disk if it is full, and upgrade again",
                         node);
    if (of.recorded == 0)
        return error_set(err, ERR_CONFLICT,
                         "node %u does not answer: start it, or remove it from the cluster", node);
    if (of.newest < rules)
        return error_set(err, ERR_CONFLICT,
                         "node %u supports rules up to %u, not %u: start it with the new release",
                         node, of.newest, rules);
    return ERR_OK;
}

enum upgrade_step upgrade_next(const struct node_answer *nodes, size_t n, uint32_t rules,
                               bool has_begun, struct error *err)
{
    enum upgrade_step step = UPGRADE_SWITCH;
    if (rules_check(rules, "the request", err) != ERR_OK)
        return UPGRADE_REFUSE;
    for (size_t i = 0; i < n; i++) {
        struct node_rules of = rules_of(&nodes[i]);
        if (check_node(nodes[i].node, of, rules, has_begun, err) != ERR_OK)
            return UPGRADE_REFUSE;
        if (of.recorded < rules)
            step = UPGRADE_RECORD;
    }
    return step;
}
