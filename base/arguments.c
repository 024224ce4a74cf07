#include <base/arguments.h>

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    GETOPT_WORD = 1,
    GETOPT_FIRST_ROW = 256 /* getopt's value for a name: this plus its row */
};

/* --- rows --- */

static const struct argument_row *find_letter(const struct argument_table *table, int letter)
{
    for (size_t i = 0; i < table->n_rows; i++) {
        if (table->rows[i].letter == letter)
            return &table->rows[i];
    }
    return NULL;
}

const struct argument_row *argument_find(const struct argument_table *table, const char *typed,
                                         const char **value)
{
    *value = NULL;
    if (typed[0] != '-' || typed[1] == '\0')
        return NULL;
    if (typed[1] != '-')
        return typed[2] == '\0' ? find_letter(table, typed[1]) : NULL;
    const char *name = typed + 2;
    size_t len = strcspn(name, table->syntax == ARGUMENTS_PLAIN ? "" : "=");
    for (const struct argument_row *row = table->rows; row < table->rows + table->n_rows; row++) {
        if (row->name && strlen(row->name) == len && memcmp(row->name, name, len) == 0) {
            *value = name[len] ? name + len + 1 : NULL;
            return row;
        }
    }
    return NULL;
}

static bool argument_is_taken(const struct argument_row *row, uint64_t takes)
{
    return row->takes == 0 || (row->takes & takes) != 0;
}

struct argument_name argument_name(const struct argument_row *row)
{
    struct argument_name name = {{'-', row->letter}};
    if (row->name)
        (void)snprintf(name.text, sizeof name.text, "--%s", row->name);
    return name;
}

/* --- finding the next option --- */

static enum argument_step scan_exactly(struct arguments *a)
{
    a->at++;
    if (a->has_only_words || a->typed[0] != '-' || a->typed[1] == '\0')
        return ARGUMENT_WORD;
    a->row = argument_find(a->table, a->typed, &a->value);
    if (!a->row)
        return ARGUMENT_UNKNOWN;
    if (a->row->type == ARGUMENT_FLAG)
        return a->value ? ARGUMENT_BAD_VALUE : ARGUMENT_OPTION;
    bool is_optional = a->row->type == ARGUMENT_TEXT_OPTIONAL;
    if (!a->value && a->at < a->argc && !(is_optional && a->argv[a->at][0] == '-'))
        a->value = a->argv[a->at++];
    return a->value || is_optional ? ARGUMENT_OPTION : ARGUMENT_MISSING_VALUE;
}

static int call_getopt(const struct arguments *a)
{
    struct option names[ARGUMENTS_ROWS_MAX + 1] = {{0}};
    char letters[2 * ARGUMENTS_ROWS_MAX + 3] = "-"; /* words come in their order */
    size_t n_names = 0, n_letters = 1;
    if (a->table->syntax == ARGUMENTS_GETOPT_QUIET)
        letters[n_letters++] = ':';
    for (size_t i = 0; i < a->table->n_rows; i++) {
        const struct argument_row *row = &a->table->rows[i];
        int has_value = row->type == ARGUMENT_FLAG ? no_argument : required_argument;
        if (row->name)
            names[n_names++] =
                (struct option){row->name, has_value, NULL, GETOPT_FIRST_ROW + (int)i};
        if (row->letter)
            letters[n_letters++] = row->letter;
        if (row->letter && has_value)
            letters[n_letters++] = ':';
    }
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): before the first thread starts */
    return getopt_long(a->argc, a->argv, letters, n_names ? names : NULL, NULL);
}

static enum argument_step scan_with_getopt(struct arguments *a)
{
    int c = call_getopt(a);
    a->at = optind;
    if (c == GETOPT_WORD)
        return ARGUMENT_WORD;
    int key = c == ':' ? optopt : c;
    a->row = key >= GETOPT_FIRST_ROW ? &a->table->rows[key - GETOPT_FIRST_ROW]
                                     : find_letter(a->table, key);
    a->value = optarg;
    return !a->row ? ARGUMENT_UNKNOWN : c == ':' ? ARGUMENT_MISSING_VALUE : ARGUMENT_OPTION;
}

/* --- values --- */

bool argument_parse_number(const char *text, uint64_t max, uint64_t *out)
{
    char *end;
    errno = 0;
    unsigned long long v = strtoull(text, &end, 10);
    if (!isdigit((unsigned char)*text) || errno || *end || v > max)
        return false;
    *out = v;
    return true;
}

static bool store_u32(const char *text, uint32_t min, uint32_t max, uint32_t *out)
{
    uint64_t v;
    if (!argument_parse_number(text, max, &v) || v < min)
        return false;
    *out = (uint32_t)v;
    return true;
}

static bool store_real(const char *text, double *out)
{
    char *end;
    *out = strtod(text, &end);
    return (isdigit((unsigned char)*text) || *text == '.') && !*end && *out < 1e12;
}

static bool store_in_list(const struct arguments *a, const char **list)
{
    size_t *n = (void *)((char *)a->out + a->row->count);
    if (*n == a->row->max)
        return false;
    list[(*n)++] = a->value;
    return true;
}

static bool store(const struct arguments *a)
{
    void *field = (char *)a->out + a->row->field;
    switch (a->row->type) {
    case ARGUMENT_FLAG:
        *(bool *)field = true;
        break;
    case ARGUMENT_TEXT:
    case ARGUMENT_TEXT_ONCE:
    case ARGUMENT_TEXT_OPTIONAL:
        if (a->value)
            *(const char **)field = a->value;
        break;
    case ARGUMENT_LIST:
        return store_in_list(a, field);
    case ARGUMENT_POSITIVE:
        return store_u32(a->value, 1, a->row->max, field);
    case ARGUMENT_U32:
        return store_u32(a->value, 0, UINT32_MAX, field);
    case ARGUMENT_U64:
        return argument_parse_number(a->value, UINT64_MAX, field);
    case ARGUMENT_REAL:
        return store_real(a->value, field);
    case ARGUMENT_OWN:
        break;
    }
    return true;
}

/* --- steps --- */

void arguments_init(struct arguments *a, const struct argument_table *table, int argc, char **argv,
                    void *out)
{
    assert(table->n_rows <= ARGUMENTS_ROWS_MAX);
    *a = (struct arguments){.table = table, .out = out, .argv = argv, .argc = argc, .at = 1};
    optind = 0; /* getopt forgets an earlier command line */
}

enum argument_step arguments_next(struct arguments *a)
{
    enum argument_syntax syntax = a->table->syntax;
    if (syntax != ARGUMENTS_PLAIN && !a->has_only_words && a->at < a->argc &&
        strcmp(a->argv[a->at], "--") == 0) {
        a->has_only_words = true;
        a->at++;
    }
    if (a->at >= a->argc)
        return ARGUMENT_END;
    a->typed = a->argv[a->at];
    a->row = NULL;
    a->value = NULL;
    bool uses_getopt = syntax >= ARGUMENTS_GETOPT_QUIET && !a->has_only_words;
    enum argument_step step = uses_getopt ? scan_with_getopt(a) : scan_exactly(a);
    if (step != ARGUMENT_OPTION)
        return step;
    bool *is_given = &a->is_given[a->row - a->table->rows];
    if (*is_given && a->row->type == ARGUMENT_TEXT_ONCE)
        return ARGUMENT_TWICE;
    *is_given = true;
    return store(a) ? ARGUMENT_OPTION : ARGUMENT_BAD_VALUE;
}

const struct argument_row *arguments_find_untaken(const struct arguments *a, uint64_t takes)
{
    for (size_t i = 0; i < a->table->n_rows; i++) {
        if (a->is_given[i] && !argument_is_taken(&a->table->rows[i], takes))
            return &a->table->rows[i];
    }
    return NULL;
}
