#include "opt_outs.h"
#include "consents.h"
#include "layers.h"

#include <proto/consent.h>

/* A no to a purpose is in force while any of its channels is withdrawn. */
static struct bytes in_force(struct machine *m, struct bytes noes, struct bytes view)
{
    struct facts_builder kept;
    struct fact f;
    facts_builder_init(&kept, &m->scratch);
    for (struct facts_iter it = facts_iter_of(noes); facts_next(&it, &f);) {
        const struct schema_consent *c = schema_consent_by_id(m->o.schema, f.name);
        if (!c || consent_state_of(view, c) == CONSENT_WITHDRAWN)
            facts_builder_add(&kept, &f);
    }
    return facts_built(m, &kept);
}

void opt_outs_keep(struct machine *m, struct record *r, struct bytes view)
{
    for (size_t at = 0; at + RECORD_IMPORT_SIZE <= r->imports.len; at += RECORD_IMPORT_SIZE) {
        const uint32_t import = bytes_load_u32(r->imports.data + at);
        if (!catalogue_has_undone(m->catalogue, opt_outs_decision(import)))
            continue;
        for (struct record_id *id = r->ids; id < r->ids + r->n_ids; id++) {
            struct fragment f;
            if (!fragment_get(m, id->handle, &f))
                continue;
            const struct bytes noes = in_force(m, consents_noes_in(m, layers_of(&f, import)), view);
            if (noes.len == 0)
                continue;
            layers_add(m, &f, 0, noes);
            fragment_put(m, id->handle, &f);
            id->marks = bytes_of(NULL, 0);
        }
    }
}
