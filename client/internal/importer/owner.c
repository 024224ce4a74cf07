#include "owner.h"

#include <base/alloc.h>
#include <formats/value.h>
#include <importer/parcel.h>
#include <oneid/people.h>

#include <stdio.h>
#include <stdlib.h>

struct search {
    const struct sequels *all;
    oneid_cb on_answer;
    void *ctx;
    struct buf packed;
};

/* The receipt of a key with a shop is no field, and its number alone may be another shop's. */
bool owner_is_sought(const struct oneid_event *e)
{
    if (e->n_ids != 1 || !e->name || e->ids->value.len > RECORD_KEY_MAX ||
        !(oneid_find_value(e->fields, e->n_fields, "refund") ||
          oneid_find_value(e->fields, e->n_fields, "exchange")))
        return false;
    for (const struct oneid_value *v = e->fields; v < e->fields + e->n_fields; v++) {
        if (v->type == ONEID_TEXT &&
            bytes_equal(bytes_of_str_of(v->text), bytes_of_str_of(e->ids->value)))
            return true;
    }
    return false;
}

/* 0: none or several, so the receipt must decide. */
static uint64_t only_owner(const struct oneid_result *r, const char *event)
{
    const struct oneid_matches *all = oneid_result_matches(r);
    uint64_t owner = 0;
    for (size_t i = 0; i < all->n_matches; i++) {
        if (strcmp(all->matches[i]->field, event) != 0)
            continue;
        if (owner)
            return 0;
        owner = all->matches[i]->one_id;
    }
    return all->has_more || oneid_result_is_partial(r) ? 0 : owner;
}

static enum oneid_code send_found(const struct search *s, const struct oneid_result *r)
{
    struct arena arena = {0};
    struct parcel p;
    enum oneid_code code = ONEID_ERR_NOMEM;
    if (parcel_unpack(buf_bytes(&s->packed), &arena, &p)) {
        p.event.one_id = oneid_result_matches(r) ? only_owner(r, p.event.name) : 0;
        p.event.n_ids = p.event.one_id ? 0 : 1;
        code = oneid_then(oneid_ingest(s->all->writer(s->ctx), &p.event, 0), s->on_answer, s->ctx);
    }
    arena_close(&arena);
    return code;
}

/* A cluster that cannot search for this number refuses the look-up. */
static void on_found(void *search, const struct oneid_result *r)
{
    struct search *s = search;
    enum oneid_code code = oneid_result_code(r);
    if (code == ONEID_ERR_TIMEOUT || code == ONEID_ERR_UNAVAILABLE || code == ONEID_ERR_CANCELLED)
        s->all->on_end(s->ctx, r, ONEID_OK);
    else if ((code = send_found(s, r)) != ONEID_OK)
        s->all->on_end(s->ctx, NULL, code);
    buf_free(&s->packed);
    free(s);
}

enum oneid_code owner_send(const struct sequels *all, const struct oneid_event *e,
                           oneid_cb on_answer, void *ctx)
{
    char number[RECORD_KEY_MAX + 1];
    struct search *s = alloc_or_abort(sizeof *s);
    *s = (struct search){.all = all, .on_answer = on_answer, .ctx = ctx};
    (void)snprintf(number, sizeof number, "%.*s", (int)e->ids->value.len, e->ids->value.data);
    const enum oneid_code code =
        oneid_then(oneid_search(all->client, &(const char *){number}, 1, 0), on_found, s);
    if (code == ONEID_OK)
        parcel_pack(&(struct parcel){.event = *e}, &s->packed);
    else
        free(s);
    return code;
}
