/* An array of bytes that shares its unchanged pages with its copies. It is a tree whose nodes count
 * their references; a write copies the shared nodes on its path. Unwritten bytes are zero. */
#ifndef LOOKUP_PAGES_H
#define LOOKUP_PAGES_H

#include <stdatomic.h>
#include <stdint.h>

enum { PAGES_PAGE_BITS = 14, PAGES_PAGE = 1 << PAGES_PAGE_BITS, PAGES_FAN_BITS = 6 };

struct pages_node {
    atomic_size_t references;
    struct pages_node *below[]; /* in a page, its bytes stand here */
};

struct pages {
    struct pages_node *root;
    uint32_t height; /* the levels above the pages */
    uint32_t n_pages;
};

extern const uint64_t pages_zero[PAGES_PAGE / sizeof(uint64_t)];

/* The bytes from `at` to the end of their page. */
static inline const void *pages_read(const struct pages *p, uint64_t at)
{
    uint64_t page = at >> PAGES_PAGE_BITS;
    const struct pages_node *node = page >> (p->height * PAGES_FAN_BITS) ? 0 : p->root;
    for (uint32_t level = p->height; node && level > 0; level--)
        node = node->below[page >> ((level - 1) * PAGES_FAN_BITS) & ((1 << PAGES_FAN_BITS) - 1)];
    return (node ? (const uint8_t *)node->below : (const uint8_t *)pages_zero) + at % PAGES_PAGE;
}
/* The same bytes, in a page that no copy has. */
void *pages_write(struct pages *p, uint64_t at);
/* Call it after copying the struct. */
void pages_share(const struct pages *p);
void pages_close(struct pages *p);

static inline uint32_t pages_u32(const struct pages *p, uint32_t i)
{
    return *(const uint32_t *)pages_read(p, (uint64_t)i * sizeof(uint32_t));
}
static inline void pages_set_u32(struct pages *p, uint32_t i, uint32_t value)
{
    *(uint32_t *)pages_write(p, (uint64_t)i * sizeof(uint32_t)) = value;
}
static inline uint64_t pages_u64(const struct pages *p, uint32_t i)
{
    return *(const uint64_t *)pages_read(p, (uint64_t)i * sizeof(uint64_t));
}
static inline void pages_set_u64(struct pages *p, uint32_t i, uint64_t value)
{
    *(uint64_t *)pages_write(p, (uint64_t)i * sizeof(uint64_t)) = value;
}

#endif
