/* Reads a command line by a table of options, and stores their values in the caller's struct.
 *
 * The caller takes one step at a time. It handles the words, and gives each mistake the text of its
 * program. Stored texts borrow from argv. Use it before the first thread starts: getopt has global
 * state. */
#ifndef BASE_ARGUMENTS_H
#define BASE_ARGUMENTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { ARGUMENTS_ROWS_MAX = 128 };

/* Each type names the type of its field. */
enum argument_type {
    ARGUMENT_FLAG,          /* bool; the option has no value */
    ARGUMENT_TEXT,          /* const char *; the last one counts */
    ARGUMENT_TEXT_ONCE,     /* const char *; a second one is a mistake */
    ARGUMENT_TEXT_OPTIONAL, /* const char *; no value if an option follows; not with getopt */
    ARGUMENT_LIST,          /* const char *[max] */
    ARGUMENT_POSITIVE,      /* uint32_t, from 1 to max */
    ARGUMENT_U32,           /* uint32_t */
    ARGUMENT_U64,           /* uint64_t */
    ARGUMENT_REAL,          /* double, from 0 to below 1e12 */
    ARGUMENT_OWN            /* the caller reads and stores the value */
};

struct argument_row {
    const char *name; /* without dashes; NULL: it has only a letter */
    enum argument_type type;
    size_t field;   /* offset in the caller's struct */
    uint64_t takes; /* a command needs one of these bits; 0: every command takes it */
    uint32_t max;
    char letter;  /* 0: none */
    size_t count; /* of a list: the offset of its length, a size_t */
};

enum argument_syntax {
    ARGUMENTS_PLAIN,        /* whole names and single letters; a value is the next argument */
    ARGUMENTS_EXACT,        /* also --name=value, and "--" before words */
    ARGUMENTS_GETOPT_QUIET, /* also unique prefixes of names, -cFILE and -Rc FILE */
    ARGUMENTS_GETOPT        /* the same, and getopt reports its mistakes on standard error */
};

struct argument_table {
    enum argument_syntax syntax;
    const struct argument_row *rows;
    size_t n_rows;
};

enum argument_step {
    ARGUMENT_END,
    ARGUMENT_WORD,
    ARGUMENT_OPTION,
    /* The mistakes. Take no step after one. */
    ARGUMENT_UNKNOWN, /* for getopt also an ambiguous prefix, or a flag with a value */
    ARGUMENT_MISSING_VALUE,
    ARGUMENT_BAD_VALUE, /* also a flag with a value, or one too many for a list */
    ARGUMENT_TWICE
};

struct arguments {
    /* The latest step. */
    const char *typed;              /* the argument in which it began */
    const struct argument_row *row; /* NULL: a word, or an unknown option */
    const char *value;              /* NULL: the option has none */

    const struct argument_table *table;
    void *out;
    char **argv;
    int argc, at;
    bool has_only_words;               /* after "--" */
    bool is_given[ARGUMENTS_ROWS_MAX]; /* by row */
};

/* Skips argv[0]. Keeps `table`, `argv` and `out`, and does not reorder argv. */
void arguments_init(struct arguments *a, const struct argument_table *table, int argc, char **argv,
                    void *out);
enum argument_step arguments_next(struct arguments *a);
/* The first row that was given although a command with these bits does not take it, or NULL. */
const struct argument_row *arguments_find_untaken(const struct arguments *a, uint64_t takes);

/* The row of "-c" or of a whole "--name", or NULL. Sets `value` to the text after '=', or NULL. */
const struct argument_row *argument_find(const struct argument_table *table, const char *typed,
                                         const char **value);
/* Decimal digits only. Leaves `out` alone on failure. */
bool argument_parse_number(const char *text, uint64_t max, uint64_t *out);

struct argument_name {
    char text[40];
};
/* "--name", or "-n" for a row without a name. */
struct argument_name argument_name(const struct argument_row *row);

#endif
