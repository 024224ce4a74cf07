/* Answers with a file from memory, for the console and the manual. */
#ifndef CONSOLE_SERVED_H
#define CONSOLE_SERVED_H

#include <http/exchange.h>

struct served_file {
    const char *name, *type, *tag; /* its path, its static media type, and its ETag */
    size_t size;                   /* of `gzip`, in bytes */
    const uint8_t *gzip;
};

/* ENDS. `policy` is the Content-Security-Policy. */
void served_send(struct exchange *x, const struct served_file *f, const char *policy);

#endif
