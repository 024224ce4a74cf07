/* consent: what a person has agreed to, and each yes and no. */
#include "commands.h"
#include "person.h"
#include "session.h"

#include <base/grid.h>
#include <formats/consents.h>

static bool is_channel_of(const char *name, const char *purpose)
{
    return strncmp(name, purpose, strlen(purpose)) == 0 && name[strlen(purpose)] == '.';
}

/* A purpose counts as withdrawn if any of its channels is, so these stand in its place. */
void consent_show_states(FILE *out, const struct oneid_consent_state *const *states, size_t n)
{
    const char *title = "consents";
    for (size_t i = 0; i < n; i++) {
        if (i + 1 < n && is_channel_of(states[i + 1]->name, states[i]->name))
            continue;
        const char *otherwise = states[i]->is_withdrawn ? "withdrawn" : "not given";
        (void)fprintf(out, "%-10s %s: %s\n", title, states[i]->name,
                      states[i]->is_given ? "given" : otherwise);
        title = "";
    }
}

static void show_statement(FILE *row, const struct oneid_consent_statement *s)
{
    show_time(row, s->last_received_ms);
    (void)fprintf(row, "\t%s\t%s\t", s->name, s->is_given ? "yes" : "no");
    if (s->at_ms)
        show_time(row, s->at_ms);
    (void)fputs(s->at_ms ? "\t" : "undated\t", row);
    show_text(row, s->source);
    (void)fputc('\t', row);
    if (s->id.ns)
        show_identity(row, &s->id);
    (void)fputc('\t', row);
    show_text(row, s->proof);
    (void)fputc('\n', row);
}

static void show_consents(uint64_t person, const struct oneid_consents *c)
{
    char id[17];
    struct grid g = {0};
    oneid_format(person, id);
    (void)printf("%-10s %s\n", "One-ID", id);
    consent_show_states(stdout, c->states, c->n_states);
    if (c->n_states == 0)
        complain("the schema declares no consents, or the key may see none");
    if (c->n_statements == 0)
        return;
    (void)putchar('\n');
    FILE *rows = grid_begin(&g, stdout, "<  <  <  <  <  <  ");
    (void)fputs("received\tconsent\tsaid\tat\tsource\tidentity\tproof\n", rows);
    for (size_t i = 0; i < c->n_statements; i++)
        show_statement(rows, c->statements[i]);
    grid_end(&g);
}

static void emit_consents(uint64_t person, const struct oneid_consents *c)
{
    struct emit e;
    emit_init(&e, stdout);
    consents_emit(&e, person, c);
}

static int run_consent(const struct options *o)
{
    struct person_key key;
    struct session s;
    if (!person_parse_key(o->args[0], &key))
        return EXIT_USAGE;
    int rc = session_open(&s, o);
    if (rc == EXIT_OK) {
        struct oneid_result *r = session_wait(oneid_get_consents(s.client, key.id, key.one_id, 0));
        const struct oneid_consents *consents = oneid_result_consents(r);
        rc = result_check(r);
        if (consents)
            (o->json ? emit_consents : show_consents)(oneid_result_one_id(r), consents);
        oneid_result_free(r);
    }
    session_close(&s);
    return rc;
}

COMMAND(CONSENT_COMMAND, "consent", "KEY",
        "Show what a person has agreed to, and each yes and no with its proof", .run = run_consent,
        .n_args = 1);
