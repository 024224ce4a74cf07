/* The command line of oneidctl. */
#ifndef CTL_OPTIONS_H
#define CTL_OPTIONS_H

#include <base/arguments.h>
#include <base/error.h>
#include <formats/job.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { EXIT_OK = 0, EXIT_PROBLEM = 1, EXIT_USAGE = 2 };

enum { ARGS_MAX = 1024, ROUTERS_MAX = 64 };

/* An option of a command. Write it with the macros below.
 *
 * An option that stands before the command is read by the last declaration of its name in
 * COMMANDS. So options of one name need the same field, type and bound. */
struct command_option {
    struct argument_row row; /* without name and letter, it ends a list */
    const char *value;       /* as the help shows it; NULL: a flag */
    const char *help;        /* may have several lines; NULL: the help leaves it out */
    const char *missing;     /* the refusal without this text option; NULL: it is optional */
};

/* `member` is the option's place in struct options. */
#define OPTION_ROW(name, type, member) name, type, .field = offsetof(struct options, member)
/* clang-format off */
#define OPTIONS_END {.help = NULL}
#define OPTION_OF(type, name, value, member, most, text) \
    {{OPTION_ROW(name, type, member), .max = (most)}, value, .help = (text)}
/* clang-format on */
#define OPTION_FLAG(name, member, help) OPTION_OF(ARGUMENT_FLAG, name, NULL, member, 0, help)
/* A repeated TEXT replaces the earlier one. A repeated ONCE is refused. */
#define OPTION_TEXT(name, value, member, help)                                                     \
    OPTION_OF(ARGUMENT_TEXT, name, value, member, 0, help)
#define OPTION_ONCE(name, value, member, help)                                                     \
    OPTION_OF(ARGUMENT_TEXT_ONCE, name, value, member, 0, help)
#define OPTION_NUMBER(name, value, member, max, help)                                              \
    OPTION_OF(ARGUMENT_POSITIVE, name, value, member, max, help)
#define OPTION_EDIT(name, value, help) OPTION_OF(ARGUMENT_OWN, name, value, edits, 0, help)

/* Options of several commands. */
#define OPTION_DAYS(help) OPTION_NUMBER("days", "N", days, 400, help)
#define OPTION_DEADLINE(help) OPTION_NUMBER("deadline", "MS", deadline_ms, 3600000, help)
#define OPTION_IN_FLIGHT(help) OPTION_NUMBER("in-flight", "N", in_flight, 65536, help)
#define OPTION_LIMIT(help) OPTION_NUMBER("limit", "N", limit, 100000000, help)
#define OPTION_STALE OPTION_FLAG("stale", stale, "any replica may answer, perhaps with older data")
#define OPTION_YES OPTION_FLAG("yes", yes, "do not ask for confirmation")
extern const struct command_option ROUTER_OPTIONS[];

struct options;

struct command {
    const char *name;
    const char *args;                    /* as the usage line shows them */
    const char *summary;                 /* one line */
    int (*run)(const struct options *o); /* gives the exit status; NULL: oneid-backup runs it */
    size_t n_args;
    bool takes_more;   /* more words than n_args */
    bool is_local;     /* it takes no ROUTER_OPTIONS */
    const char *about; /* may be NULL; completion offers the verb of each line "  NAME VERB" */
    const struct command_option *options, *shared; /* its own, and a group's; each may be NULL */
};
#define COMMAND(symbol, ...) const struct command symbol = {__VA_ARGS__}

/* The parsed command line; strings borrow from argv. */
struct options {
    const struct command *command; /* NULL: none was named (--help or --version) */
    const char *config;            /* the cluster file */
    const char *routers[ROUTERS_MAX];
    size_t n_routers; /* 0: those of the cluster file */
    uint32_t deadline_ms;
    bool has_deadline; /* --deadline was given */
    bool skips_feeds;  /* set by resume: up does not start them, and check does not miss them */
    bool json, help, version;
    const char *args[ARGS_MAX];
    size_t n_args;
    const char *cursor, *by, *rejects; /* NULL: not given */
    const char *fields, *ids, *format, *out;
    const char *event;                                  /* of history */
    const char *map, *sheet, *as_of, *envelope, *table; /* of import */
    const char *consent, *history;                      /* of export */
    bool lines;
    const char *counter; /* of points-report, and export's --statement */
    bool booked;
    bool backfill, new_key;
    const char *opt_outs;                     /* of import undo */
    const char *items, *items_sheet, *expect; /* of import */
    bool sorts;                               /* its --sort */
    const char *encoding;
    const char *measure, *sort;      /* of report and list */
    const char *of, *during, *where; /* of report */
    bool ascending, names;
    bool walk_ins;
    bool guess, replace, correct, earn_again, group, no_undo, paid;
    const char *from, *cursor_file;
    const char *key, *server_key; /* --key FILE, --server-key KEY */
    const char *name, *roles;     /* keygen */
    const char *mask, *write, *watch, *rate, *scope, *assign, *daily, *budget, *monthly;
    const char *role; /* of account */
    bool password_stdin, generate, no_password, unrestricted, in_cluster;
    bool all;
    bool raw; /* of export: CSV cells are not escaped */
    bool excel, bom;
    bool explain, counts, once, stop;
    bool stale;
    bool quick;         /* of check: skip the row check */
    uint32_t replaces;  /* of schema: the version in force; 0: not given */
    uint32_t within_ms; /* of check and fix; 0: not given */
    bool wait, simulate;
    bool convert; /* of schema: traits may change their policy */
    bool yes;     /* does not ask */
    bool preview, force, forever, dot;
    const char *to;               /* of free */
    bool keys;                    /* of refused: by identity */
    uint32_t limit;               /* 0: not given */
    uint32_t days;                /* of segment sizes and activity; 0: not given */
    struct edit edits[EDITS_MAX]; /* of update */
    size_t n_edits;
    const char *skip, *audit_log; /* of resume */
    bool delete_old, holds, releases;
    const char *job, *last_day;
    const char *product, *quantity;                     /* of stock; recommend has the first too */
    const char *among, *except;                         /* of recommend */
    const char *level, *card, *until, *reason, *ticket; /* of grant */
    uint32_t months;
    const char *request_id, *shop; /* of coupon */
    const char *coupon;            /* of template */
    const char *owner, *state;     /* of campaign */
    bool dry_run, leave_out, let_in;
    bool news; /* of import */
    uint32_t in_flight;
    bool has_in_flight;        /* --in-flight was given */
    uint32_t interval;         /* of top, in seconds; 0: not given */
    uint32_t replicas, shards; /* of rebalance; 0: not given */
    uint32_t port, nodes;      /* of init; 0: not given */
    bool retail;               /* of init; it changes nothing */
    const char *members;       /* of init */
};

/* ERR_USAGE says what is wrong. After --help or --version nothing else is checked. */
enum error_code options_parse(int argc, char **argv, struct options *out, struct error *err);

/* The i-th option that the command takes; NULL: it has no more. `c` NULL: those that
 * `oneidctl --help` lists. */
const struct command_option *options_at(const struct command *c, size_t i);
/* True if the argument is an option whose value is the next argument. `c` may be NULL. */
bool options_needs_value(const struct command *c, const char *arg);

/* --- complete.c --- */
/* Prints the words that may complete the last of `words`, one a line. */
void complete_print(int n_words, char **words);

/* --- usage.c --- */
void usage_print(void);
void usage_print_command(const struct command *c);
/* Sets ERR_USAGE. The text names our command for another system's verb or for a near miss. */
void usage_unknown_command(const char *word, struct error *err);

#endif
