/* Prepares the tables of `import --map` and `--guess`, with the person at the terminal. All files
 * are checked before a row of any is sent. A function that returns an int reports its problem, and
 * returns the exit status. */
#ifndef CTL_TABLE_SETUP_H
#define CTL_TABLE_SETUP_H

#include "input.h"
#include "news.h"
#include "session.h"

#include <base/emit.h>
#include <importer/past.h>
#include <importer/table.h>

struct table_file {
    struct seal seal; /* if it is read more than once */
    bool sorts;       /* its orders are scattered */
    struct buf guess; /* the text of its mapping */
    /* Its findings for the summary: a JSON object with --json, else lines. NULL: there are none. */
    char *findings;
    size_t findings_len;
    struct reconciliation checked; /* its pointers are stale */
    struct reconciled_losses losses;
    struct tally best_levels; /* of its last pass, until it is sent; see struct table */
};

/* Zero it to start. */
struct table_setup {
    const struct options *options;
    struct session *session;
    struct schema_version *schema;
    struct buf labels; /* the directory's entry */
    struct past past;
    struct letter_case letter_case;
    bool has_new_guess; /* the check has added to it, and must run again */
    struct buf map;     /* the text of --map */
    bool awaits_end;    /* of a pipe, however slow it is */
    bool has_checked;
    struct news news;
    size_t n_stops;           /* in all files */
    struct table_file *files; /* one for each argument */
    struct input items;       /* of --items */
    struct seal items_seal;
    struct expected expected; /* of --expect, or as typed */
    /* The text of the totals, if they waited for the user's own; else NULL. */
    char *totals;
    size_t totals_len;
    bool lacks_choice; /* a stop offers no line */
    /* With --envelope. */
    struct envelope *envelope; /* of the table that was opened last */
    struct table_stream stream;
    struct change_files *changes;
    uint64_t skipped[ENVELOPE_SKIPS]; /* in all files */
};

/* Fetches the schema and reads the mapping. It checks the files, shows the findings, and asks
 * after a guess. A stop is EXIT_PROBLEM. */
int table_setup_open(struct table_setup *s, const struct options *o, struct session *session);
void table_setup_close(struct table_setup *s);
/* Opens a file for sending. Close `t` and `in` in any case. */
int table_setup_begin(struct table_setup *s, size_t file, struct table *t, struct input *in);
/* Keeps the findings of a live pipe. It has a problem if its later rows would have stopped a file.
 */
int table_setup_end(struct table_setup *s, size_t file, struct table *t);

/* The findings of all files, as lines of the summary; or into an object that is open. */
void table_setup_summarize(const struct table_setup *s);
void table_setup_emit(const struct table_setup *s, struct emit *e);

/* Prints the first rows, and later ones that would be refused. Then it rewinds. */
void table_show_preview(struct table *t);
/* These three print notes about the mapping's columns, on standard error. */
void table_tell_unmapped(const struct table *t);
void table_tell_assumed_times(const struct table *t);
void table_tell_skipped_key(const struct table *t);
/* The schema in force. */
int table_fetch_schema(struct session *s, struct schema_version **out);
/* As past_ask. Later calls ask nothing. */
void table_fetch_past(struct session *s, struct schema_version *schema,
                      const struct schema_table *into, struct past *out);
/* Reads a mapping's text, and saves one in a file that does not exist yet. ERR_IO. */
enum error_code table_load_map(const char *path, struct buf *out, struct error *err);
enum error_code table_save_map(const char *path, struct bytes text, struct error *err);

#endif
