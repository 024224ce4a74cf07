/* Keys go out in batches: all lines that have been read, up to --in-flight. A batch is printed in
 * the order of its lines when all its answers have come. So no deadline runs while the input or
 * the output blocks, and a program that writes one key gets its answer before it writes another. */
#include "get_many.h"

#include "lines.h"
#include "person.h"
#include "session.h"
#include "sidebar.h"

#include <base/text.h>

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { KEY_BYTES_MAX = 4096 };

struct lookup {
    struct getting *getting;
    uint64_t line;
    struct bytes key; /* borrowed from the input, which is not refilled during a batch */
    enum oneid_code code;
    char reason[240]; /* unless the code is ONEID_OK */
    char *answer;     /* as it is printed; owned */
    size_t answer_len;
};

struct getting {
    const struct options *o;
    const struct names *fields;
    struct session session;
    struct lines lines;
    struct lookup *batch; /* room for o->in_flight */
    size_t n, n_waiting;
    uint64_t found, unknown, invalid;
    uint32_t age_ms; /* of the oldest answer of a replica */
    bool has_gaps;   /* an answer has lacked a field or a segment */
    bool failed;     /* the run ends before the input does */
};

/* --- answers --- */

static void emit_answer(FILE *out, const struct lookup *l, const struct oneid_result *r)
{
    struct emit e = emit_begin(out);
    emit_unsigned(&e, "line", l->line);
    emit_text(&e, "key", l->key);
    if (r)
        sidebar_print_json(&e, r, l->getting->fields);
    else
        emit_string(&e, "error", l->code == ONEID_ERR_NOT_FOUND ? "not_found" : "invalid");
    emit_end(&e);
}

static void show_answer(FILE *out, const struct lookup *l, const struct oneid_result *r)
{
    (void)fprintf(out, "%-10s ", "key");
    show_text(out, (struct oneid_str){(const char *)l->key.data, l->key.len});
    (void)fputc('\n', out);
    sidebar_print(out, r, l->getting->fields);
    (void)fputc('\n', out);
}

static void refuse(struct lookup *l, enum oneid_code code, const char *reason)
{
    l->code = code;
    (void)snprintf(l->reason, sizeof l->reason, "%s", reason[0] ? reason : oneid_code_text(code));
}

static bool keep_answer(struct lookup *l, const struct oneid_result *r)
{
    FILE *out = open_memstream(&l->answer, &l->answer_len);
    if (!out)
        return false;
    if (l->getting->o->json)
        emit_answer(out, l, r);
    else
        show_answer(out, l, r);
    bool ok = !ferror(out);
    return fclose(out) == 0 && ok;
}

static void on_profile(void *ctx, const struct oneid_result *r)
{
    struct lookup *l = ctx;
    struct getting *g = l->getting;
    g->n_waiting--;
    if (oneid_result_age_ms(r) > g->age_ms)
        g->age_ms = oneid_result_age_ms(r);
    g->has_gaps |= !sidebar_is_whole(r, !g->has_gaps);
    if (oneid_result_code(r) != ONEID_OK)
        refuse(l, oneid_result_code(r), oneid_result_text(r));
    else if (!keep_answer(l, r))
        refuse(l, ONEID_ERR_NOMEM, "");
}

static void print_answer(struct getting *g, const struct lookup *l)
{
    if (l->code == ONEID_OK) {
        (void)fwrite(l->answer, 1, l->answer_len, stdout);
        g->found++;
        return;
    }
    complain("line %" PRIu64 ": %s", l->line, l->reason);
    if (l->code == ONEID_ERR_NOT_FOUND)
        g->unknown++;
    else if (l->code == ONEID_ERR_INVALID || l->code == ONEID_ERR_USAGE)
        g->invalid++;
    else
        g->failed = true;
    if (g->failed)
        complain("stopped: the keys from line %" PRIu64 " on have no answer", l->line);
    else if (g->o->json)
        emit_answer(stdout, l, NULL);
}

static void finish_batch(struct getting *g)
{
    while (g->n_waiting > 0)
        (void)oneid_poll(g->session.client, -1);
    for (size_t i = 0; i < g->n; i++) {
        if (!g->failed)
            print_answer(g, &g->batch[i]);
        free(g->batch[i].answer);
    }
    g->n = 0;
    if (fflush(stdout) != 0 || ferror(stdout))
        g->failed = true;
}

/* --- keys --- */

static struct lookup *add_lookup(struct getting *g, struct bytes key)
{
    struct lookup *l = &g->batch[g->n++];
    *l = (struct lookup){.getting = g, .line = g->lines.number, .key = key};
    return l;
}

static void submit(struct lookup *l, const struct oneid_identity *id, uint64_t person)
{
    struct oneid_client *client = l->getting->session.client;
    enum oneid_code rc =
        oneid_then(sidebar_ask(client, id, person, l->getting->fields), on_profile, l);
    if (rc == ONEID_OK)
        l->getting->n_waiting++;
    else
        refuse(l, rc, oneid_error_text());
}

static void ask(struct lookup *l)
{
    char key[KEY_BYTES_MAX + 1];
    uint64_t person;
    memcpy(key, l->key.data, l->key.len);
    key[l->key.len] = '\0';
    char *colon = strchr(key, ':');
    if (strlen(key) < l->key.len || !bytes_is_utf8(l->key)) {
        refuse(l, ONEID_ERR_INVALID, "the key is not UTF-8 text");
    } else if (colon && colon > key) {
        *colon = '\0';
        submit(l, &(struct oneid_identity){key, oneid_str_of(colon + 1)}, 0);
    } else if (oneid_parse(key, &person)) {
        submit(l, NULL, person);
    } else {
        refuse(l, ONEID_ERR_INVALID,
               person_key_mistake(key, "neither ns:value nor a One-ID (16 hex digits)").text);
    }
}

static void take_line(struct getting *g, struct bytes text)
{
    struct bytes key = text_trim(lines_without_mark(text));
    if (key.len > 0)
        ask(add_lookup(g, key));
}

static void read_keys(struct getting *g)
{
    enum lines_status status;
    do {
        struct bytes text;
        struct error err;
        status = lines_next(&g->lines, &text);
        if (status == LINES_LINE)
            take_line(g, text);
        if (status == LINES_TOO_LONG)
            refuse(add_lookup(g, bytes_of_str("")), ONEID_ERR_INVALID, "the key is too long");
        if (status == LINES_WAIT || status == LINES_END || g->n == g->o->in_flight)
            finish_batch(g);
        if (status == LINES_WAIT && !g->failed && lines_fill(&g->lines, &err) != ERR_OK) {
            complain("standard input: %s", err.msg);
            g->failed = true;
        }
    } while (status != LINES_END && !g->failed);
}

static int run(struct getting *g)
{
    struct error err;
    g->batch = calloc(g->o->in_flight, sizeof *g->batch);
    if (!g->batch || lines_open(&g->lines, STDIN_FILENO, KEY_BYTES_MAX, &err) != ERR_OK) {
        complain("out of memory");
        return EXIT_PROBLEM;
    }
    read_keys(g);
    if (g->age_ms)
        complain("note: answers of replicas, at most %u ms old", g->age_ms);
    if (g->unknown || g->invalid)
        complain("%" PRIu64 " found, %" PRIu64 " not found, %" PRIu64 " invalid", g->found,
                 g->unknown, g->invalid);
    return g->failed || g->unknown || g->invalid || g->has_gaps ? EXIT_PROBLEM : EXIT_OK;
}

int get_many(const struct options *o, const struct names *fields)
{
    struct getting g = {.o = o, .fields = fields};
    int rc = session_open(&g.session, o);
    if (rc == EXIT_OK)
        rc = run(&g);
    session_close(&g.session);
    lines_close(&g.lines);
    free(g.batch);
    return rc;
}
