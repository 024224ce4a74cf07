/* Packed texts in shared pages, and a set of them that numbers each. Nothing is ever taken out. */
#ifndef LOOKUP_WORDS_H
#define LOOKUP_WORDS_H

#include "pages.h"

#include <base/bytes.h>

/* A text is its length in two bytes, and then its bytes, all in one page. */
struct texts {
    struct pages pages;
    uint32_t end;
};

/* Returns the text's offset. That is never 0, which texts_get reads as the empty text. */
uint32_t texts_add(struct texts *t, struct bytes text);
struct bytes texts_get(const struct texts *t, uint32_t offset);

struct words {
    struct texts texts;
    struct pages offsets; /* by number */
    struct pages slots;   /* a hash table of numbers + 1, each with the top bits of its hash */
    uint32_t n, n_slots;
};

/* UINT32_MAX: it is not there. */
uint32_t words_find(const struct words *w, struct bytes text);
uint32_t words_find_or_add(struct words *w, struct bytes text);
static inline struct bytes words_text(const struct words *w, uint32_t number)
{
    return texts_get(&w->texts, pages_u32(&w->offsets, number));
}
/* As pages_share. */
void words_share(const struct words *w);
void words_close(struct words *w);
uint64_t words_pages(const struct words *w);

#endif
