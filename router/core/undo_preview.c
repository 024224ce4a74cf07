#include "undo_preview.h"

#include <base/decimal.h>
#include <base/order.h>
#include <proto/imports.h>

#include <assert.h>
#include <stdlib.h>

/* --- the cursor --- */

static const char DIGITS[16] = {'0', '1', '2', '3', '4', '5', '6', '7',
                                '8', '9', 'a', 'b', 'c', 'd', 'e', 'f'};

void undo_preview_cursor(const struct undo_preview *p, struct buf *out)
{
    struct buf packed = {0};
    size_t n_left = 0;
    for (shard_id i = 0; i < p->n_shards; i++)
        n_left += p->places[i] != 0;
    if (n_left == 0)
        return;
    Oneid__V1__UndoCursor cursor = {GENERATED(undo_cursor), .import = p->import,
                                    .n_places = p->n_shards, .places = p->places,
                                    .figures = binary_of_bytes(buf_bytes(&p->figures))};
    generated_pack(&cursor.base, &packed);
    for (size_t i = 0; i < packed.len; i++) {
        buf_put(out, &DIGITS[packed.data[i] >> 4], 1);
        buf_put(out, &DIGITS[packed.data[i] & 15], 1);
    }
    buf_free(&packed);
}

/* NULL: it is none. */
static const Oneid__V1__UndoCursor *parse_cursor(struct bytes text, struct arena *scratch)
{
    struct error err;
    uint8_t *packed = text.len % 2 == 0 ? arena_zalloc(scratch, text.len / 2) : NULL;
    for (size_t i = 0; packed && i < text.len; i++) {
        const char *digit = memchr(DIGITS, text.data[i], sizeof DIGITS);
        if (!digit)
            return NULL;
        packed[i / 2] = (uint8_t)(packed[i / 2] << 4 | (int)(digit - DIGITS));
    }
    const Oneid__V1__UndoCursor *cursor =
        packed ? generated_unpack(&oneid__v1__undo_cursor__descriptor,
                                  bytes_of(packed, text.len / 2), scratch, &err)
               : NULL;
    return cursor && generated_unpack(&oneid__v1__undo_figures__descriptor,
                                      bytes_of_binary(cursor->figures), scratch, &err)
               ? cursor
               : NULL;
}

enum error_code undo_preview_open(struct undo_preview *p, uint32_t import, shard_id n_shards,
                                  struct bytes cursor, struct arena *scratch, struct error *err)
{
    const Oneid__V1__UndoCursor *from = cursor.len > 0 ? parse_cursor(cursor, scratch) : NULL;
    if (cursor.len > 0 && (!from || from->import != import))
        return error_set(err, ERR_INVALID,
                         "cursor: not of this preview; pass that of the page before");
    undo_preview_close(p);
    p->places = calloc(n_shards, sizeof *p->places);
    if (!p->places)
        return error_set(err, ERR_NOMEM, "preview");
    p->import = import;
    p->n_shards = n_shards;
    bool goes_on = from && from->n_places == n_shards;
    for (shard_id i = 0; i < n_shards; i++)
        p->places[i] = goes_on ? from->places[i] : 1;
    if (goes_on)
        buf_put(&p->figures, from->figures.data, from->figures.len);
    return ERR_OK;
}

void undo_preview_close(struct undo_preview *p)
{
    free(p->places);
    buf_free(&p->figures);
    *p = (struct undo_preview){0};
}

/* --- sums --- */

static int compare_amounts(const void *a, const void *b)
{
    const Oneid__V1__UndoAmount *x = *(Oneid__V1__UndoAmount *const *)a;
    const Oneid__V1__UndoAmount *y = *(Oneid__V1__UndoAmount *const *)b;
    int order = bytes_compare(bytes_of_binary(x->counter), bytes_of_binary(y->counter));
    if (order == 0)
        order = bytes_compare(bytes_of_binary(x->event), bytes_of_binary(y->event));
    return order ? order : bytes_compare(bytes_of_binary(x->field), bytes_of_binary(y->field));
}

/* Sorts them, joins those of one name, and drops those of 0. */
static void join_amounts(Oneid__V1__UndoFigures *f)
{
    Oneid__V1__UndoAmount **all = f->amounts;
    size_t n = 0;
    if (f->n_amounts > 0)
        qsort((void *)all, f->n_amounts, sizeof(void *), compare_amounts);
    for (size_t i = 0; i < f->n_amounts; i++) {
        if (i + 1 < f->n_amounts && compare_amounts((void *)&all[i], (void *)&all[i + 1]) == 0)
            all[i + 1]->amount = int64_add_saturating(all[i + 1]->amount, all[i]->amount);
        else if (all[i]->amount != 0)
            all[n++] = all[i];
    }
    f->n_amounts = n;
}

static void join_imports(Oneid__V1__UndoFigures *f)
{
    uint32_t *all = f->copying_imports;
    size_t n = 0;
    if (f->n_copying_imports > 0)
        qsort(all, f->n_copying_imports, sizeof *all, order_u32);
    for (size_t i = 0; i < f->n_copying_imports; i++) {
        if (n == 0 || all[n - 1] != all[i])
            all[n++] = all[i];
    }
    f->n_copying_imports = n;
}

static void add_counts(Oneid__V1__UndoFigures *to, const Oneid__V1__UndoFigures *a,
                       const Oneid__V1__UndoFigures *b)
{
#define ADD(name) (to->name = a->name + b->name)
    ADD(people);
    ADD(people_gone);
    ADD(people_parted);
    ADD(people_changed);
    ADD(changed_orders);
    ADD(identities);
    ADD(links);
    ADD(copies);
    ADD(with_spends);
    ADD(with_refused_links);
    ADD(with_operators);
    ADD(with_writes);
    ADD(with_limits);
    ADD(lost_withdrawals);
    ADD(overdrawn);
    ADD(with_gifts);
    ADD(with_exits);
    ADD(mismatched_coupons);
#undef ADD
    to->gift_points = int64_add_saturating(a->gift_points, b->gift_points);
}

enum error_code undo_preview_add(struct undo_preview *p, shard_id shard, const struct reply *page,
                                 struct arena *scratch, struct error *err)
{
    const ProtobufCMessageDescriptor *type = &oneid__v1__undo_figures__descriptor;
    assert(shard < p->n_shards && p->places[shard] != 0);
    const Oneid__V1__UndoFigures *so_far =
        generated_unpack(type, buf_bytes(&p->figures), scratch, err);
    const Oneid__V1__UndoFigures *more =
        so_far ? generated_unpack(type, page->content, scratch, err) : NULL;
    if (!more)
        return err->code;
    /* Two messages in a row read as one that has the lists of both. */
    buf_put(&p->figures, page->content.data, page->content.len);
    Oneid__V1__UndoFigures *sum = generated_unpack(type, buf_bytes(&p->figures), scratch, err);
    if (!sum)
        return err->code;
    add_counts(sum, so_far, more);
    join_amounts(sum);
    join_imports(sum);
    if (sum->n_first_mismatched > UNDO_MISMATCHED_MAX)
        sum->n_first_mismatched = UNDO_MISMATCHED_MAX;
    sum->base.n_unknown_fields = 0; /* of a later node; they would pile up */
    buf_reset(&p->figures);
    generated_pack(&sum->base, &p->figures);
    p->places[shard] = page->cursor ? page->cursor + 1 : 0;
    return ERR_OK;
}
