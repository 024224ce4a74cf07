/* Fetches the identities of a page's members. The segment index does not have them, so each profile
 * is read by its One-ID. The same read tests a required consent. */
#include "export.h"
#include "interrupt.h"

#include <stdio.h>

/* One request. */
struct asking {
    struct export_ids *ids;
    const struct export_plan *plan;
    struct export_id_list *lists; /* of its row */
    const struct oneid_row *row, **found;
};

static void fail(struct export_ids *ids, enum oneid_code code, const char *text)
{
    if (ids->code != ONEID_OK)
        return;
    ids->code = code;
    (void)snprintf(ids->text, sizeof ids->text, "%s", text);
}

/* A member that was deleted meanwhile has no identities. */
static void on_profile(void *ctx, const struct oneid_result *r)
{
    struct asking *a = ctx;
    a->ids->open--;
    if (oneid_result_code(r) == ONEID_ERR_NOT_FOUND)
        return;
    const struct oneid_profile *p = oneid_result_profile(r);
    if (!p) {
        fail(a->ids, oneid_result_code(r), oneid_result_text(r));
        return;
    }
    if (oneid_profile_has_consent(p, a->plan->consent))
        *a->found = a->row;
    if (!export_take_ids(a->lists, a->plan, p, &a->ids->arena))
        fail(a->ids, ONEID_ERR_NOMEM, "out of memory");
}

bool export_ids_load(struct export_ids *ids, struct oneid_client *client,
                     const struct export_plan *plan, const struct oneid_rows *page)
{
    size_t n = page->n_rows, width = plan->ids.n;
    arena_reset(&ids->arena);
    ids->code = ONEID_OK;
    ids->lists = arena_zalloc(&ids->arena, (n * width + 1) * sizeof *ids->lists);
    struct asking *all = arena_alloc(&ids->arena, (n + 1) * sizeof *all);
    ids->found = arena_zalloc(&ids->arena, (n + 1) * sizeof(struct oneid_row *));
    if (!ids->lists || !ids->found || !all)
        fail(ids, ONEID_ERR_NOMEM, "out of memory");
    for (size_t i = 0; i < n && ids->code == ONEID_OK; i++) {
        enum oneid_code rc;
        all[i] = (struct asking){ids, plan, &ids->lists[i * width], page->rows[i], &ids->found[i]};
        while ((rc = oneid_then(interrupt_cover(oneid_get(client, NULL, page->rows[i]->one_id, 0)),
                                on_profile, &all[i])) == ONEID_ERR_BUSY &&
               ids->open > 0)
            (void)oneid_poll(client, -1);
        if (rc == ONEID_OK)
            ids->open++;
        else
            fail(ids, rc, oneid_error_text());
    }
    while (ids->open > 0)
        (void)oneid_poll(client, -1);
    return ids->code == ONEID_OK;
}

void export_ids_close(struct export_ids *ids)
{
    arena_close(&ids->arena);
}
