/* schema: shows, compares and changes the running cluster's schema. */
#include "schema.h"

#include "commands.h"
#include "coupons/kinds.h"
#include "people/hash.h"
#include "schema_history.h"

#include <baseline/thresholds.h>
#include <cluster/rules.h>
#include <cluster/schema_defaults.h>
#include <recommend/shown.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TELL_MS = 2000 };

static const char FILE_DIFFERS[] =
    "The cluster file differs from the schema in force, so 'schema apply' would change it again. "
    "'oneidctl schema show' prints the sections: write them into the file on each machine, and "
    "keep its other keys of 'limits'.";

/* --- fetching --- */

/* `p` may be NULL. */
static int fetch(struct session *s, struct schema_version **out, struct schema_preview *p)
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
    if (schema && p) {
        schema_preview_note_built_in(p, schema->built_in_events);
        p->rules = schema->rules;
    }
    oneid_result_free(r);
    return *out ? rc : EXIT_PROBLEM;
}

int schema_fetch(struct session *s, struct schema_version **out)
{
    return fetch(s, out, NULL);
}

/* 0: the text is no number of a version. */
static uint32_t version_of(const char *text)
{
    size_t len = strspn(text, "0123456789");
    return len <= 9 && text[len] == '\0' ? (uint32_t)strtoul(text, NULL, 10) : 0;
}

/* As the cluster will read it: its text has the fields sorted. */
static int open_file(const struct cluster_config *file, struct schema_version **out)
{
    struct error err;
    if (schema_version_open(0, file->schema_text, out, &err) == ERR_OK)
        return EXIT_OK;
    complain("%s", err.msg);
    return EXIT_PROBLEM;
}

/* --- show --- */

static void print_schema(const struct options *o, uint32_t number, struct bytes text)
{
    if (o->json) {
        struct emit e = emit_begin(stdout);
        emit_unsigned(&e, "version", number);
        emit_text(&e, "schema", text);
        emit_end(&e);
    } else {
        (void)printf("# version %u\n%.*s", number, (int)text.len, (const char *)text.data);
    }
}

static int show_version(struct session *s, const struct options *o)
{
    struct schema_version *v = NULL;
    int rc = schema_history_fetch(s, version_of(o->args[1]), &v);
    if (v)
        print_schema(o, v->number, schema_version_text(v));
    schema_version_drop(v);
    return rc;
}

static int run_show(struct session *s, const struct options *o)
{
    if (o->n_args > 1)
        return show_version(s, o);
    struct oneid_result *r = session_wait(oneid_schema_get(s->client, 0));
    const struct oneid_schema *schema = oneid_result_schema(r);
    int rc = result_check(r);
    if (schema)
        print_schema(o, schema->version, bytes_of_str(schema->text));
    oneid_result_free(r);
    return rc;
}

/* --- diff --- */

int schema_judge(struct session *s, struct schema_preview *p)
{
    int rc = EXIT_OK;
    schema_preview_compare(p);
    while (rc == EXIT_OK && schema_preview_question(p)) {
        struct oneid_result *r =
            session_wait(oneid_count(s->client, schema_preview_question(p), 0));
        rc = result_check(r);
        if (rc == EXIT_OK)
            schema_preview_take(p, result_totals(r));
        oneid_result_free(r);
    }
    return rc;
}

/* A file that lacks an edit from the console would undo it. */
static int guard_edits(struct session *s, const struct options *o, struct schema_preview *p)
{
    char text[320];
    uint32_t in_force = p->from->number;
    bool is_edited = false;
    int rc =
        o->replaces || p->to->number ? EXIT_OK : schema_history_is_edited(s, p->from, &is_edited);
    if (is_edited)
        (void)snprintf(
            text, sizeof text,
            "The schema in force was edited in the console, and this file may undo that. "
            "Take the edits from 'oneidctl schema show' into the file, and give "
            "--replaces %u.",
            in_force);
    else if (o->replaces && o->replaces != in_force)
        (void)snprintf(text, sizeof text,
                       "Version %u is in force, not %u: see 'oneidctl schema history'.", in_force,
                       o->replaces);
    else
        return rc;
    schema_preview_add_refusal(p, text);
    return rc;
}

static void guard_member_centre(struct cluster_config *file, struct schema_preview *p)
{
    struct error err;
    if (!file)
        return;
    if (cluster_config_read_sources(file, &err) != ERR_OK)
        return; /* a machine without a gateway needs no such file */
    for (size_t i = 0; i < file->n_sources; i++)
        shown_guard_schema(p, &file->sources[i]);
}

/* Compares two versions of the command line, or else the schema in force with one version or with
 * the cluster file. */
static int compare(struct session *s, const struct options *o, struct schema_preview *p)
{
    bool has_two = o->n_args == 3;
    *p = (struct schema_preview){.is_guarded = !has_two, .may_convert = o->convert};
    int rc =
        has_two ? schema_history_fetch(s, version_of(o->args[1]), &p->from) : fetch(s, &p->from, p);
    if (rc == EXIT_OK)
        rc = o->n_args > 1 ? schema_history_fetch(s, version_of(o->args[o->n_args - 1]), &p->to)
                           : open_file(s->config, &p->to);
    if (rc == EXIT_OK && p->rules >= RULES_ONE_MODEL)
        schema_defaults_add(&p->to, schema_version_text(p->from), 0, NULL);
    if (rc != EXIT_OK || schema_preview_is_same(p))
        return rc;
    if (o->n_args == 1 && s->config->warning)
        complain("warning: %s", s->config->warning);
    if (p->is_guarded)
        guard_member_centre(s->config, p);
    rc = schema_judge(s, p);
    if (rc == EXIT_OK && p->is_guarded)
        rc = guard_edits(s, o, p);
    if (rc == EXIT_OK)
        thresholds_wait(&(struct thresholds){.client = s->client, .preview = p});
    return rc;
}

static void print_preview(const struct session *s, const struct schema_preview *p, FILE *out)
{
    uint32_t from = p->from->number, to = p->to->number;
    const char *in_force = p->is_guarded ? ", which is in force," : "";
    if (!schema_preview_is_same(p)) {
        if (to)
            (void)fprintf(out, "from version %u%s to version %u\n", from, in_force, to);
        schema_preview_print(p, out);
    } else if (!to) {
        (void)fprintf(out, "%s matches the schema in force (version %u)\n", s->config->path, from);
    } else if (p->is_guarded) {
        (void)fprintf(out, "version %u matches the schema in force (version %u)\n", to, from);
    } else {
        (void)fprintf(out, "version %u matches version %u\n", to, from);
    }
}

/* `in_force` 0: it is left out. */
static void emit_preview(const struct schema_preview *p, uint32_t in_force)
{
    struct emit e = emit_begin(stdout);
    schema_preview_emit(p, &e);
    if (in_force)
        emit_unsigned(&e, "version", in_force);
    emit_end(&e);
}

static int run_diff(struct session *s, const struct options *o)
{
    struct schema_preview p;
    int rc = compare(s, o, &p);
    if (rc == EXIT_OK && o->json)
        emit_preview(&p, 0);
    else if (p.to && !o->json)
        print_preview(s, &p, stdout);
    schema_preview_close(&p);
    return rc == EXIT_OK && p.n_refused > 0 ? EXIT_PROBLEM : rc;
}

/* --- apply and revert --- */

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

static int apply(struct session *s, const struct options *o, const struct schema_preview *p,
                 uint32_t *in_force)
{
    struct bytes wanted = schema_version_text(p->to);
    char *text = strndup((const char *)wanted.data, wanted.len);
    if (!text) {
        complain("out of memory");
        return EXIT_PROBLEM;
    }
    struct oneid_result *r =
        session_wait(oneid_schema_apply(s->client, text, p->from->number, o->convert, 0));
    const struct oneid_schema *schema = oneid_result_schema(r);
    int rc = result_check(r);
    if (schema && rc == EXIT_OK) {
        tell_routers(s, o);
        *in_force = schema->version;
    }
    oneid_result_free(r);
    free(text);
    return rc;
}

static bool leave_out(struct session *s, const struct options *o, struct schema_preview *p)
{
    struct thresholds t = {.client = s->client, .preview = p, .leaves_out = true};
    buf_reset(&p->entrants);
    thresholds_wait(&t);
    if (!o->json)
        schema_preview_print_entrants(p, stdout);
    if (t.code == ONEID_OK)
        return true;
    complain_code(t.code, t.reason);
    complain("not all people are left out yet, so the change was not made; repeat the command");
    return false;
}

/* Guards, asks and applies. `*in_force` stays 0 unless the wanted schema is in force. */
static int change(struct session *s, const struct options *o, struct schema_preview *p,
                  uint32_t *in_force)
{
    if (schema_preview_is_same(p)) {
        *in_force = p->from->number;
        return EXIT_OK;
    }
    if (p->n_refused > 0 || (schema_preview_has_new_hash(p) &&
                             !hash_has_keys(s->config, schema_version_schema(p->to)))) {
        complain("nothing was changed");
        return EXIT_PROBLEM;
    }
    struct error err;
    if (!o->leave_out && !o->let_in && thresholds_refuse_entrants(p, &err) != ERR_OK) {
        complain("%s", err.msg);
        return EXIT_PROBLEM;
    }
    if (!is_agreed(o, "Change the running cluster?") || (o->leave_out && !leave_out(s, o, p)))
        return EXIT_PROBLEM;
    return apply(s, o, p, in_force);
}

int schema_put(struct session *s, const struct options *o, struct schema_preview *p)
{
    uint32_t in_force = 0;
    struct options plain = *o;
    plain.leave_out = false; /* that of `resume` is about posts */
    plain.let_in = true;
    int rc = change(s, &plain, p, &in_force);
    return rc == EXIT_OK && schema_preview_has_new_hash(p)
               ? hash_link(s, o, schema_version_schema(p->to))
               : rc;
}

static void tell_outcome(const struct session *s, const struct options *o, struct schema_preview *p,
                         uint32_t in_force)
{
    bool differs = in_force && p->to->number &&
                   !schema_defaults_give(s->config->schema_text, schema_version_text(p->to));
    if (o->json) {
        if (differs)
            schema_preview_add_note(p, FILE_DIFFERS);
        emit_preview(p, in_force);
        return;
    }
    if (in_force && !schema_preview_is_same(p))
        (void)printf("version %u is in force\n", in_force);
    if (differs)
        (void)printf("%s\n", FILE_DIFFERS);
}

static int run_change(struct session *s, const struct options *o)
{
    struct schema_preview p;
    uint32_t in_force = 0;
    int rc = compare(s, o, &p);
    if (p.to && !(o->json && o->yes)) /* nobody is asked without a preview */
        print_preview(s, &p, o->json ? stderr : stdout);
    if (rc == EXIT_OK) {
        rc = change(s, o, &p, &in_force);
        tell_outcome(s, o, &p, in_force);
    }
    if (rc == EXIT_OK)
        kinds_check_rules(s, schema_version_schema(p.to));
    if (rc == EXIT_OK && schema_preview_has_new_hash(&p))
        rc = hash_link(s, o, schema_version_schema(p.to));
    schema_preview_close(&p);
    return rc;
}

/* --- the verbs --- */

static const struct verb {
    const char *name, *usage;
    size_t fewest, most; /* versions that follow it */
    int (*run)(struct session *s, const struct options *o);
} VERBS[] = {{"show", "show [VERSION]", 0, 1, run_show},
             {"diff", "diff [[FROM] TO]", 0, 2, run_diff},
             {"apply", "apply", 0, 0, run_change},
             {"history", "history", 0, 0, schema_history_run},
             {"revert", "revert VERSION", 1, 1, run_change}};

/* NULL: it has reported the mistake. */
static const struct verb *find_verb(const struct options *o)
{
    const struct verb *v = NULL;
    for (size_t i = 0; i < sizeof VERBS / sizeof *VERBS; i++) {
        if (strcmp(VERBS[i].name, o->args[0]) == 0)
            v = &VERBS[i];
    }
    if (!v) {
        complain("schema: expected show, diff, apply, history or revert");
        return NULL;
    }
    if (o->n_args - 1 < v->fewest || o->n_args - 1 > v->most) {
        complain("schema: expected 'schema %s'", v->usage);
        return NULL;
    }
    for (size_t i = 1; i < o->n_args; i++) {
        if (version_of(o->args[i]) == 0) {
            complain("schema %s: expected the number of a version: see 'oneidctl schema history'",
                     v->name);
            return NULL;
        }
    }
    return v;
}

static int run_schema(const struct options *o)
{
    const struct verb *v = find_verb(o);
    if (!v)
        return EXIT_USAGE;
    if (o->leave_out + o->let_in > (v->run == run_change)) {
        complain("schema: only apply and revert take either --leave-out or --let-in");
        return EXIT_USAGE;
    }
    struct session s;
    bool needs_file = v->run == run_change || (v->run == run_diff && o->n_args == 1);
    int rc = session_open_interruptible(&s, o);
    if (rc == EXIT_OK && needs_file && !s.config && !(s.config = session_config(o)))
        rc = EXIT_PROBLEM;
    if (rc == EXIT_OK)
        rc = v->run(&s, o);
    session_close(&s);
    return rc;
}

static const struct command_option SCHEMA_OPTIONS[] = {
    OPTION_FLAG("convert", convert, "allow a trait's merge policy to change; stored values stay"),
    OPTION_NUMBER("replaces", "N", replaces, INT32_MAX,
                  "the version in force; apply needs it after an edit in the console"),
    OPTION_FLAG("leave-out", leave_out,
                "those whom new levels would let into automations do not enter"),
    OPTION_FLAG("let-in", let_in, "those people enter"),
    OPTION_YES,
    OPTIONS_END};
static const char SCHEMA_ABOUT[] =
    "  schema show [VERSION]     prints the schema in force, or that version, as sections of a\n"
    "                            cluster file\n"
    "  schema diff [[FROM] TO]   shows what the cluster file (-c FILE) would change, and the\n"
    "                            effects; or going back to version TO; or compares two versions\n"
    "  schema apply              changes the running cluster; refuses changes that alter the\n"
    "                            meaning of stored data\n"
    "  schema history            lists the versions, with time, author and changes\n"
    "  schema revert VERSION     applies that version again, with the same preview and refusals";
COMMAND(SCHEMA_COMMAND, "schema", "VERB",
        "The running cluster's schema: show, diff, apply, history, revert", .run = run_schema,
        .n_args = 1, .takes_more = true, .about = SCHEMA_ABOUT, .options = SCHEMA_OPTIONS);
