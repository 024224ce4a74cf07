#include "words.h"

#include <base/hash.h>

#include <assert.h>
#include <string.h>

enum { LENGTH_BYTES = 2, NUMBER_BITS = 27, NUMBER_MASK = (1 << NUMBER_BITS) - 1, SLOTS_MIN = 64 };

uint32_t texts_add(struct texts *t, struct bytes text)
{
    uint32_t size = LENGTH_BYTES + (uint32_t)text.len;
    assert(text.len > 0 && size + LENGTH_BYTES <= PAGES_PAGE);
    assert(t->end < UINT32_MAX - 2 * PAGES_PAGE);
    uint32_t at = t->end ? t->end : LENGTH_BYTES;
    if (at % PAGES_PAGE + size > PAGES_PAGE)
        at += PAGES_PAGE - at % PAGES_PAGE;
    uint8_t *p = pages_write(&t->pages, at);
    p[0] = (uint8_t)text.len;
    p[1] = (uint8_t)(text.len >> 8);
    memcpy(p + LENGTH_BYTES, text.data, text.len);
    t->end = at + size;
    return at;
}

struct bytes texts_get(const struct texts *t, uint32_t offset)
{
    const uint8_t *p = pages_read(&t->pages, offset);
    return bytes_of(p + LENGTH_BYTES, p[0] | (size_t)p[1] << 8);
}

static uint32_t mark_of(uint64_t hash)
{
    return (uint32_t)(hash >> 32) & ~(uint32_t)NUMBER_MASK;
}

static uint32_t find(const struct words *w, struct bytes text, uint64_t hash)
{
    if (w->n == 0)
        return UINT32_MAX;
    for (uint32_t i = (uint32_t)hash;; i++) {
        uint32_t slot = pages_u32(&w->slots, i & (w->n_slots - 1));
        uint32_t number = (slot & NUMBER_MASK) - 1;
        if (slot == 0 || ((slot & ~(uint32_t)NUMBER_MASK) == mark_of(hash) &&
                          bytes_equal(words_text(w, number), text)))
            return number;
    }
}

uint32_t words_find(const struct words *w, struct bytes text)
{
    return find(w, text, hash64(text));
}

static void enter(struct words *w, uint32_t number, uint64_t hash)
{
    uint32_t i = (uint32_t)hash;
    while (pages_u32(&w->slots, i & (w->n_slots - 1)) != 0)
        i++;
    pages_set_u32(&w->slots, i & (w->n_slots - 1), mark_of(hash) | (number + 1));
}

uint32_t words_find_or_add(struct words *w, struct bytes text)
{
    uint64_t hash = hash64(text);
    uint32_t number = find(w, text, hash);
    if (number != UINT32_MAX)
        return number;
    assert(w->n < NUMBER_MASK);
    if (w->n >= w->n_slots / 4 * 3) {
        pages_close(&w->slots);
        w->n_slots = w->n_slots ? 2 * w->n_slots : SLOTS_MIN;
        for (uint32_t i = 0; i < w->n; i++)
            enter(w, i, hash64(words_text(w, i)));
    }
    pages_set_u32(&w->offsets, w->n, texts_add(&w->texts, text));
    enter(w, w->n, hash);
    return w->n++;
}

void words_share(const struct words *w)
{
    pages_share(&w->texts.pages);
    pages_share(&w->offsets);
    pages_share(&w->slots);
}

void words_close(struct words *w)
{
    pages_close(&w->texts.pages);
    pages_close(&w->offsets);
    pages_close(&w->slots);
}

uint64_t words_pages(const struct words *w)
{
    return (uint64_t)w->texts.pages.n_pages + w->offsets.n_pages + w->slots.n_pages;
}
