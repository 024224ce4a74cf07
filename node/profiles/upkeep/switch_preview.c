#include "switch_preview.h"
#include "newest.h"

#include <proto/imports.h>

enum { PAGE_PROFILES = 2048 };

static bool changes(struct machine *m, one_id id, uint32_t rules)
{
    const struct schema *s = m->o.schema;
    struct profile p;
    if (!profile_load(m, id, &p) || p.rec.state != PROFILE_LIVE)
        return false;
    for (const struct schema_namespace *ns = s->namespaces; ns < s->namespaces + s->n_namespaces;
         ns++) {
        if (!ns->keeps_newest || record_count(&p.rec, ns->id) < 2)
            continue;
        profile_load_view(m, &p);
        overflow_fetch_all(m, &p.rec);
        if (newest_under(m, &p.rec, p.view, ns->id, rules) !=
            newest_current(m, &p.rec, p.view, ns->id))
            return true;
    }
    return false;
}

void switch_preview_read(struct machine *m, const struct command *c, struct arena *arena,
                         struct reply *out)
{
    Oneid__V1__UndoFigures figures = {GENERATED(undo_figures)};
    struct buf packed = {0};
    const struct store_page page =
        store_keys(m->o.store, kind_key(KIND_PROFILE), key_of_number(m, KIND_PROFILE, c->cursor),
                   PAGE_PROFILES, &m->scratch);
    const struct arena_mark mark = arena_mark(&m->scratch);
    for (size_t i = 0; i < page.n; i++) {
        if (kind_of_key(page.keys[i]) == KIND_PROFILE)
            figures.people_changed += changes(m, row_key_number(page.keys[i]), c->rules);
        arena_rewind(&m->scratch, mark);
        store_return_values(m->o.store);
    }
    *out = (struct reply){.status = REPLY_OK};
    if (page.n == PAGE_PROFILES) { /* it may end within the rows of one profile's table */
        struct reader last = reader_of(page.keys[page.n - 1]);
        (void)reader_u8(&last);
        out->cursor = reader_be64(&last);
        out->cursor += out->cursor == c->cursor;
    }
    generated_pack(&figures.base, &packed);
    reply_copy(out, &out->content, &packed, arena);
    buf_free(&packed);
}
