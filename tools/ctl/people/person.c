/* get: one profile. */
#include "person.h"
#include "commands.h"
#include "get_many.h"
#include "models/recommend_get.h"
#include "session.h"
#include "sidebar.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* --- for people --- */

static void show_values(FILE *out, const char *what, const struct oneid_value *v, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        (void)fprintf(out, "%-10s %s = ", i ? "" : what, v[i].name);
        show_value(out, &v[i]);
        (void)fprintf(out, "\n");
    }
}

static void show_channels(FILE *out, const struct oneid_profile *p)
{
    for (size_t i = 0; i < p->n_channels; i++) {
        (void)fprintf(out, "%-10s ", i ? "" : "channels");
        show_text(out, p->channels[i]->source);
        if (p->channels[i]->last_ms == 0) {
            (void)fprintf(out, ", undated\n");
            continue;
        }
        (void)fprintf(out, ", first ");
        show_time(out, p->channels[i]->first_ms);
        (void)fprintf(out, ", last ");
        show_time(out, p->channels[i]->last_ms);
        (void)fprintf(out, "\n");
    }
}

static void show_grants(FILE *out, const struct oneid_profile *p)
{
    for (size_t i = 0; i < p->n_cards; i++) {
        const struct oneid_card *c = p->cards[i];
        (void)fprintf(out, "%-10s %s%s%s\n", i ? "" : "cards", c->name, c->until ? " until " : "",
                      c->until ? c->until : "");
    }
    for (size_t i = 0; i < p->n_grants; i++) {
        const struct oneid_grant *g = p->grants[i];
        (void)fprintf(out, "%-10s %016" PRIx64 " %s from %s%s%s, %s, by %s", i ? "" : "grants",
                      g->id, g->card ? g->card : g->level, g->from, g->until ? " until " : "",
                      g->until ? g->until : "", g->state, g->cause);
        struct oneid_str detail = g->detail.len > 0 ? g->detail : g->source;
        (void)fputs(detail.len > 0 ? " " : "", out);
        show_text(out, detail);
        (void)fputs("\n", out);
    }
}

static void show_metrics(FILE *out, const struct oneid_profile *p)
{
    for (size_t i = 0; i < p->n_metrics; i++) {
        const struct oneid_metric *m = p->metrics[i];
        (void)fprintf(out, "%-10s %s: %" PRId64 ", first ", i ? "" : "metrics", m->event, m->count);
        show_time(out, m->first_ms);
        (void)fprintf(out, ", last ");
        show_time(out, m->last_ms);
        for (size_t k = 0; k < m->n_last_fields; k++) {
            (void)fprintf(out, "%s%s = ", k ? ", " : " (", m->last_fields[k].name);
            show_value(out, &m->last_fields[k]);
        }
        (void)fputs(m->n_last_fields ? ")" : "", out);
        for (size_t s = 0; s < m->n_sums; s++) {
            (void)fprintf(out, ", sum(%s) = ", m->sums[s].name);
            show_value(out, &m->sums[s]);
        }
        (void)fprintf(out, "\n");
    }
}

void person_show(FILE *out, const struct oneid_profile *p)
{
    struct oneid_identity *ids = profile_sort_ids(p);
    struct oneid_str *tags = profile_sort_tags(p);
    char id[17];
    oneid_format(p->one_id, id);
    (void)fprintf(out, "%-10s %s\n", "One-ID", p->one_id ? id : "(a new one)");
    for (size_t i = 0; i < p->n_ids; i++) {
        (void)fprintf(out, "%-10s %s:", i ? "" : "identities", ids[i].ns);
        show_text(out, ids[i].value);
        (void)fprintf(out, "%s\n", profile_is_current(p, &ids[i]) ? " (current)" : "");
    }
    show_values(out, "traits", p->traits, p->n_traits);
    for (size_t i = 0; i < p->n_tags; i++) {
        (void)fprintf(out, "%s", i ? ", " : "tags       ");
        show_text(out, tags[i]);
    }
    (void)fprintf(out, "%s", p->n_tags ? "\n" : "");
    show_values(out, "counters", p->counters, p->n_counters);
    show_channels(out, p);
    show_metrics(out, p);
    consent_show_states(out, p->consents, p->n_consents);
    if (p->is_walk_in)
        (void)fprintf(out, "%-10s no member has claimed it\n", "walk-in");
    if (p->level && p->level_until)
        (void)fprintf(out, "%-10s %s until %s\n", "level", p->level, p->level_until);
    else if (p->level)
        (void)fprintf(out, "%-10s %s\n", "level", p->level);
    show_grants(out, p);
    free(ids);
    free(tags);
}

/* --- the command --- */

static void show_lists(const struct recommend_fields *lists)
{
    for (const struct recommend_field *l = lists->first; l; l = l->next) {
        if (l->answer.code != ONEID_OK)
            continue;
        (void)printf("\n%s\n", l->list);
        recommend_get_show(&l->answer, true);
    }
}

static void print_answer(const struct options *o, const struct oneid_result *r,
                         const struct names *fields, const struct recommend_fields *lists)
{
    if (!o->json) {
        sidebar_print(stdout, r, fields);
        show_lists(lists);
        return;
    }
    struct emit e = emit_begin(stdout);
    sidebar_print_json(&e, r, fields);
    recommend_fields_emit(&e, lists);
    emit_end(&e);
}

struct character_hint person_key_mistake(const char *text, const char *usual)
{
    struct character_hint hint;
    size_t at = character_find(bytes_of_str(text), ":");
    if (text[at])
        return character_hint(bytes_of_str(text), at);
    (void)snprintf(hint.text, sizeof hint.text, "%s", usual);
    return hint;
}

bool person_parse_identity(const char *text, struct person_key *out)
{
    const char *colon = strchr(text, ':');
    *out = (struct person_key){0};
    if (!colon || colon == text) {
        complain("%s",
                 person_key_mistake(text, "ns:value is expected, such as phone:13900001234").text);
        return false;
    }
    (void)snprintf(out->ns, sizeof out->ns, "%.*s", (int)(colon - text), text);
    out->identity = (struct oneid_identity){out->ns, oneid_str_of(colon + 1)};
    out->id = &out->identity;
    return true;
}

bool person_parse_key(const char *text, struct person_key *out)
{
    *out = (struct person_key){0};
    if (strchr(text, ':') && text[0] != ':')
        return person_parse_identity(text, out);
    if (oneid_parse(text, &out->one_id))
        return true;
    complain("%s", person_key_mistake(text, "neither ns:value nor a One-ID (16 hex digits)").text);
    return false;
}

static int get_one(const struct options *o, struct names *fields, struct arena *arena)
{
    struct session s;
    struct person_key key;
    if (!person_parse_key(o->args[0], &key))
        return EXIT_USAGE;
    struct recommend_fields lists = {.arena = arena, .id = key.identity, .one_id = key.one_id};
    struct error err;
    if (recommend_fields_take(&lists, fields, &err) != ERR_OK) {
        complain("%s", err.msg);
        return EXIT_PROBLEM;
    }
    int rc = session_open(&s, o);
    if (rc == EXIT_OK) {
        recommend_get_fields(&s, &lists);
        const struct recommend_answer *refused = recommend_fields_error(&lists);
        struct oneid_result *r = session_wait(sidebar_ask(s.client, key.id, key.one_id, fields));
        rc = result_check(r);
        if (oneid_result_code(r) == ONEID_OK)
            print_answer(o, r, fields, &lists);
        if (refused)
            complain_code(refused->code, refused->text);
        if (!sidebar_is_whole(r, true) || refused)
            rc = EXIT_PROBLEM;
        oneid_result_free(r);
    }
    session_close(&s);
    return rc;
}

static int run_get(const struct options *o)
{
    struct arena arena = {0};
    struct names fields;
    int rc = EXIT_USAGE;
    if (sidebar_parse_fields(o, &arena, &fields))
        rc = strcmp(o->args[0], "-") == 0 ? get_many(o, &fields) : get_one(o, &fields, &arena);
    arena_close(&arena);
    return rc;
}

static const struct command_option GET_OPTIONS[] = {
    OPTION_TEXT("fields", "A,B,...", fields,
                "only these: parts of the profile, measures, computed traits, segments,\n"
                "history(EVENT, N), statement, recommended(LIST, N)"),
    OPTION_IN_FLIGHT("with -: maximum keys in flight (default: 1024)"), OPTION_STALE, OPTIONS_END};
COMMAND(GET_COMMAND, "get", "KEY",
        "Show a profile, by ns:value or One-ID; - reads keys from standard input", .run = run_get,
        .n_args = 1, .options = GET_OPTIONS);
