/* The quick way from JSON to a tree, through simdjson. It takes ordinary objects and declines all
 * other texts, valid or not. document.c gives those to jansson, which so defines all results and
 * errors. Any thread; each keeps a parser's buffers until it ends. */
#ifndef FORMATS_QUICK_H
#define FORMATS_QUICK_H

#include "tree.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Beyond these, a text is declined. */
enum {
    QUICK_TEXT_MAX = 128 * 1024, /* bytes. The buffers take up to 14 times as much */
    QUICK_DEPTH_MAX = 64,
    QUICK_KEYS_MAX = 256 /* of one object: the search for a repeated key is quadratic */
};

/* Returns aligned memory that the caller of quick_parse frees, or NULL. */
typedef void *(*quick_alloc_cb)(void *ctx, size_t size);

/* Borrows the text. NULL: declined. */
struct tree *quick_parse(const uint8_t *text, size_t len, quick_alloc_cb alloc, void *ctx);

#ifdef __cplusplus
}
#endif

#endif
