#include <base/server_options.h>

#include <base/arguments.h>

#include <stdlib.h>

#define AT(name) .field = offsetof(struct server_options, name)

bool server_options_parse(int argc, char **argv, char id_letter, bool has_routes,
                          struct server_options *out)
{
    const struct argument_row rows[] = {
        {NULL, ARGUMENT_TEXT, AT(config), .letter = 'c'},
        {NULL, ARGUMENT_TEXT, AT(log), .letter = 'l'},
        {NULL, ARGUMENT_OWN, .letter = id_letter},
        {NULL, ARGUMENT_OWN, .letter = 'L'},
        {NULL, ARGUMENT_FLAG, AT(wants_help), .letter = 'h'},
        {NULL, ARGUMENT_FLAG, AT(lists_routes), .letter = 'R'}, /* the last row */
    };
    struct argument_table table = {ARGUMENTS_GETOPT, rows,
                                   sizeof rows / sizeof *rows - !has_routes};
    struct arguments a;
    *out = (struct server_options){0};
    arguments_init(&a, &table, argc, argv, out);
    for (enum argument_step step; (step = arguments_next(&a)) != ARGUMENT_END;) {
        if (step != ARGUMENT_OPTION || out->wants_help)
            return false;
        if (a.row->letter == id_letter)
            out->id = strtol(a.value, NULL, 10);
        if (a.row->letter == 'L' && !log_level_parse(a.value, &out->level))
            return false;
        out->has_level |= a.row->letter == 'L';
    }
    return out->lists_routes || (out->config && out->id > 0 && out->id <= UINT16_MAX);
}
