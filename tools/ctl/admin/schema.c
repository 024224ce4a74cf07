/* schema: shows, compares and changes the running cluster's schema. */
#include "schema.h"

#include "commands.h"
#include "people/hash.h"
#include "show.h"

#include <cluster/schema_change.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TELL_MS = 2000 };

/* --- the diff --- */

struct comparison {
    struct session *session;
    struct schema_version *running;
    const struct cluster_config *file; /* of -c */
    bool may_convert;
    size_t n_changes, n_refused;
    int rc; /* own the query results */
};

static void refuse(struct comparison *c, const char *why, const char *text)
{
    (void)printf("refused%s: %s\n", why, text);
    c->n_refused++;
}

/* A name may be removed only while no profile uses it. */
static void look_for_holders(struct comparison *c, const struct schema_change *change)
{
    struct oneid_result *r = session_wait(oneid_count(c->session->client, change->held_by, 0));
    int rc = result_check(r);
    if (rc != EXIT_OK) {
        c->rc = rc;
    } else if (result_totals(r).count > 0 || result_totals(r).in_flight_merges > 0) {
        (void)printf("refused: %s But somebody has it: %" PRIu64 " (%s). Leave it declared.\n",
                     change->text, result_totals(r).count, change->held_by);
        c->n_refused++;
    } else {
        (void)printf("%s Nobody has it.\n", change->text);
    }
    oneid_result_free(r);
}

static void on_change(void *ctx, const struct schema_change *change)
{
    struct comparison *c = ctx;
    c->n_changes++;
    if (change->effect == SCHEMA_REFUSED)
        refuse(c, "", change->text);
    else if (change->effect == SCHEMA_CONVERTS && !c->may_convert)
        refuse(c, " without --convert", change->text);
    else if (change->effect == SCHEMA_REMOVES)
        look_for_holders(c, change);
    else
        (void)printf("%s\n", change->text);
}

/* The next line of `text`, without its end; false: there is none. */
static bool take_line(struct bytes *text, struct bytes *line)
{
    if (text->len == 0)
        return false;
    const uint8_t *end = memchr(text->data, '\n', text->len);
    size_t len = end ? (size_t)(end - text->data) : text->len;
    *line = bytes_of(text->data, len);
    len += end != NULL;
    *text = bytes_of(text->data + len, text->len - len);
    return true;
}

static bool has_line(struct bytes text, struct bytes wanted)
{
    struct bytes line;
    while (take_line(&text, &line)) {
        if (bytes_equal(line, wanted))
            return true;
    }
    return false;
}

static void print_lines_of_one(struct bytes text, struct bytes other, char sign)
{
    struct bytes line;
    while (take_line(&text, &line)) {
        if (!has_line(other, line))
            (void)printf("%c %.*s\n", sign, (int)line.len, (const char *)line.data);
    }
}

/* Prints the changed lines, then their effects. */
static int compare(struct comparison *c)
{
    struct bytes was = schema_version_text(c->running), now = c->file->schema_text;
    if (bytes_equal(was, now)) {
        (void)printf("%s matches the schema in force (version %u)\n", c->file->path,
                     c->running->number);
        return EXIT_OK;
    }
    print_lines_of_one(was, now, '-');
    print_lines_of_one(now, was, '+');
    (void)printf("\n");
    if (c->file->warning)
        complain("warning: %s", c->file->warning);
    struct schema_version *next; /* as the cluster will read it: its text has the fields sorted */
    struct error err;
    if (schema_version_open(c->running->number + 1, now, &next, &err) != ERR_OK) {
        complain("%s", err.msg);
        return EXIT_PROBLEM;
    }
    schema_compare(c->running->config, next->config, on_change, c);
    if (c->n_changes == 0)
        (void)printf("Nothing changes but the way it is written.\n");
    if (c->n_refused == 0 &&
        schema_changes_index(schema_version_schema(c->running), schema_version_schema(next), true))
        (void)printf("The segment index is rebuilt from the profiles for the changed traits and "
                     "events. Questions about them wait some seconds per million people. If a "
                     "watch reads them, each shard pauses that long. Listings must restart.\n");
    schema_version_drop(next);
    return c->rc;
}

/* --- the verbs --- */

int schema_fetch(struct session *s, struct schema_version **out)
{
    struct error err;
    struct oneid_result *r = session_wait(oneid_schema_get(s->client, 0));
    const struct oneid_schema *schema = oneid_result_schema(r);
    int rc = result_check(r);
    if (schema &&
        schema_version_open(schema->version, bytes_of_str(schema->text), out, &err) != ERR_OK) {
        complain("the cluster's schema cannot be read, it is of another release: %s", err.msg);
        rc = EXIT_PROBLEM;
    }
    oneid_result_free(r);
    return *out ? rc : EXIT_PROBLEM;
}

static int run_show(struct session *s, const struct options *o)
{
    struct oneid_result *r = session_wait(oneid_schema_get(s->client, 0));
    const struct oneid_schema *schema = oneid_result_schema(r);
    int rc = result_check(r);
    if (schema && o->json) {
        struct emit e;
        emit_init(&e, stdout);
        emit_object(&e, NULL);
        emit_unsigned(&e, "version", schema->version);
        emit_string(&e, "schema", schema->text);
        emit_end(&e);
    } else if (schema) {
        (void)printf("# version %u\n%s", schema->version, schema->text);
    }
    oneid_result_free(r);
    return rc;
}

static int run_diff(struct session *s, const struct options *o)
{
    struct comparison c = {
        .session = s, .file = s->config, .may_convert = o->convert, .rc = EXIT_OK};
    int rc = schema_fetch(s, &c.running);
    if (rc == EXIT_OK)
        rc = compare(&c);
    schema_version_drop(c.running);
    return rc == EXIT_OK && c.n_refused > 0 ? EXIT_PROBLEM : rc;
}

/* Asking a router for the schema makes it load the newest. Otherwise it would learn of it within a
 * second. */
static void tell_routers(const struct session *s, const struct options *o)
{
    struct options one = *o;
    one.deadline_ms = o->deadline_ms < TELL_MS ? o->deadline_ms : TELL_MS;
    one.n_routers = 1;
    for (size_t i = 0; i < s->config->n_routers; i++) {
        struct session to;
        one.routers[0] = s->config->routers[i].listen;
        if (session_open(&to, &one) == EXIT_OK)
            oneid_result_free(session_wait(oneid_schema_get(to.client, 0)));
        session_close(&to);
    }
}

static int apply(struct session *s, const struct options *o, uint32_t compared)
{
    char *text = strndup((const char *)s->config->schema_text.data, s->config->schema_text.len);
    if (!text) {
        complain("out of memory");
        return EXIT_PROBLEM;
    }
    struct oneid_result *r =
        session_wait(oneid_schema_apply(s->client, text, compared, o->convert, 0));
    const struct oneid_schema *schema = oneid_result_schema(r);
    int rc = result_check(r);
    if (schema && rc == EXIT_OK) {
        tell_routers(s, o);
        (void)printf("version %u is in force\n", schema->version);
    }
    oneid_result_free(r);
    free(text);
    return rc;
}

static int run_apply(struct session *s, const struct options *o)
{
    struct comparison c = {
        .session = s, .file = s->config, .may_convert = o->convert, .rc = EXIT_OK};
    int rc = schema_fetch(s, &c.running);
    if (rc == EXIT_OK)
        rc = compare(&c);
    bool is_same =
        rc == EXIT_OK && bytes_equal(schema_version_text(c.running), s->config->schema_text);
    uint32_t compared = rc == EXIT_OK ? c.running->number : 0;
    bool has_new_hash =
        rc == EXIT_OK && hash_is_new(schema_version_schema(c.running), &s->config->schema);
    schema_version_drop(c.running);
    if (rc != EXIT_OK || is_same)
        return rc;
    if (c.n_refused > 0 || (has_new_hash && !hash_has_keys(s->config))) {
        complain("nothing was changed");
        return EXIT_PROBLEM;
    }
    rc = is_agreed(o, "Change the running cluster?") ? apply(s, o, compared) : EXIT_PROBLEM;
    return rc == EXIT_OK && has_new_hash ? hash_link(s, o, &s->config->schema) : rc;
}

static const struct verb {
    const char *name;
    bool needs_file;
    int (*run)(struct session *s, const struct options *o);
} VERBS[] = {{"show", false, run_show}, {"diff", true, run_diff}, {"apply", true, run_apply}};

int run_schema(const struct options *o)
{
    const struct verb *v = NULL;
    for (size_t i = 0; i < sizeof VERBS / sizeof *VERBS; i++) {
        if (strcmp(VERBS[i].name, o->args[0]) == 0)
            v = &VERBS[i];
    }
    if (!v) {
        complain("schema: expected show, diff or apply");
        return EXIT_USAGE;
    }
    struct session s;
    int rc = session_open_interruptible(&s, o);
    if (rc == EXIT_OK && v->needs_file && !s.config && !(s.config = session_config(o)))
        rc = EXIT_PROBLEM;
    if (rc == EXIT_OK)
        rc = v->run(&s, o);
    session_close(&s);
    return rc;
}
