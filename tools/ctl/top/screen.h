/* The terminal at standard output, as a full screen. It writes past `stdout`, which escapes control
 * characters. */
#ifndef CTL_SCREEN_H
#define CTL_SCREEN_H

#include "frame.h"

#include <termios.h>

/* Zeroed: not entered. */
struct screen {
    bool is_entered;
    bool has_keys; /* standard input is a terminal, too; `saved` is its mode */
    struct termios saved;
};

bool screen_is_possible(void);
/* Switches to the alternate screen, and to single keys without echo. */
void screen_enter(struct screen *s);
/* Restores the terminal, if it was entered. */
void screen_leave(struct screen *s);
struct top_size screen_size(void);
/* Replaces the screen's content by lines that fit it. */
void screen_draw(struct bytes lines);

#endif
