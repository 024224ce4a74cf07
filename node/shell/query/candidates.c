#include "candidates.h"

#include <base/arena.h>
#include <proto/moves.h>
#include <proto/search.h>
#include <segment_index/search.h>

static enum error_code pack(struct query_run *r, const struct index_candidates *found,
                            struct reply *out)
{
    Oneid__V1__SearchMatch matches[SEARCH_CANDIDATES_MAX], *pointers[SEARCH_CANDIDATES_MAX];
    for (size_t i = 0; i < found->n; i++) {
        matches[i] =
            (Oneid__V1__SearchMatch){GENERATED(search_match), .one_id = found->items[i].member,
                                     .term = found->items[i].term};
        pointers[i] = &matches[i];
    }
    Oneid__V1__SearchAnswer answer = {GENERATED(search_answer), .n_matches = found->n,
                                      .matches = pointers, .has_more = found->has_more,
                                      .is_filling = found->is_filling};
    if (!search_pack(&answer.base, r->arena, &out->rows))
        return error_set(&r->err, ERR_NOMEM, "no memory left for the answer");
    return ERR_OK;
}

enum error_code candidates_run(struct query_run *r, struct reply *out)
{
    const Oneid__V1__SearchQuery *q = generated_unpack(&oneid__v1__search_query__descriptor,
                                                       r->command->content, r->arena, &r->err);
    if (!q)
        return r->err.code;
    struct index_search_term *terms = arena_alloc(r->arena, (q->n_terms + 1) * sizeof *terms);
    if (!terms)
        return error_set(&r->err, ERR_NOMEM, "no memory left for the search");
    for (size_t i = 0; i < q->n_terms; i++) {
        const Oneid__V1__SearchTerm *t = q->terms[i];
        terms[i] = (struct index_search_term){t->field, bytes_of_binary(t->text), t->trait,
                                              bytes_of_binary(t->value), false};
    }
    struct index_candidate items[SEARCH_CANDIDATES_MAX];
    struct index_candidates found = {.items = items, .cap = SEARCH_CANDIDATES_MAX};
    enum error_code rc =
        index_search(r->state->index, &r->query, terms, q->n_terms, &found, &r->err);
    return rc == ERR_OK ? pack(r, &found, out) : rc;
}

static void put_holders(struct buf *out, size_t place, one_id own,
                        const struct index_candidates *found)
{
    const bool is_whole = !found->has_more && !found->is_filling;
    for (size_t i = 0; i < (is_whole ? found->n : 1); i++) {
        if (is_whole && found->items[i].member == own)
            continue;
        buf_put_varint(out, place);
        buf_put_u64(out, is_whole ? found->items[i].member : 0);
    }
}

/* One search for each order, so that writes get their turn between them. */
enum error_code candidates_run_holders(struct query_run *r, struct reply *out)
{
    struct reader orders = reader_of(r->command->content);
    struct index_candidate items[SEARCH_CANDIDATES_MAX];
    enum error_code rc = ERR_OK;
    struct buf holders = {0};
    struct move_order o;
    for (size_t i = 0; rc == ERR_OK && move_order_next(&orders, &o); i++) {
        const struct index_search_term term = {.field = o.event,
                                               .text = schema_key_number(o.key),
                                               .finds_walk_ins = o.flags & ORDER_HAS_REFUND};
        struct index_candidates found = {.items = items, .cap = SEARCH_CANDIDATES_MAX};
        rc = index_search(r->state->index, &r->query, &term, 1, &found, &r->err);
        put_holders(&holders, i, o.person, &found);
    }
    out->rows = arena_copy(r->arena, buf_bytes(&holders));
    if (rc == ERR_OK && out->rows.len != holders.len)
        rc = error_set(&r->err, ERR_NOMEM, "no memory left for the answer");
    buf_free(&holders);
    return rc == ERR_OK && !orders.ok ? error_set(&r->err, ERR_MALFORMED, "list of orders") : rc;
}
