/* The files of the console (docs/console.md). They hold no data, so they need no sign-in. */
#ifndef CONSOLE_CONSOLE_H
#define CONSOLE_CONSOLE_H

#include <http/exchange.h>

/* The route's "{file}", or without one the page itself. */
void console_file(struct exchange *x);

/* A file of the manual's site, which a gateway serves only beside its console. */
void console_manual(struct exchange *x);
extern const struct module MANUAL_MODULE;

#endif
