#include "pages.h"

#include <base/alloc.h>

#include <stdlib.h>
#include <string.h>

enum { FAN = 1 << PAGES_FAN_BITS };

const uint64_t pages_zero[PAGES_PAGE / sizeof(uint64_t)];

static size_t content_size(uint32_t level)
{
    return level == 0 ? PAGES_PAGE : FAN * sizeof(struct pages_node *);
}

static struct pages_node *new_node(uint32_t level)
{
    struct pages_node *node = zalloc_or_abort(sizeof *node + content_size(level));
    atomic_init(&node->references, 1);
    return node;
}

static void retain(struct pages_node *node)
{
    if (node)
        atomic_fetch_add_explicit(&node->references, 1, memory_order_relaxed);
}

static void release(struct pages_node *node, uint32_t level)
{
    if (!node || atomic_fetch_sub_explicit(&node->references, 1, memory_order_acq_rel) > 1)
        return;
    for (size_t i = 0; level > 0 && i < FAN; i++)
        release(node->below[i], level - 1);
    free(node);
}

/* Makes the node at `link` one that only `p` has. */
static struct pages_node *own(struct pages *p, struct pages_node **link, uint32_t level)
{
    struct pages_node *old = *link;
    if (old && atomic_load_explicit(&old->references, memory_order_acquire) == 1)
        return old;
    *link = new_node(level);
    if (!old) {
        p->n_pages += level == 0;
        return *link;
    }
    memcpy((void *)(*link)->below, (const void *)old->below, content_size(level));
    for (size_t i = 0; level > 0 && i < FAN; i++)
        retain(old->below[i]);
    release(old, level);
    return *link;
}

void *pages_write(struct pages *p, uint64_t at)
{
    uint64_t page = at >> PAGES_PAGE_BITS;
    while (page >> (p->height * PAGES_FAN_BITS)) {
        struct pages_node *above = new_node(++p->height);
        above->below[0] = p->root;
        p->root = above;
    }
    struct pages_node *node = own(p, &p->root, p->height);
    for (uint32_t level = p->height; level > 0; level--)
        node = own(p, &node->below[(page >> ((level - 1) * PAGES_FAN_BITS)) % FAN], level - 1);
    return (uint8_t *)node->below + at % PAGES_PAGE;
}

void pages_share(const struct pages *p)
{
    retain(p->root);
}

void pages_close(struct pages *p)
{
    release(p->root, p->height);
    *p = (struct pages){0};
}
