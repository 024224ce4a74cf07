/* The statistics and the check of the shards (admin.h). */
#include "client.h"

#include <oneid/v1/cross.pb-c.h>
#include <proto/generated.h>

enum { PAUSE_MIN_MS = 25, PAUSE_MAX_MS = 1000 };

static struct oneid_shard shard_of(struct builder *b, const struct shard_status *s)
{
    return (struct oneid_shard){.shard = s->shard,
                                .node = s->node,
                                .reachable = s->reachable,
                                .profiles = s->stats.profiles,
                                .identities = s->stats.identities,
                                .events = s->stats.events,
                                .merges = s->stats.merges,
                                .refused = s->stats.refused,
                                .duplicates = s->stats.duplicates,
                                .merging = s->stats.merging,
                                .tombstones = s->stats.tombstones,
                                .dedup_cut = s->stats.dedup_cut,
                                .counted_apart = s->stats.counted_apart,
                                .applied = s->stats.applied,
                                .disk_bytes = s->stats.disk_bytes,
                                .memtable_bytes = s->stats.memtable_bytes,
                                .index_bytes = s->stats.index_bytes,
                                .index_members = s->stats.index_members,
                                .catalogue = s->stats.catalogue,
                                .kernels = builder_text(b, s->stats.kernels),
                                .is_pruning = s->stats.is_pruning};
}

static const struct oneid_shard *const *shards_of(struct builder *b, const struct response *r)
{
    struct oneid_shard *to = builder_array(b, r->n_shards, sizeof *to);
    for (size_t i = 0; to && i < r->n_shards; i++)
        to[i] = shard_of(b, &r->shards[i]);
    return POINTERS_TO(b, to, r->n_shards);
}

static enum error_code read_figures(struct oneid_result *out, const struct response *r,
                                    struct arena *scratch)
{
    (void)scratch;
    out->stats.figures = (struct oneid_figures){.shards = shards_of(&out->memory, r),
                                                .n_shards = r->n_shards,
                                                .map_epoch = r->map_epoch,
                                                .in_flight_merges = r->in_flight};
    return ERR_OK;
}

static const struct result_type FIGURES = {PART_FIGURES, read_figures};

struct oneid_call *oneid_stats(struct oneid_client *c, uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_STATS}, .type = &FIGURES};
    return client_start(c, NULL, &s, deadline_ms);
}

const struct oneid_figures *oneid_result_figures(const struct oneid_result *r)
{
    return result_has(r, PART_FIGURES) ? &r->stats.figures : NULL;
}

static enum error_code read_findings(struct oneid_result *out, const struct response *r,
                                     struct arena *scratch)
{
    struct builder *b = &out->memory;
    struct error err;
    const Oneid__V1__CrossResult *cross =
        generated_unpack(&oneid__v1__cross_result__descriptor, r->rows, scratch, &err);
    if (!cross)
        return err.code;
    struct oneid_findings findings = {.findings = builder_texts(b, r->findings, r->n_findings),
                                      .n_findings = r->n_findings,
                                      .checked_rows = r->count,
                                      .rows = r->population,
                                      .pending = builder_pending(b, r),
                                      .n_pending = r->n_pending,
                                      .n_across = (size_t)cross->found,
                                      .left_out = builder_text(b, bytes_of_str(cross->left_out))};
    out->stats.findings = builder_copy(b, &findings, 1, sizeof findings);
    return read_figures(out, r, scratch);
}

static const struct result_type FINDINGS = {PART_FINDINGS | PART_FIGURES, read_findings};

/* A pause is as long as the check so far, so the pauses double. It leaves time for the request. */
static uint32_t pause_ms(uint32_t elapsed_ms, uint32_t deadline_ms)
{
    uint32_t most = deadline_ms / 2 < PAUSE_MAX_MS ? deadline_ms / 2 : PAUSE_MAX_MS;
    uint32_t wanted = elapsed_ms > PAUSE_MIN_MS ? elapsed_ms : PAUSE_MIN_MS;
    return wanted < most ? wanted : most;
}

struct oneid_call *oneid_check(struct oneid_client *c, uint32_t elapsed_ms, uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_CHECK}, .type = &FINDINGS};
    if (elapsed_ms > 0)
        s.delay_ms = pause_ms(elapsed_ms, client_deadline_ms(c, deadline_ms));
    s.request.asked_ms =
        elapsed_ms < UINT32_MAX - s.delay_ms ? elapsed_ms + s.delay_ms : UINT32_MAX;
    return client_start(c, NULL, &s, deadline_ms);
}

const struct oneid_findings *oneid_result_findings(const struct oneid_result *r)
{
    return result_has(r, PART_FINDINGS) ? r->stats.findings : NULL;
}
