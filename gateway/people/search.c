/* Looks up the likely spellings of a text all at once, and the others only if nobody has those.
 * Then it searches the fields that the schema marks, and the refused links. */
#include "others.h"
#include "sight.h"
#include "spellings.h"

#include <mask/mask.h>
#include <people/people.h>
#include <base/coded.h>

enum { PEOPLE_MAX = 20 };
/* The fields are searched in all shards. One that is down delays an exact match only so long. */
enum { AFTER_MATCH_DEADLINE_MS = 2000 };

struct search;

struct probe {
    struct search *search;
    struct oneid_identity id; /* `ns` NULL: by One-ID */
    uint64_t found;           /* 0: nobody */
};

struct search {
    struct job *job;
    uint64_t one_id;
    struct probe probes[SPELLINGS_MAX + 1];
    size_t n, n_sent, n_open, n_found, n_failed;
    bool is_cut;
    const char *forms[SPELLINGS_FORMS_MAX];
    size_t n_forms;
    enum oneid_code failure; /* the first one */
    const char *failure_text;
    const struct oneid_result *marked; /* NULL: no fields were searched */
    struct others others;
};

/* --- the answer --- */

static bool is_same_namespace(const struct probe *a, const struct probe *b)
{
    return bytes_equal(bytes_of_str(a->id.ns), bytes_of_str(b->id.ns));
}

/* Has an earlier probe the same namespace and, if `with_person`, the same person? */
static bool is_repeat(const struct search *s, const struct probe *p, bool with_person)
{
    for (const struct probe *at = s->probes; at < p; at++) {
        if (is_same_namespace(at, p) && (!with_person || at->found == p->found))
            return true;
    }
    return false;
}

/* Leaves the object open. */
static void emit_match(struct emit *e, const struct job *j, const struct probe *p)
{
    emit_object(e, NULL);
    emit_one_id(e, "one_id", p->found);
    if (p->id.ns)
        emit_string(e, "namespace", p->id.ns);
    else
        emit_null(e, "namespace");
    if (p->id.ns && sight_sees(j, p->id.ns)) {
        struct oneid_identity shown = mask_identity(mask_of(j->x), p->id);
        emit_identity(e, "id", &shown);
        emit_string(e, "ref", job_ref(j, &p->id));
    }
}

static bool was_looked_up(const struct search *s, one_id person)
{
    for (size_t i = 0; i < s->n_sent; i++) {
        if (s->probes[i].found == person)
            return true;
    }
    return false;
}

/* Adds to the `n` matches of the look-ups. True: there are more than it shows. */
static bool emit_marked(struct emit *e, const struct search *s, const struct oneid_matches *marked,
                        size_t n)
{
    for (size_t i = 0; i < marked->n_matches; i++) {
        const struct oneid_match *m = marked->matches[i];
        if (was_looked_up(s, m->one_id))
            continue;
        if (n++ >= PEOPLE_MAX)
            return true;
        struct probe p = {.id = {m->identity.len ? m->field : NULL, m->identity},
                          .found = m->one_id};
        emit_match(e, s->job, &p);
        emit_string(e, "by", m->by);
        emit_string(e, "field", m->field);
        if (m->name.len > 0)
            emit_text(e, "name", bytes_of(m->name.data, m->name.len));
        emit_end(e);
        allowance_note_person(s->job->x, m->one_id);
    }
    return marked->has_more;
}

static void emit_matches(struct emit *e, const struct search *s, const struct oneid_matches *marked)
{
    size_t n = 0;
    emit_array(e, "matches");
    for (const struct probe *p = s->probes; p < s->probes + s->n_sent; p++) {
        if (!p->found || is_repeat(s, p, true))
            continue;
        emit_match(e, s->job, p);
        emit_end(e);
        n++;
    }
    bool has_more = marked && emit_marked(e, s, marked, n);
    emit_end(e);
    if (has_more)
        emit_bool(e, "more", true);
    if (!marked)
        return;
    emit_array(e, "searched");
    for (size_t i = 0; i < marked->n_searched; i++)
        emit_string(e, NULL, marked->searched[i]);
    emit_end(e);
}

static void answer(struct job *j)
{
    struct search *s = j->ctx;
    if (s->n_failed > 0 && s->n_failed == s->n_sent + (s->n_forms > 0)) {
        exchange_fail_call(s->job->x, s->failure, s->failure_text);
        return;
    }
    struct emit *e = job_answer(s->job);
    emit_matches(e, s, s->marked ? oneid_result_matches(s->marked) : NULL);
    for (struct other *o = s->others.list; o < s->others.list + s->others.n; o++) {
        if (was_looked_up(s, o->one_id))
            o->one_id = 0;
    }
    others_emit(e, &s->others);
    emit_array(e, "tried");
    for (const struct probe *p = s->probes; p < s->probes + s->n_sent; p++) {
        if (p->id.ns && !is_repeat(s, p, false))
            emit_string(e, NULL, p->id.ns);
    }
    emit_end(e);
    if (s->n_failed > 0 || s->is_cut)
        emit_bool(e, "partial", true);
    job_send(s->job);
}

/* --- look-ups --- */

static void on_result(void *ctx, const struct oneid_result *r);

/* A router refuses some values that the schema alone allows, such as the hash of a blocked one. */
static void note_code(struct search *s, enum oneid_code code, const char *text)
{
    if (code == ONEID_OK || code == ONEID_ERR_NOT_FOUND || code == ONEID_ERR_INVALID ||
        s->n_failed++ > 0)
        return;
    s->failure = code;
    s->failure_text = exchange_keep(s->job->x, bytes_of_str(text));
}

static void send_until(struct search *s, size_t end)
{
    struct exchange *x = s->job->x;
    for (; s->n_sent < end; s->n_sent++) {
        struct probe *p = &s->probes[s->n_sent];
        struct oneid_call *call = p->id.ns ? oneid_resolve(exchange_client(x), &p->id, 0)
                                           : oneid_get(exchange_client(x), NULL, s->one_id, 0);
        enum oneid_code code = oneid_then(call, on_result, p);
        note_code(s, code, oneid_error_text());
        s->n_open += code == ONEID_OK;
        exchange_charge(x, s->n_sent > 0);
    }
}

/* A partial answer does not wait for its shard again. */
static void find_others(struct search *s)
{
    struct others *o = &s->others;
    for (size_t i = 0; i < s->n_sent && s->n_failed == 0 && !s->is_cut; i++) {
        if (s->probes[i].id.ns)
            o->ids[o->n_ids++] = s->probes[i].id;
    }
    others_find(s->job, o, 0, answer);
}
_Static_assert((int)SPELLINGS_MAX <= (int)OTHERS_IDS_MAX, "one request names all spellings");

static void on_marked(void *ctx, const struct oneid_result *r)
{
    struct search *s = ctx;
    note_code(s, oneid_result_code(r), oneid_result_text(r));
    s->is_cut = s->is_cut || oneid_result_is_partial(r);
    s->marked = oneid_result_code(r) == ONEID_OK ? job_keep(s->job, r) : NULL;
    find_others(s);
}

/* False: no call has started. */
static bool send_forms(struct search *s)
{
    struct exchange *x = s->job->x;
    uint32_t deadline_ms = s->n_found + s->n_failed > 0 ? AFTER_MATCH_DEADLINE_MS : 0;
    if (s->n_forms == 0)
        return false;
    enum oneid_code code = oneid_then(
        oneid_search(exchange_client(x), s->forms, s->n_forms, deadline_ms), on_marked, s);
    note_code(s, code, oneid_error_text());
    exchange_charge(x, s->n_sent > 0);
    return code == ONEID_OK;
}

static void go_on(struct search *s)
{
    if (s->n_open == 0 && s->n_found == 0 && s->n_failed == 0)
        send_until(s, s->n);
    if (s->n_open == 0 && !send_forms(s))
        find_others(s);
}

static void on_result(void *ctx, const struct oneid_result *r)
{
    struct probe *p = ctx;
    struct search *s = p->search;
    note_code(s, oneid_result_code(r), oneid_result_text(r));
    if (oneid_result_code(r) == ONEID_OK) {
        p->found = oneid_result_one_id(r);
        s->n_found++;
        allowance_note_person(s->job->x, p->found);
    }
    s->n_open--;
    go_on(s);
}

static void start(struct job *j)
{
    struct spellings spellings;
    struct bytes text = bytes_of_str(j->query.text);
    if (text.len == 0 || text.len > SPELLINGS_TEXT_MAX) {
        job_fail(j, 400, "invalid", CODED(search_text_length, "text: expected 1 to %d bytes"),
                 SPELLINGS_TEXT_MAX);
        return;
    }
    spellings_of(text, job_schema(j), exchange_arena(j->x), &spellings);
    struct search *s = j->ctx = exchange_alloc(j->x, sizeof *s);
    s->job = j;
    s->one_id = spellings.one_id;
    s->is_cut = spellings.is_cut;
    s->n_forms = spellings.n_forms;
    memcpy(s->forms, spellings.forms, sizeof s->forms);
    if (s->one_id)
        s->probes[s->n++].search = s;
    size_t n_likely = s->n + spellings.n_likely;
    for (const struct spelling *at = spellings.all; at < spellings.all + spellings.n; at++)
        s->probes[s->n++] = (struct probe){s,
                                           {exchange_keep(j->x, bytes_of_str(at->ns->name)),
                                            {(const char *)at->value.data, at->value.len}},
                                           0};
    send_until(s, n_likely);
    go_on(s);
}

void people_search(struct exchange *x)
{
    job_begin(x, "text", start);
}
