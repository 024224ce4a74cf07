/* The routes that only read: graph, why, statement, reveal and receipt. */
#include "others.h"
#include "seal.h"
#include "sight.h"

#include <formats/statement.h>
#include <mask/mask.h>
#include <people/people.h>
#include <base/coded.h>

/* --- graph and why --- */

struct graphing {
    const struct oneid_result *person;
    struct others others;
};

static void answer_graph(struct job *j)
{
    const struct graphing *g = j->ctx;
    struct graph_view view = sight_graph(j, oneid_result_graph(g->person));
    struct emit *e = job_answer(j);
    people_emit_graph(e, oneid_result_one_id(g->person), &view);
    others_emit(e, &g->others);
    job_send(j);
}

static void on_graph(struct job *j, const struct oneid_result *r)
{
    if (!job_check(j, r))
        return;
    struct graphing *g = j->ctx = exchange_alloc(j->x, sizeof *g);
    g->person = job_keep(j, r);
    others_name(&g->others, oneid_result_graph(g->person));
    others_find(j, &g->others, oneid_result_one_id(r), answer_graph);
}

static void ask_graph(struct job *j)
{
    struct key k;
    if (job_key(j, "key", j->query.key, &k))
        job_call(j, oneid_graph_of(job_client(j), key_id(&k), k.one_id, 0), on_graph);
}

void people_graph(struct exchange *x)
{
    job_begin(x, "key", ask_graph);
}

static void on_why(struct job *j, const struct oneid_result *r)
{
    if (!job_check(j, r))
        return;
    struct graph_view view = sight_graph(j, oneid_result_graph(r));
    people_emit_why(job_answer(j), oneid_result_one_id(r), &view, oneid_result_why(r));
    job_send(j);
}

static void ask_why(struct job *j)
{
    struct key a, b;
    if (job_identity(j, "key", j->query.key, &a) && job_identity(j, "other", j->query.other, &b))
        job_call(j, oneid_ask_why(job_client(j), &a.id, &b.id, 0), on_why);
}

void people_why(struct exchange *x)
{
    job_begin(x, "key, other", ask_why);
}

/* --- statement; the router applies the permissions --- */

static void on_statement(struct job *j, const struct oneid_result *r)
{
    if (!job_check(j, r))
        return;
    struct oneid_statement statement = mask_statement(mask_of(j->x), oneid_result_statement(r));
    struct emit *e = job_answer(j);
    emit_one_id(e, "one_id", oneid_result_one_id(r));
    statement_emit(e, "counters", &statement, NULL);
    job_send(j);
}

static void ask_statement(struct job *j)
{
    struct key k;
    if (job_key(j, "key", j->query.key, &k))
        job_call(j, oneid_points(exchange_client(j->x), key_id(&k), k.one_id, 0), on_statement);
}

void people_statement(struct exchange *x)
{
    job_begin(x, "key", ask_statement);
}

/* --- reveal --- */

static void on_revealed(struct job *j, const struct oneid_result *r)
{
    const struct key *k = j->ctx;
    if (!job_check(j, r))
        return;
    struct emit *e = job_answer(j);
    emit_identity(e, "id", &k->id);
    emit_one_id(e, "one_id", oneid_result_one_id(r));
    job_send(j);
}

static void reveal(struct job *j)
{
    job_call(j, oneid_reveal(job_client(j), key_id(j->ctx), 0), on_revealed);
}

static void ask_reveal(struct job *j)
{
    static const struct allowance_charge ONE = {"reveal", 1, .is_optional = true};
    struct key *k = j->ctx = exchange_alloc(j->x, sizeof *k);
    if (!j->query.ref || !seal_is(SEAL_REF, j->query.ref)) {
        job_fail(j, 400, "invalid", "ref: expected the ref of a masked identity");
        return;
    }
    if (!job_identity(j, "ref", j->query.ref, k))
        return;
    if (sight_sees(j, k->id.ns))
        job_reserve(j, &(struct allowance_request){.charges = &ONE, .n_charges = 1}, reveal);
    else
        job_fail(j, 403, "forbidden",
                 CODED(namespace_hidden_from_source, "the source may not see this namespace"));
}

void people_reveal(struct exchange *x)
{
    job_begin(x, "ref", ask_reveal);
}

/* --- receipt --- */

static void on_receipt(struct job *j, const struct oneid_result *r)
{
    if (!job_check(j, r))
        return;
    people_emit_receipt(job_answer(j), oneid_result_one_id(r), oneid_result_receipt(r));
    job_send(j);
}

static void ask_receipt(struct job *j)
{
    struct key k;
    if (job_key(j, "key", j->query.key, &k))
        job_call(j, oneid_erased(job_client(j), key_id(&k), k.one_id, 0), on_receipt);
}

void people_receipt(struct exchange *x)
{
    job_begin(x, "key", ask_receipt);
}
