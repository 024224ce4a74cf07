#include <admin/status_poll.h>

#include <stdlib.h>

struct status_poll {
    struct arena arena;
    struct node_answer *nodes;
    bool *has_said;
    size_t n, n_said;
    msec_t until_ms;
};

struct status_poll *status_poll_new(const node_id *nodes, size_t n, msec_t now, msec_t deadline_ms)
{
    static const char SILENT[] = CODED(word_no_answer, "no answer");
    struct status_poll *s = calloc(1, sizeof *s);
    if (!s)
        return NULL;
    s->nodes = arena_zalloc(&s->arena, (n + 1) * sizeof *s->nodes);
    s->has_said = arena_zalloc(&s->arena, (n + 1) * sizeof *s->has_said);
    if (!s->nodes || !s->has_said) {
        status_poll_free(s);
        return NULL;
    }
    s->n = n;
    for (size_t i = 0; i < n; i++)
        s->nodes[i] = (struct node_answer){.node = nodes[i], .text = bytes_of_str(SILENT)};
    msec_t patience = now + STATUS_POLL_PATIENCE_MS;
    s->until_ms = deadline_ms < patience ? deadline_ms : patience;
    return s;
}

void status_poll_free(struct status_poll *s)
{
    if (!s)
        return;
    arena_close(&s->arena);
    free(s);
}

static int by_node(const void *node, const void *answer)
{
    return *(const node_id *)node - ((const struct node_answer *)answer)->node;
}

static struct node_answer *first_word(struct status_poll *s, node_id node)
{
    struct node_answer *a = bsearch(&node, s->nodes, s->n, sizeof *s->nodes, by_node);
    if (!a || s->has_said[a - s->nodes])
        return NULL;
    s->has_said[a - s->nodes] = true;
    s->n_said++;
    return a;
}

void status_poll_take(struct status_poll *s, node_id node, struct bytes status, msec_t wall_ms)
{
    struct node_answer *a = first_word(s, node);
    if (!a)
        return;
    a->status = arena_copy(&s->arena, status);
    a->heard_ms = wall_ms;
    a->answers = a->status.len > 0;
    a->text = a->answers ? bytes_of(NULL, 0) : bytes_of_str("an empty answer");
}

void status_poll_fail(struct status_poll *s, node_id node, struct bytes text, msec_t wall_ms)
{
    struct node_answer *a = first_word(s, node);
    if (!a)
        return;
    a->text = arena_copy(&s->arena, text);
    a->heard_ms = wall_ms;
}

bool status_poll_is_done(const struct status_poll *s, msec_t now)
{
    return s->n_said == s->n || now >= s->until_ms;
}

msec_t status_poll_wake_ms(const struct status_poll *s)
{
    return s->until_ms;
}

void status_poll_answer(const struct status_poll *s, struct response *out)
{
    out->nodes = s->nodes;
    out->n_nodes = s->n;
}
