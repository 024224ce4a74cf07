/* A message between client and router: the envelope, then its body as requests or responses, and
 * each view in them as a profile and a history. What is taken is written again and must be taken
 * again, unchanged; and our codec and protobuf-c must agree. */
#include "proto/wire_oracle.h"

#include <oneid/v1/cluster.pb-c.h>
#include <proto/envelope.h>
#include <proto/graph.h>
#include <proto/history.h>
#include <proto/request.h>

#include <stdlib.h>

enum { ARENA_MAX = 4 << 20 };

static void again(bool same)
{
    if (!same)
        abort();
}

static void try_requests(const struct envelope *e, struct arena *arena)
{
    struct request *r, *d;
    size_t n, m;
    struct buf one = {0}, two = {0};
    struct error err;
    enum error_code code = request_decode(e->body, e->items, arena, &r, &n, NULL);
    oracle_compare_batch(&oneid__v1__request__descriptor, e->body);
    if (code != ERR_OK)
        return;
    for (size_t i = 0; i < n; i++) {
        (void)request_check(&r[i], &err);
        request_encode(&r[i], &one);
    }
    code = request_decode(buf_bytes(&one), (uint32_t)n, arena, &d, &m, NULL);
    again(code == ERR_TOO_LARGE || (code == ERR_OK && n == m));
    for (size_t i = 0; code == ERR_OK && i < m; i++)
        request_encode(&d[i], &two);
    again(code != ERR_OK || bytes_equal(buf_bytes(&one), buf_bytes(&two)));
    buf_free(&one);
    buf_free(&two);
}

static void try_profile(struct bytes view, struct arena *arena)
{
    struct profile_view *v, *w;
    struct buf one = {0}, two = {0};
    enum error_code code = profile_decode(view, arena, &v, NULL);
    if (code == ERR_TOO_LARGE)
        return; /* the arena is full of others */
    (void)oracle_compare(&oneid__v1__profile__descriptor, view);
    if (code != ERR_OK)
        return;
    profile_encode(v, &one);
    code = profile_decode(buf_bytes(&one), arena, &w, NULL);
    again(code == ERR_TOO_LARGE || code == ERR_OK);
    if (code == ERR_OK)
        profile_encode(w, &two);
    again(code != ERR_OK || bytes_equal(buf_bytes(&one), buf_bytes(&two)));
    buf_free(&one);
    buf_free(&two);
}

static void try_history(struct bytes view, struct arena *arena)
{
    struct history_page page;
    struct buf one = {0}, two = {0};
    enum error_code code = history_decode(view, arena, &page, NULL);
    if (code == ERR_TOO_LARGE)
        return;
    (void)oracle_compare(&oneid__v1__history_page__descriptor, view);
    if (code != ERR_OK)
        return;
    history_encode(&page, &one);
    code = history_decode(buf_bytes(&one), arena, &page, NULL);
    again(code == ERR_TOO_LARGE || code == ERR_OK);
    if (code == ERR_OK)
        history_encode(&page, &two);
    again(code != ERR_OK || bytes_equal(buf_bytes(&one), buf_bytes(&two)));
    buf_free(&one);
    buf_free(&two);
}

static void try_graph(struct bytes view, struct arena *arena)
{
    struct error err;
    (void)receipt_decode(view, arena, &err);
    const Oneid__V1__Graph *g = graph_decode(view, arena, &err);
    for (size_t i = 0; g && i < g->n_edges; i++)
        again(g->edges[i]->a < g->n_nodes && g->edges[i]->b < g->n_nodes);
}

static void try_responses(const struct envelope *e, struct arena *arena)
{
    struct response *r;
    size_t n;
    struct buf one = {0};
    enum error_code code = response_decode(e->body, e->items, arena, &r, &n, NULL);
    oracle_compare_batch(&oneid__v1__response__descriptor, e->body);
    if (code != ERR_OK)
        return;
    for (size_t i = 0; i < n; i++) {
        response_encode(&r[i], &one);
        try_profile(r[i].view, arena);
        try_history(r[i].view, arena);
        try_graph(r[i].view, arena);
    }
    code = response_decode(buf_bytes(&one), (uint32_t)n, arena, &r, &n, NULL);
    again(code == ERR_TOO_LARGE || code == ERR_OK);
    buf_free(&one);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct envelope e;
    if (envelope_decode(bytes_of(data, size), &e, NULL) != ERR_OK)
        return 0;
    struct arena arena;
    arena_init(&arena, ARENA_MAX);
    if (e.type == MESSAGE_CLIENT_REPLY)
        try_responses(&e, &arena);
    else
        try_requests(&e, &arena);
    arena_close(&arena);
    return 0;
}
