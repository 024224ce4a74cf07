/* Gives probe.mjs the real matcher. It prints a line of JSON for each line of its input, or
 * with any argument for each format. */
#include "match.h"

#include <formats/codes.h>

#include <stdlib.h>

static void print_formats(struct emit *e)
{
    for (size_t i = 0; i < CODE_FORMATS_COUNT; i++) {
        emit_object(e, NULL);
        emit_string(e, "code", CODE_FORMATS[i].code);
        emit_string(e, "format", CODE_FORMATS[i].format);
        emit_unsigned(e, "nested", CODE_FORMATS[i].nested);
        emit_end(e);
    }
}

static void print_parts(struct emit *e)
{
    char *line = NULL;
    size_t size = 0;
    for (ssize_t len; (len = getline(&line, &size, stdin)) > 0;) {
        emit_object(e, NULL);
        codes_emit_text(e, "text", bytes_of(line, (size_t)len - 1));
        emit_end(e);
    }
    free(line);
}

int main(int argc, char **argv)
{
    struct emit e;
    (void)argv;
    emit_init(&e, stdout);
    (argc > 1 ? print_formats : print_parts)(&e);
    return 0;
}
