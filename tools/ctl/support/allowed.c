#include "allowed.h"

#include <base/text.h>
#include <cluster/outline.h>

#include <jansson.h>

#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>

enum { WORD_MAX = 64, LINE_SIZE = 1200 };

/* Each list has its words between spaces. */

/* Fields of log lines. Not here: One-IDs, clients' addresses, and the names of accounts, keys and
 * sources. A signed-in account is also a source. */
static const char FIELDS[] =
    " accounts action applied as attempt bad_lines bytes call check_ms child code count day done "
    "endpoint epoch erasures errno findings fingerprint folder generation had_index had_term "
    "heard identities in index keys kind lag_ms leader leader_node lines listen log_index lost "
    "mb_per_s method more ms node nodes out outcome pid request restorable resumed role route "
    "rows rules shard shards signal since sources split status term times total type until us "
    "version webhook what witness zone feed offset partition partitions "
    "dry query sent waiting works ";

/* Events whose whole line is about files, disks, nodes and releases. */
static const char WHOLE_EVENTS[] =
    " archive_began_anew archive_made audit_sync_failed certificate_ends certificate_invalid "
    "certificate_reload_failed certificate_reloaded checkpoint_failed cluster_file_differs "
    "copy_failed copy_folder_failed "
    "fold_failed fold_postponed generation_differs hello_refused index_damaged index_kernels "
    "index_rebuild index_save_failed journals_lost journals_save_failed link_open_failed "
    "link_refused log_damaged log_reopen_failed log_write_failed map_refused replica_went_back "
    "release_refused rules_mismatch scrub_failed scrub_postponed shard_delete_failed "
    "shard_open_failed "
    "shard_unreachable split_copy_dropped split_step state_damaged state_fetch_failed "
    "state_fetch_started state_fetched state_lost store_failed store_overwrites ";

/* The text of any other failed start may quote the cluster file or a list of keys. */
static const char START_CODES[] = " code=BUSY code=CORRUPT code=DISK_FULL code=IO code=MISMATCH ";

static const char LABELS[] =
    " kind lane le loop outcome peer queue reason release result route shard status thread type "
    "version webhook feed partition query ";

static const char STRINGS[] =
    " damage endpoint finding kind release role state step waits warning ";

/* Warnings whose text names no key and no source. */
static const char WHOLE_WARNINGS[] =
    " backup_began_anew backup_deletion_fails backup_stale certificate_ends certificate_invalid "
    "keys_differ model_fails model_overdue model_refused model_waits no_backup receipts_gap "
    "rehearsal restore_held stock_stale "
    "shard_large single_replica table_lacks_rows table_nearly_full tables_lag task_behind "
    "undo_unfinished "
    "zone_shared ";

/* Findings whose text is about files, disks, nodes and releases. */
static const char WHOLE_FINDINGS[] =
    " address_refused audit_fails catalogue_behind checkpoint_behind clock_off "
    "cluster_file_differs cluster_waits "
    "disk_full disk_hangs disk_nearly_full few_replicas few_voters generation_differs "
    "leader_elsewhere map_behind map_differs merges_stuck no_leader node_away node_cut_off "
    "node_not_added node_not_named node_stopping not_served other_cluster release_too_old "
    "replica_damaged replica_differs replica_lags replica_lost replica_stuck replica_went_back "
    "router_away router_waits scrub_late split_fails split_stuck standby task_waits thread_stuck "
    "upgrade_needed ";

static bool is_listed(const char *list, const char *word, size_t len)
{
    char spaced[WORD_MAX + 3];
    (void)snprintf(spaced, sizeof spaced, " %.*s ", (int)len, word);
    return len <= WORD_MAX && !memchr(word, ' ', len) && strstr(list, spaced);
}

/* A line that is too long or has a NUL comes out empty. False: the text has ended. */
static bool take_line(struct bytes *text, char line[LINE_SIZE])
{
    if (text->len == 0)
        return false;
    const uint8_t *end = memchr(text->data, '\n', text->len);
    size_t len = end ? (size_t)(end - text->data) : text->len, taken = len + (end != NULL);
    len = len < LINE_SIZE && !memchr(text->data, 0, len) ? len : 0;
    memcpy(line, text->data, len);
    line[len] = '\0';
    *text = bytes_of(text->data + taken, text->len - taken);
    return true;
}

/* --- logs --- */

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789_"

/* A quoted text has no escapes, so nothing after its first quote can be told from it. */
static void put_fields(const char *at, struct buf *out)
{
    while (*at == ' ' && at[1]) {
        const char *field = at + 1;
        size_t key = strspn(field, NAME_CHARACTERS), len = strcspn(field, " ");
        if (field[key] != '=' || memchr(field, '"', len)) {
            text_put(out, " " OUTLINE_LEFT_OUT);
            return;
        }
        bool is_allowed = is_listed(FIELDS, field, key);
        buf_put(out, at, 1 + (is_allowed ? len : key + 1));
        text_put(out, is_allowed ? "" : OUTLINE_LEFT_OUT);
        at = field + len;
    }
}

/* The event of "TIME LEVEL PROCESS EVENT FIELDS"; NULL: the line has another form. */
static const char *event_of(const char *line)
{
    const char *at = line + strspn(line, "0123456789-T:.");
    if (fnmatch("*-*-*T*:*:*Z *", line, 0) != 0 || strncmp(at, "Z ", 2) != 0)
        return NULL;
    size_t len = strcspn(at += 2, " ");
    if (!at[len] || !is_listed(" debug info warn error ", at, len))
        return NULL;
    at += len + 1;
    at += strspn(at, NAME_CHARACTERS "-");
    return *at == ' ' ? at + 1 : NULL;
}

static bool put_log_line(const char *line, struct buf *out)
{
    const char *event = event_of(line);
    size_t len = event ? strspn(event, NAME_CHARACTERS) : 0;
    if (!event && fnmatch("oneid-*: *.c:*: Assertion `*' failed.", line, 0) == 0) {
        text_put(out, line); /* it quotes only source code */
        return true;
    }
    if (len == 0 || (event[len] && event[len] != ' '))
        return false;
    const char *fields = event + len;
    if (is_listed(" request ", event, len) && !strstr(fields, " status=5"))
        return false; /* the access log would crowd out all else */
    if (is_listed(WHOLE_EVENTS, event, len) ||
        (is_listed(" start_failed ", event, len) && *fields &&
         is_listed(START_CODES, fields + 1, strcspn(fields + 1, " ")))) {
        text_put(out, line);
        return true;
    }
    buf_put(out, line, (size_t)(fields - line));
    put_fields(fields, out);
    return true;
}

/* "TIME PROGRAM[PID]: MESSAGE". systemd tells of starts, exits and signals. */
static bool put_journal_line(const char *line, struct buf *out)
{
    const char *program = line + strspn(line, "0123456789-T:.+Z"), *message = strstr(line, "]: ");
    if (strncmp(program, " systemd[1]: ", strlen(" systemd[1]: ")) != 0)
        return message && put_log_line(message + strlen("]: "), out);
    if (fnmatch("]: St*ed oneid-*", message, 0) != 0 &&
        fnmatch("]: oneid-*.service: Main process exited, *", message, 0) != 0 &&
        fnmatch("]: oneid-*.service: Failed with result *", message, 0) != 0)
        return false;
    text_put(out, line);
    return true;
}

static size_t put_lines(struct bytes text, bool (*put_line)(const char *, struct buf *),
                        struct buf *out)
{
    char line[LINE_SIZE];
    size_t n_left_out = 0;
    while (take_line(&text, line)) {
        if (put_line(line, out))
            text_put(out, "\n");
        else
            n_left_out++;
    }
    return n_left_out;
}

size_t allowed_of_log(struct bytes text, struct buf *out)
{
    return put_lines(text, put_log_line, out);
}

size_t allowed_of_journal(struct bytes text, struct buf *out)
{
    return put_lines(text, put_journal_line, out);
}

/* --- metrics --- */

/* Equal values get equal numbers, so the series stay apart. */
static void put_number_for(json_t *seen, const char *value, size_t len, struct buf *out)
{
    char text[24];
    if (!json_object_getn(seen, value, len))
        (void)json_object_setn_new_nocheck(seen, value, len,
                                           json_integer((json_int_t)json_object_size(seen) + 1));
    (void)snprintf(text, sizeof text, "#%lld",
                   (long long)json_integer_value(json_object_getn(seen, value, len)));
    text_put(out, text);
}

/* `at` is at the brace. Returns the text after the labels; NULL: they are malformed. */
static const char *put_labels(const char *at, json_t *seen, struct buf *out)
{
    while (*at == '{' || *at == ',') {
        size_t key = strspn(at + 1, NAME_CHARACTERS), len = 0;
        if (strncmp(at + 1 + key, "=\"", 2) != 0)
            return NULL;
        const char *value = at + key + 3;
        while (value[len] && value[len] != '"')
            len += value[len] == '\\' && value[len + 1] ? 2 : 1;
        if (!value[len])
            return NULL;
        buf_put(out, at, key + 3);
        if (is_listed(LABELS, at + 1, key))
            buf_put(out, value, len);
        else
            put_number_for(seen, value, len, out);
        text_put(out, "\"");
        at = value + len + 1;
    }
    return at;
}

void allowed_of_metrics(struct bytes text, struct buf *out)
{
    char line[LINE_SIZE];
    json_t *seen = json_object();
    while (take_line(&text, line)) {
        size_t start = out->len, name = strspn(line, NAME_CHARACTERS);
        buf_put(out, line, name);
        const char *rest = name ? put_labels(line + name, seen, out) : NULL;
        if (!rest || rest[strspn(rest, "} 0123456789.e+-InfNa")]) {
            out->len = start;
            continue;
        }
        text_put(out, rest);
        text_put(out, "\n");
    }
    json_decref(seen);
}

/* --- JSON --- */

/* The text of a node says why it is silent. That of a task names its step. */
static bool has_allowed_text(const json_t *object)
{
    const char *finding = json_string_value(json_object_get(object, "finding"));
    const char *warning = json_string_value(json_object_get(object, "warning"));
    if (finding)
        return is_listed(WHOLE_FINDINGS, finding, strlen(finding));
    if (warning)
        return is_listed(WHOLE_WARNINGS, warning, strlen(warning));
    return json_object_get(object, "up") || json_object_get(object, "step");
}

/* NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth */
static void blank(json_t *value)
{
    const char *key;
    json_t *inner;
    if (json_is_string(value))
        (void)json_string_set(value, OUTLINE_LEFT_OUT);
    for (size_t i = 0; i < json_array_size(value); i++)
        blank(json_array_get(value, i));
    json_object_foreach(value, key, inner)
    {
        bool is_allowed =
            is_listed(STRINGS, key, strlen(key)) ||
            (is_listed(" text remedy mend ", key, strlen(key)) && has_allowed_text(value));
        if (!is_allowed || !json_is_string(inner))
            blank(inner);
    }
}

bool allowed_of_json(struct bytes text, struct buf *out)
{
    json_t *all = json_loadb((const char *)text.data, text.len, 0, NULL);
    blank(all);
    char *dumped = json_dumps(all, JSON_INDENT(1));
    bool ok = dumped != NULL;
    if (ok) {
        text_put(out, dumped);
        text_put(out, "\n");
    }
    free(dumped);
    json_decref(all);
    return ok;
}
