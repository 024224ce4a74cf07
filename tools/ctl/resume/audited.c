#define _GNU_SOURCE /* NOLINT: libc requires it for memmem */
#include "audited.h"

#include "session.h"
#include "show.h"

#include <base/alloc.h>
#include <base/iso_time.h>
#include <cluster/adjustment.h>
#include <cluster/generation.h>
#include <proto/sent_row.h>

#include <jansson.h>

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>

static const char LINE_START[] = "{\"time\":\"";
static const char *const DETAILS[] = {
    "segment", "trait",     "automation", "campaign", "import", "entry",   "job",    "condition",
    "person",  "namespace", "result",     "changes",  "people", "is_new",  "name",   "source",
    "ticket",  "model",     "merged",     "role",     "rights", "scope",   "fields", "mask",
    "write",   "watch",     "assign",     "daily",    "budget", "monthly", "reason"};
static const char OPT_OUT[] = "opt_out ";

/* An erase may outlive its answer, and its line has a router's time instead of the shards'. */
enum { ERASE_SLACK_MS = 60000 };

static const char *text_of(const json_t *line, const char *key)
{
    const char *text = json_string_value(json_object_get(line, key));
    return text ? text : "";
}

static bool is_among(const char *words, const char *word)
{
    char spaced[40];
    (void)snprintf(spaced, sizeof spaced, " %.30s ", word);
    return strstr(words, spaced) != NULL;
}

/* A change that timed out may have been made. An update job has changed people however it ended.
 * A feed repeats its own frees. */
static bool was_taken_back(const struct resume_note *note, const json_t *line, msec_t at_ms)
{
    const char *action = text_of(line, "action");
    if (is_among(" update_begin update_end ", action))
        return at_ms > note->whole_until_ms && strcmp(text_of(line, "outcome"), "DENIED") != 0;
    if (!is_among(" OK TIMEOUT UNAVAILABLE ", text_of(line, "outcome")) ||
        strcmp(text_of(line, "ticket"), SENT_HANDOVER) == 0)
        return false;
    if (is_among(" unlink free link undo automation_define automation_drop automation_pause "
                 "automation_resume directory_set directory_password adjust enrol "
                 "coupon_define coupon_end automation_end campaign_define campaign_pause "
                 "campaign_resume campaign_end campaign_drop campaign_start "
                 "model_define model_delete model_accept ",
                 action))
        return at_ms > note->whole_until_ms;
    return at_ms > note->later_ms &&
           is_among(" schema_apply segment_define segment_drop trait_define trait_drop ", action);
}

static bool is_opt_out(const char *change)
{
    return change && strncmp(change, OPT_OUT, strlen(OPT_OUT)) == 0;
}

/* The proof is the one that a gateway gives an adjustment. */
static void take_opt_outs(struct audited *a, const json_t *line)
{
    const json_t *changes = json_object_get(line, "changes");
    const char *time = text_of(line, "time"), *ticket = text_of(line, "ticket");
    for (size_t i = 0; i < json_array_size(changes); i++) {
        const char *change = json_string_value(json_array_get(changes, i));
        if (!is_opt_out(change))
            continue;
        json_t *no = json_pack("{s:s, s:s, s:s, s:s, s:s, s:s++}", "one_id",
                               text_of(line, "person"), "consent", change + strlen(OPT_OUT), "at",
                               time, "received", time, "source", ADJUSTMENT_SOURCE, "proof",
                               text_of(line, "source"), *ticket ? " " : "", ticket);
        if (!a->opt_outs)
            a->opt_outs = json_array();
        (void)json_array_append_new(a->opt_outs, no);
    }
}

/* An erase that has begun may have taken effect, unless it ends with CONFLICT. A denial has no
 * BEGUN. Erases of one person can overlap, and a CONFLICT ends only one of them, so the kept line
 * counts the others. */
static void take_erase(struct audited *a, json_t *line)
{
    const char *person = text_of(line, "person"), *outcome = text_of(line, "outcome");
    if (!a->erases)
        a->erases = json_object();
    json_t *earlier = json_object_get(a->erases, person);
    const json_int_t n_others = json_integer_value(json_object_get(earlier, "others"));
    bool has_begun = strcmp(text_of(earlier, "outcome"), "BEGUN") == 0;
    if (has_begun && strcmp(outcome, "BEGUN") == 0)
        (void)json_object_set_new(line, "others", json_integer(n_others + 1));
    if (n_others > 0 && strcmp(outcome, "CONFLICT") == 0)
        (void)json_object_set_new(earlier, "others", json_integer(n_others - 1));
    else if (has_begun && strcmp(outcome, "CONFLICT") == 0)
        (void)json_object_del(a->erases, person);
    else if (strcmp(outcome, "OK") == 0 || (earlier ? has_begun && strcmp(outcome, "DENIED") != 0
                                                    : strcmp(outcome, "BEGUN") == 0))
        (void)json_object_set(a->erases, person, line);
}

/* A torn line has the next one behind it. A log may be read twice, from a copy. */
void audited_take(struct audited *a, const struct resume_note *note, struct bytes line)
{
    for (const uint8_t *next; line.len > 0 && (next = memmem(line.data + 1, line.len - 1,
                                                             LINE_START, strlen(LINE_START)));)
        line = bytes_of(next, line.len - (size_t)(next - line.data));
    json_t *json = json_loadb((const char *)line.data, line.len, 0, NULL);
    if (!a->lines)
        a->lines = json_object();
    msec_t at_ms;
    bool is_old =
        iso_time_parse(bytes_of_str(text_of(json, "time")), &at_ms) && at_ms <= note->made_ms &&
        !generation_is_rehearsal((uint32_t)json_integer_value(json_object_get(json, "generation")));
    a->has_old_lines |= is_old;
    if (is_old && at_ms + ERASE_SLACK_MS > note->whole_until_ms &&
        strcmp(text_of(json, "action"), "erase") == 0)
        take_erase(a, json);
    if (is_old && was_taken_back(note, json, at_ms) &&
        !json_object_getn(a->lines, (const char *)line.data, line.len)) {
        (void)json_object_setn_nocheck(a->lines, (const char *)line.data, line.len, json);
        a->has_new_numbers |= strcmp(text_of(json, "reason"), "new_number") == 0;
        if (at_ms > note->withdrawals_until_ms && strcmp(text_of(json, "action"), "adjust") == 0)
            take_opt_outs(a, json);
    }
    json_decref(json);
}

static bool report(const char *path, int sys)
{
    struct error err;
    (void)error_set_sys(&err, ERR_IO, sys, "cannot read the audit log %s", path);
    complain("%s", err.msg);
    return false;
}

static bool read_file(struct audited *a, const struct resume_note *note, const char *path)
{
    char *line = NULL;
    size_t cap = 0;
    FILE *file = fopen(path, "re");
    if (!file)
        return report(path, errno);
    int first = fgetc(file);
    bool ok = first == '{' || first == EOF;
    (void)ungetc(first, file);
    if (!ok)
        complain("%s is no audit log as a router writes it; unpack it, or move it away", path);
    for (ssize_t n; ok && (n = getline(&line, &cap, file)) >= 0;)
        audited_take(a, note, bytes_of(line, (size_t)n));
    ok = ok && (!ferror(file) || report(path, errno));
    a->n_files += ok;
    (void)fclose(file);
    free(line);
    return ok;
}

static int is_audit_log(const struct dirent *e)
{
    return fnmatch("*audit*.jsonl*", e->d_name, FNM_PERIOD) == 0;
}

/* An old log that was rotated may be compressed, and need not be read. */
static bool was_rotated_before(const char *path, msec_t ms)
{
    struct stat status;
    return fnmatch("*.jsonl", path, 0) != 0 && stat(path, &status) == 0 &&
           (msec_t)status.st_mtime * 1000 < ms - MSEC_PER_DAY;
}

bool audited_read(struct audited *a, const struct resume_note *note, const char *path)
{
    struct dirent **logs;
    int n = scandir(path, &logs, is_audit_log, alphasort);
    bool ok = true;
    if (n < 0)
        return errno == ENOTDIR ? read_file(a, note, path) : report(path, errno);
    for (int i = 0; i < n; i++) {
        char file[PATH_MAX];
        (void)snprintf(file, sizeof file, "%s/%s", path, logs[i]->d_name);
        if (!was_rotated_before(file, note->whole_until_ms))
            ok = read_file(a, note, file) && ok;
        free(logs[i]);
    }
    free((void *)logs);
    return ok;
}

void audited_forget_opt_outs(struct audited *a)
{
    for (void *at = json_object_iter(a->lines), *next; at; at = next) {
        json_t *line = json_object_iter_value(at), *changes = json_object_get(line, "changes");
        const size_t n = strcmp(text_of(line, "action"), "adjust") ? 0 : json_array_size(changes);
        next = json_object_iter_next(a->lines, at);
        for (size_t i = n; i-- > 0;) {
            if (is_opt_out(json_string_value(json_array_get(changes, i))))
                (void)json_array_remove(changes, i);
        }
        if (n > 0 && json_array_size(changes) == 0)
            (void)json_object_deln(a->lines, json_object_iter_key(at),
                                   json_object_iter_key_len(at));
    }
}

size_t audited_count(const struct audited *a)
{
    return json_object_size(a->lines);
}

static int compare_times(const void *a, const void *b)
{
    return strcmp(text_of(*(json_t *const *)a, "time"), text_of(*(json_t *const *)b, "time"));
}

/* Ends with NULL. */
static json_t **sorted(const struct audited *a)
{
    json_t **all = (json_t **)zalloc_or_abort((audited_count(a) + 1) * sizeof(json_t *));
    size_t n = 0;
    for (void *at = json_object_iter(a->lines); at; at = json_object_iter_next(a->lines, at))
        all[n++] = json_object_iter_value(at);
    qsort((void *)all, n, sizeof(json_t *), compare_times);
    return all;
}

static void show_detail(FILE *out, const json_t *value)
{
    if (json_is_string(value))
        show_text(out, oneid_str_of(json_string_value(value)));
    else if (json_is_integer(value))
        (void)fprintf(out, "%lld", (long long)json_integer_value(value));
    else if (json_is_boolean(value))
        (void)fputs(json_is_true(value) ? "yes" : "no", out);
    for (size_t i = 0; i < json_array_size(value); i++) {
        (void)fputs(i > 0 ? ", " : "", out);
        show_detail(out, json_array_get(value, i));
    }
    char *pairs = json_is_object(value) ? json_dumps(value, 0) : NULL;
    if (pairs)
        show_text(out, oneid_str_of(pairs));
    free(pairs);
}

void audited_show(const struct audited *a, FILE *out)
{
    json_t **all = sorted(a);
    for (json_t **line = all; *line; line++) {
        (void)fprintf(out, "  %s  %s", text_of(*line, "time"), text_of(*line, "action"));
        for (size_t i = 0; i < sizeof DETAILS / sizeof *DETAILS; i++) {
            const json_t *value = json_object_get(*line, DETAILS[i]);
            if (value && (!json_is_string(value) || json_string_length(value) > 0))
                (void)fprintf(out, "  %s ", DETAILS[i]);
            show_detail(out, value);
        }
        bool is_sure = is_among(" OK BEGUN ", text_of(*line, "outcome"));
        (void)fputs(is_sure ? "\n" : "  (perhaps not made)\n", out);
    }
    free((void *)all);
}

static void emit_json(struct emit *e, const char *key, json_t *value)
{
    if (json_is_string(value)) {
        emit_string(e, key, json_string_value(value));
    } else if (json_is_integer(value)) {
        emit_integer(e, key, json_integer_value(value));
    } else if (json_is_boolean(value)) {
        emit_bool(e, key, json_is_true(value));
    } else if ((json_is_array(value) || json_is_object(value)) && e->depth < EMIT_DEPTH_MAX) {
        (json_is_array(value) ? emit_array : emit_object)(e, key);
        for (size_t i = 0; i < json_array_size(value); i++)
            emit_json(e, NULL, json_array_get(value, i));
        for (void *at = json_object_iter(value); at; at = json_object_iter_next(value, at))
            emit_json(e, json_object_iter_key(at), json_object_iter_value(at));
        emit_end(e);
    }
}

void audited_emit(const struct audited *a, struct emit *e, const char *key)
{
    json_t **all = sorted(a);
    emit_array(e, key);
    for (json_t **line = all; *line; line++)
        emit_json(e, NULL, *line);
    emit_end(e);
    free((void *)all);
}

void audited_close(struct audited *a)
{
    json_decref(a->lines);
    json_decref(a->opt_outs);
    json_decref(a->erases);
    *a = (struct audited){0};
}
