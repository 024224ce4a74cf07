/* The command line of oneidctl. */
#ifndef CTL_OPTIONS_H
#define CTL_OPTIONS_H

#include <base/error.h>
#include <formats/job.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { EXIT_OK = 0, EXIT_PROBLEM = 1, EXIT_USAGE = 2 };

enum { ARGS_MAX = 1024, ROUTERS_MAX = 64 };

/* Options that only some commands take; bits of `command.takes`. */
enum {
    TAKES_LIMIT = 1 << 0,
    TAKES_CURSOR = 1 << 1,
    TAKES_BY = 1 << 2,
    TAKES_REJECTS = 1 << 3,
    TAKES_IN_FLIGHT = 1 << 4,
    TAKES_ROUTER = 1 << 5, /* and --deadline, --key, --server-key */
    TAKES_MORE = 1 << 6,   /* more words than n_args */
    TAKES_EXPLAIN = 1 << 7,
    TAKES_COUNTS = 1 << 8,
    TAKES_EXPORT = 1 << 9,  /* --format, --raw, --excel, --bom, --encoding */
    TAKES_WATCH = 1 << 10,  /* --from, --cursor-file, --once, --stop */
    TAKES_OUT = 1 << 11,    /* --out: of export and keygen */
    TAKES_KEYGEN = 1 << 12, /* --name, --roles, --all, --mask, --write, --watch, --rate */
    TAKES_STALE = 1 << 13,
    TAKES_WAIT = 1 << 14,
    TAKES_QUICK = 1 << 15, /* and --within */
    TAKES_KEYS = 1 << 16,
    TAKES_YES = 1 << 17,
    TAKES_CONVERT = 1 << 18, /* and --replaces */
    TAKES_PREVIEW = 1 << 19,
    TAKES_FORCE = 1 << 20,
    TAKES_FOREVER = 1 << 21,
    TAKES_TO = 1 << 22,
    TAKES_DOT = 1 << 23,
    TAKES_FIELDS = 1 << 24,
    TAKES_IDS = 1 << 25,
    TAKES_INIT = 1 << 27,     /* --port, --nodes */
    TAKES_DEADLINE = 1 << 28, /* without the other options of TAKES_ROUTER */
    TAKES_HISTORY = 1 << 29,  /* --event, --all */
    TAKES_TABLE = 1 << 30,    /* --map, --guess, and the other options for importing a table */
    TAKES_SIMULATE = 1 << 26
};
/* An enum has no room for more. */
#define TAKES_SORT (UINT64_C(1) << 40)    /* --sort, --ascending */
#define TAKES_REPORT (UINT64_C(1) << 41)  /* --measure, --of, --during, --where, optional --by */
#define TAKES_UPDATE (UINT64_C(1) << 46)  /* --job, --last-day, --dry-run, and the changes */
#define TAKES_ACCOUNT (UINT64_C(1) << 52) /* --role, permissions, and the password */
#define TAKES_RESUME (UINT64_C(1) << 44)  /* --skip, --hold, and the others of resume */
#define TAKES_SCOPE (UINT64_C(1) << 37)   /* --scope, --assign, --daily */
#define TAKES_IN_CLUSTER (UINT64_C(1) << 60)
#define TAKES_ROSTER (UINT64_C(1) << 61) /* the options of directory import */
#define TAKES_RATE (UINT64_C(1) << 56)
#define TAKES_SHAPE (UINT64_C(1) << 57)  /* --replicas, --shards */
#define TAKES_FRAMES (UINT64_C(1) << 50) /* --interval, --once */
#define TAKES_DAYS (UINT64_C(1) << 47)
#define TAKES_CONSENT (UINT64_C(1) << 48)
#define TAKES_EVENTS (UINT64_C(1) << 49)     /* --history, --lines */
#define TAKES_AUTOMATION (UINT64_C(1) << 51) /* --of */
#define TAKES_LEAVE_OUT (UINT64_C(1) << 35)  /* and --dry-run */

struct options;

struct command {
    const char *name;
    const char *args; /* as the usage line shows them */
    size_t n_args;
    uint64_t takes;
    const char *summary; /* one line */
    const char *help;    /* describes the options; may be NULL */
    int (*run)(const struct options *o);
};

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
    bool backfill, add_balances;
    const char *withheld;
    const char *items, *items_sheet, *expect; /* of import */
    bool sorts;                               /* its --sort */
    const char *encoding;
    const char *measure, *sort;      /* of report and list */
    const char *of, *during, *where; /* of report */
    bool ascending;
    bool guess, correct, group, no_undo, paid;
    const char *from, *cursor_file;
    const char *key, *server_key; /* --key FILE, --server-key KEY */
    const char *name, *roles;     /* keygen */
    const char *mask, *write, *watch, *rate, *scope, *assign, *daily;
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
    bool dry_run, leave_out;
    uint32_t in_flight;
    uint32_t interval;         /* of top, in seconds; 0: not given */
    uint32_t replicas, shards; /* of rebalance; 0: not given */
    uint32_t port, nodes;      /* of init; 0: not given */
    bool programme;            /* of init */
};

/* ERR_USAGE says what is wrong. After --help or --version nothing else is checked. `commands` ends
 * with a NULL name. */
enum error_code options_parse(int argc, char **argv, const struct command *commands,
                              struct options *out, struct error *err);

/* The i-th option that the command takes, without dashes; NULL: it has no more. `c` NULL: those
 * that `oneidctl --help` lists. */
const char *options_name(const struct command *c, size_t i);
/* True if the argument is an option whose value is the next argument. */
bool options_needs_value(const char *arg);

/* --- complete.c --- */
/* Prints the words that may complete the last of `words`, one a line. */
void complete_print(const struct command *commands, int n_words, char **words);

/* --- usage.c --- */
void usage_print(const struct command *commands);
void usage_print_command(const struct command *c);
/* Sets ERR_USAGE. The text names our command for another system's verb or for a near miss. */
void usage_unknown_command(const struct command *commands, const char *word, struct error *err);

#endif
