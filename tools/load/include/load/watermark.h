/* The low watermark of numbered operations that start in order and end in any order. A core. */
#ifndef LOAD_WATERMARK_H
#define LOAD_WATERMARK_H

#include <stdint.h>

enum { WATERMARK_WINDOW = 1 << 20 };

/* Zero-initialised means that nothing has ended. */
struct watermark {
    uint64_t low; /* all below have ended */
    uint64_t
        ended[WATERMARK_WINDOW / 64]; /* bits of [low, low + window), by number modulo window */
};

/* Marks n as ended, once. Numbers that lag by more than the window count as ended. */
void watermark_end(struct watermark *w, uint64_t n);

#endif
