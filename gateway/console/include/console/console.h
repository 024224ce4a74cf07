/* The files of the console (docs/console.md). They hold no data, so they need no sign-in. */
#ifndef CONSOLE_CONSOLE_H
#define CONSOLE_CONSOLE_H

#include <http/exchange.h>

/* The route's "{file}", or without one the page itself. */
void console_file(struct exchange *x);

#endif
