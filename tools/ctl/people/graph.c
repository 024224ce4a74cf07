/* why and graph: the evidence that makes identities one person. */
#include "commands.h"
#include "person.h"
#include "session.h"

#include <inttypes.h>

/* --- edges and separations --- */

void operator_show(FILE *out, struct oneid_str name)
{
    (void)fputs(name.len ? " by " : "", out);
    show_text(out, name);
}

void edge_show(FILE *out, const struct oneid_graph *g, const struct oneid_edge *e, size_t from)
{
    (void)fputs("  ", out);
    show_identity(out, &g->nodes[from]->id);
    (void)fputs(" - ", out);
    show_identity(out, &g->nodes[people_other_end(e, from)]->id);
    if (e->by_operator) {
        (void)fputs(e->message_id.len ? "  linked by hand" : "  left together in an unlink", out);
        operator_show(out, e->source);
    } else if (people_is_hash(e)) {
        (void)fputs("  a value and its hash", out);
    } else {
        (void)fputs("  message ", out);
        show_text(out, e->message_id);
        (void)fputs(e->source.len ? " from " : "", out);
        show_text(out, e->source);
    }
    (void)fputs(", ", out);
    show_time(out, e->ts_ms);
    (void)fputc('\n', out);
}

static void separation_show(const struct oneid_graph *g, const struct oneid_separation *s)
{
    (void)printf("  %s %016" PRIx64, s->is_free ? "free" : "unlink", s->number);
    operator_show(stdout, s->by);
    (void)printf(", ");
    show_time(stdout, s->at_ms);
    (void)printf(": ");
    show_identity(stdout, &g->nodes[s->node]->id);
    (void)printf(" %s\n", s->has_left ? "left" : "stayed");
}

/* --- why --- */

static void why_show(uint64_t person, const struct oneid_graph *g, const struct oneid_why *why)
{
    if (why->other == person)
        (void)printf("One person, %016" PRIx64 ":\n", person);
    else
        (void)printf("Two people, %016" PRIx64 " and %016" PRIx64 "%s\n", person, why->other,
                     why->n_apart ? ", kept apart by:"
                                  : ". No link joins them; 'oneidctl refused' lists refused ones.");
    for (size_t i = 0, at = g->asked; i < why->n_path; i++) {
        edge_show(stdout, g, g->edges[why->path[i]], at);
        at = people_other_end(g->edges[why->path[i]], at);
    }
    for (size_t i = 0; i < why->n_apart; i++)
        separation_show(g, g->separations[why->apart[i]]);
}

static void why_emit(uint64_t person, const struct oneid_graph *g, const struct oneid_why *why)
{
    struct emit e = emit_begin(stdout);
    people_emit_why(&e, person, &(struct graph_view){.graph = g}, why);
    emit_end(&e);
}

static int run_why(const struct options *o)
{
    struct session s;
    struct person_key a, b;
    if (!person_parse_identity(o->args[0], &a) || !person_parse_identity(o->args[1], &b))
        return EXIT_USAGE;
    int rc = session_open(&s, o);
    if (rc == EXIT_OK) {
        struct oneid_result *r = session_wait(oneid_ask_why(s.client, a.id, b.id, 0));
        rc = result_check(r);
        const struct oneid_graph *g = oneid_result_graph(r);
        const struct oneid_why *why = oneid_result_why(r);
        if (g && why)
            (o->json ? why_emit : why_show)(oneid_result_one_id(r), g, why);
        oneid_result_free(r);
    }
    session_close(&s);
    return rc;
}

/* --- refused links --- */

struct oneid_result *others_of_graph(struct oneid_client *c, const struct oneid_result *graph,
                                     struct others *out)
{
    others_name(out, oneid_result_graph(graph));
    if (out->n_ids == 0)
        return NULL;
    struct oneid_result *links = session_wait(others_ask(c, out));
    others_take(out, links);
    for (struct other *o = out->list; o < out->list + out->n; o++) {
        struct oneid_result *r = session_wait(oneid_resolve(c, &o->key, OTHERS_DEADLINE_MS));
        others_settle(out, o, r, oneid_result_one_id(graph));
        oneid_result_free(r);
        if (!o->one_id)
            continue;
        r = session_wait(oneid_ask_why(c, &o->own, &o->key, OTHERS_DEADLINE_MS));
        others_sift(o, r);
        oneid_result_free(r);
    }
    return links;
}

void others_show(FILE *out, const struct others *o, bool only_one_ids)
{
    const char *title = "other people, whose link to this one was refused\n";
    for (const struct other *at = o->list; at < o->list + o->n; at++) {
        if (!at->one_id)
            continue;
        (void)fprintf(out, "%s  %016" PRIx64 " %s ", title, at->one_id,
                      at->is_holder ? "holds" : "also gave");
        show_identity(out, &(struct oneid_identity){at->id.ns, only_one_ids ? oneid_str_of("****")
                                                                            : at->id.value});
        (void)fprintf(out, " (%s)\n", at->reason);
        title = "";
    }
    if (o->is_partial)
        complain("note: refused links may be missing here; 'oneidctl refused' lists all");
}

/* --- graph --- */

static void graph_show(uint64_t person, const struct oneid_graph *g)
{
    (void)printf("One-ID %016" PRIx64 "\nidentities\n", person);
    for (size_t i = 0; i < g->n_nodes; i++) {
        (void)printf("  ");
        show_identity(stdout, &g->nodes[i]->id);
        (void)printf("%s\n", g->nodes[i]->has_data ? "  (has data)" : "");
    }
    (void)printf("%s", g->n_edges ? "links\n" : "");
    for (size_t i = 0; i < g->n_edges; i++)
        edge_show(stdout, g, g->edges[i], g->edges[i]->a);
    (void)printf("%s", g->n_separations ? "kept apart from others by\n" : "");
    for (size_t i = 0; i < g->n_separations; i++)
        separation_show(g, g->separations[i]);
}

static void graph_emit(uint64_t person, const struct oneid_graph *g, const struct others *others)
{
    struct emit e = emit_begin(stdout);
    people_emit_graph(&e, person, &(struct graph_view){.graph = g});
    others_emit(&e, others);
    emit_end(&e);
}

/* Escapes text for a quoted DOT string. */
static void dot_text(struct oneid_str s)
{
    struct buf quoted = {0};
    for (size_t i = 0; i < s.len; i++) {
        if (s.data[i] == '"' || s.data[i] == '\\')
            buf_put_u8(&quoted, '\\');
        buf_put_u8(&quoted, (uint8_t)s.data[i]);
    }
    show_text(stdout, (struct oneid_str){(const char *)quoted.data, quoted.len});
    buf_free(&quoted);
}

static void graph_dot(uint64_t person, const struct oneid_graph *g)
{
    (void)printf("graph \"%016" PRIx64 "\" {\n", person);
    for (size_t i = 0; i < g->n_nodes; i++) {
        (void)printf("  n%zu [label=\"%s:", i, g->nodes[i]->id.ns);
        dot_text(g->nodes[i]->id.value);
        (void)printf("\"%s];\n", g->nodes[i]->has_data ? ", shape=box" : "");
    }
    for (size_t i = 0; i < g->n_edges; i++) {
        const struct oneid_edge *e = g->edges[i];
        (void)printf("  n%zu -- n%zu [label=\"", e->a, e->b);
        dot_text(people_is_hash(e) ? oneid_str_of("hash") : e->message_id);
        (void)printf("\\n");
        dot_text(e->source);
        (void)printf("\\n");
        show_time(stdout, e->ts_ms);
        (void)printf("\"%s];\n", e->by_operator ? ", style=dashed" : "");
    }
    (void)printf("}\n");
}

static int run_graph(const struct options *o)
{
    struct session s;
    struct person_key key;
    if (o->dot && o->json) {
        complain("graph: --dot or --json, not both");
        return EXIT_USAGE;
    }
    if (!person_parse_key(o->args[0], &key))
        return EXIT_USAGE;
    int rc = session_open(&s, o);
    if (rc == EXIT_OK) {
        struct oneid_result *r = session_wait(oneid_graph_of(s.client, key.id, key.one_id, 0));
        rc = result_check(r);
        const struct oneid_graph *g = oneid_result_graph(r);
        struct others others = {0};
        struct oneid_result *links = g && !o->dot ? others_of_graph(s.client, r, &others) : NULL;
        if (g && o->json) {
            graph_emit(oneid_result_one_id(r), g, &others);
        } else if (g) {
            (o->dot ? graph_dot : graph_show)(oneid_result_one_id(r), g);
            others_show(stdout, &others, false);
        }
        oneid_result_free(links);
        oneid_result_free(r);
    }
    session_close(&s);
    return rc;
}

COMMAND(WHY_COMMAND, "why", "A B", "Explain why two identities are one person, or are kept apart",
        .run = run_why, .n_args = 2);

static const struct command_option GRAPH_OPTIONS[] = {OPTION_FLAG("dot", dot, "for Graphviz"),
                                                      OPTIONS_END};
COMMAND(GRAPH_COMMAND, "graph", "KEY", "Show a person's identities and the messages that link them",
        .run = run_graph, .n_args = 1, .options = GRAPH_OPTIONS);
