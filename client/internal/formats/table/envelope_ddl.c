/* Finds the tables that a statement of MySQL drops or renames. */
#include "envelope_internal.h"

#include <ctype.h>
#include <strings.h>

enum { NAME_SIZE = 200 }; /* 64 characters */

/* A keyword, a text or a name. */
struct word {
    char outer[NAME_SIZE], text[NAME_SIZE]; /* `outer` is "" unless a dot precedes `text` */
    bool is_quoted;
};

static bool is_letter(char c)
{
    return isalnum((uint8_t)c) || c == '_' || c == '$' || (uint8_t)c >= 0x80;
}

static bool is_quote(char c)
{
    return c == '`' || c == '"' || c == '\'';
}

static const char *skip_gap(const char *at)
{
    while (*at && !is_letter(*at) && !is_quote(*at)) {
        const char *end = strncmp(at, "/*", 2) == 0                 ? "*/"
                          : strncmp(at, "--", 2) == 0 || *at == '#' ? "\n"
                                                                    : "";
        const char *found = strstr(at + 1, end);
        at = found ? found + strlen(end) : at + strlen(at);
    }
    return at;
}

/* False: the statement has ended. */
static bool next_word(const char **sql, struct word *w)
{
    const char *at = skip_gap(*sql);
    *w = (struct word){.is_quoted = is_quote(*at)};
    if (!*at)
        return false;
    do {
        at += *at == '.';
        memcpy(w->outer, w->text, NAME_SIZE);
        const char quote = (char)(is_quote(*at) ? *at++ : '\0');
        size_t len = 0;
        for (; *at && (quote ? *at != quote : is_letter(*at)); at++) {
            if (len + 1 < NAME_SIZE)
                w->text[len++] = *at;
        }
        w->text[len] = '\0';
        at += quote && *at;
    } while (*at == '.');
    *sql = at;
    return true;
}

static bool is_word(const struct word *w, const char *keyword)
{
    return !w->is_quoted && strcasecmp(w->text, keyword) == 0;
}

static bool take(const char **sql, const char *keyword)
{
    const char *at = *sql;
    struct word w;
    if (!next_word(&at, &w) || !is_word(&w, keyword))
        return false;
    *sql = at;
    return true;
}

static const char *database_of(const struct envelope_frame *f, const struct word *w)
{
    return w->outer[0] || !f->database ? w->outer : f->database;
}

/* An online change of a table renames it away, and its copy into its place. */
static bool comes_back(const struct envelope_frame *f, const char *sql, const struct word *gone)
{
    for (struct word w; next_word(&sql, &w);) {
        if (is_word(&w, "to") && next_word(&sql, &w) && strcmp(w.text, gone->text) == 0 &&
            strcmp(database_of(f, &w), database_of(f, gone)) == 0)
            return true;
    }
    return false;
}

static bool alters_name(const char *sql)
{
    for (struct word w; next_word(&sql, &w);) {
        if (is_word(&w, "rename") && !take(&sql, "column") && !take(&sql, "index") &&
            !take(&sql, "key"))
            return true;
    }
    return false;
}

/* Debezium begins a snapshot with a DROP of each table, which the database has not run. */
static const char *statement_of(const struct envelope_frame *f)
{
    const struct tree *payload = tree_object_get(f->document.root, "payload");
    const struct tree *root = payload ? payload : f->document.root;
    const char *snapshot =
        tree_string_value(tree_object_get(tree_object_get(root, "source"), "snapshot"));
    const char *sql =
        tree_string_value(tree_object_get(root, f->format == ENVELOPE_CANAL ? "sql" : "ddl"));
    return !sql || (snapshot && strcmp(snapshot, "false") != 0) ? "" : sql;
}

bool envelope_ddl_ends(const struct envelope_frame *f, envelope_ddl_cb is_wanted, void *ctx)
{
    const char *sql = statement_of(f);
    const bool drops = take(&sql, "drop"), renames = !drops && take(&sql, "rename");
    const bool is_database = drops && (take(&sql, "database") || take(&sql, "schema"));
    struct word w;
    if (!(drops || renames || take(&sql, "alter")) ||
        !(is_database || take(&sql, "table") || take(&sql, "tables")))
        return false;
    if (take(&sql, "if"))
        (void)take(&sql, "exists");
    while (next_word(&sql, &w)) {
        if (is_database)
            return is_wanted(ctx, w.text, NULL);
        if (!drops && !renames)
            return alters_name(sql) && is_wanted(ctx, database_of(f, &w), w.text);
        if (!comes_back(f, sql, &w) && is_wanted(ctx, database_of(f, &w), w.text))
            return true;
        if (take(&sql, "to"))
            (void)next_word(&sql, &w);
    }
    return false;
}
