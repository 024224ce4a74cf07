#include "definitions.h"

#include <automation/automation.h>
#include <base/clock.h>
#include <base/file.h>
#include <cluster/schema_version.h>
#include <oneid/admin.h>

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Reads one byte more than a definition may have, so that the parser refuses a longer one. */
enum error_code definitions_read_file(const char *path, struct buf *text, struct error *err)
{
    int fd = strcmp(path, "-") == 0 ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC);
    int sys = fd < 0 ? errno : file_read_rest(fd, AUTOMATION_TEXT_MAX + 1, text);
    if (fd >= 0)
        (void)close(fd);
    return sys ? error_set_sys(err, ERR_IO, sys, "the file cannot be read") : ERR_OK;
}

/* The parser writes a place as NAME:LINE:COLUMN, and an editor needs the file's path there. */
void definitions_complain_of_file(const char *path, const char *name, const char *text)
{
    size_t len = strlen(name);
    if (strncmp(text, name, len) == 0 && text[len] == ':')
        complain("%s%s", path, text + len);
    else
        complain("%s: %s", path, text);
}

bool definitions_allow(const struct options *o, bool is_given, const char *verb, const char *option)
{
    const bool is_allowed = !is_given || strcmp(o->args[0], verb) == 0;
    if (!is_allowed)
        complain("%s: only %s takes %s", o->command->name, verb, option);
    return is_allowed;
}

void definitions_show_change(const char *done, const struct oneid_catalogue *c)
{
    (void)printf("%s (version %" PRIu64 ")", done, c->version);
    for (size_t i = 0; i < c->n_pending; i++)
        (void)printf("%s%u", i ? ", " : "; still syncing to shards ", c->pending[i]);
    (void)printf("\n");
}

int definitions_change(const struct options *o, const char *done,
                       void (*emit)(struct emit *e, const struct oneid_result *r),
                       struct oneid_call *call)
{
    struct oneid_result *r = session_wait(call);
    const struct oneid_catalogue *c = oneid_result_catalogue(r);
    if (c && o->json) {
        struct emit e;
        emit_init(&e, stdout);
        emit(&e, r);
    } else if (c) {
        definitions_show_change(done, c);
    }
    int rc = result_check(r);
    oneid_result_free(r);
    return rc;
}

/* Days and times are the cluster's, such as a coupon's last day in a preview. Without a cluster
 * file, the schema in force names the zone. */
static void take_zone(const struct session *s)
{
    struct oneid_result *r = s->config ? NULL : session_wait(oneid_schema_get(s->client, 0));
    const struct oneid_schema *live = r ? oneid_result_schema(r) : NULL;
    struct schema_version *v = NULL;
    struct error err;
    if (live)
        (void)schema_version_open(live->version, bytes_of_str(live->text), &v, &err);
    const struct cluster_config *c = v ? v->config : s->config;
    if (c && clock_set_timezone(c->timezone) != 0)
        complain("note: this system lacks the time zone %s; install tzdata", c->timezone);
    schema_version_drop(v);
    oneid_result_free(r);
}

int definitions_run(const struct options *o, const struct definitions_verb *verbs,
                    const char *expected)
{
    const char *command = o->command->name;
    const struct definitions_verb *v = verbs;
    while (v->name && strcmp(v->name, o->args[0]) != 0)
        v++;
    if (!v->name) {
        complain("%s: expected %s", command, expected);
        return EXIT_USAGE;
    }
    size_t n = o->n_args - 1;
    if (n < v->least || n > v->most) {
        complain("%s %s: %s (quote names and expressions; see %s --help)", command, v->name,
                 n < v->least ? "something is missing" : "too many arguments", command);
        return EXIT_USAGE;
    }
    struct session s;
    int rc = session_open_interruptible(&s, o);
    if (rc == EXIT_OK) {
        take_zone(&s);
        rc = v->run(&s, o);
    }
    session_close(&s);
    return rc;
}
