#include <offline/refound.h>

#include <cluster/generation.h>
#include <cluster/hold.h>
#include <cluster/placement.h>
#include <cluster/rules.h>
#include <offline/settle.h>
#include <profiles/split.h>
#include <proto/bookmark.h>
#include <proto/generated.h>
#include <segment/catalogue.h>
#include <state/tables.h>

static enum error_code demand(struct offline *o, shard_id shard, const struct command *c,
                              struct error *err)
{
    struct arena arena;
    struct reply reply;
    arena_init(&arena, 0);
    offline_ask(o, shard, c, &arena, &reply);
    enum error_code rc = ERR_OK;
    if (reply.status != REPLY_OK)
        rc = error_set(err, reply.error ? reply.error : ERR_INTERNAL,
                       "shard %u answers %s to %s: %.*s", shard, reply_status_name(reply.status),
                       command_type_name(c->type), (int)reply.text.len,
                       reply.text.len ? (const char *)reply.text.data : "");
    arena_close(&arena);
    return rc;
}

static const struct catalogue *catalogue_at(const struct offline *o, size_t shard)
{
    return machine_catalogue(o->shards[shard].machine);
}

/* After a salvage, shard 0 may be the one that is behind. */
static enum error_code spread_catalogue(struct offline *o, struct error *err)
{
    const struct catalogue *newest = catalogue_at(o, 0);
    for (size_t i = 1; i < o->n_shards; i++) {
        if (catalogue_at(o, i)->version > newest->version)
            newest = catalogue_at(o, i);
    }
    if (!newest->schema)
        return error_set(err, ERR_NOT_FOUND, "no shard has a schema: the cluster has never served");
    struct buf whole = {0};
    enum error_code rc = ERR_OK;
    catalogue_encode(newest, &whole);
    struct command sync = {.type = COMMAND_SEGMENT_SYNC, .content = buf_bytes(&whole)};
    for (shard_id i = 0; i < o->n_shards && rc == ERR_OK; i++) {
        if (catalogue_at(o, i)->version < newest->version)
            rc = demand(o, i, &sync, err);
    }
    buf_free(&whole);
    return rc;
}

static enum error_code align_catalogues(struct offline *o, struct error *err)
{
    enum error_code rc = spread_catalogue(o, err);
    if (rc != ERR_OK || catalogue_at(o, 0)->rules >= RULES_SERVED)
        return rc;
    struct command rules = {
        .type = COMMAND_RULES, .rules = RULES_SERVED, .catalogue = catalogue_at(o, 0)->version};
    rc = demand(o, 0, &rules, err);
    return rc == ERR_OK ? spread_catalogue(o, err) : rc;
}

/* The new map has no split under way. */
static enum error_code void_split(struct offline *o, shard_id shard, struct error *err)
{
    const struct machine_split *s = machine_split(o->shards[shard].machine);
    Oneid__V1__SplitStep step = {GENERATED(split_step), .split = s->id,
                                 .kind = ONEID__V1__SPLIT_STEP_KIND__SPLIT_VOID};
    struct buf packed = {0};
    if (s->step != ONEID__V1__SPLIT_STEP_KIND__SPLIT_READY)
        return ERR_OK;
    generated_pack(&step.base, &packed);
    enum error_code rc = demand(
        o, shard, &(struct command){.type = COMMAND_SPLIT, .content = buf_bytes(&packed)}, err);
    buf_free(&packed);
    return rc;
}

enum error_code offline_put_map(struct offline *o, const struct cluster_map *map, struct error *err)
{
    struct buf encoded = {0}, change = {0};
    cluster_map_encode(map, &encoded);
    map_change_encode(&(struct map_change){.op = MAP_CHANGE_RESTORE, .map = buf_bytes(&encoded)},
                      &change);
    enum error_code rc =
        demand(o, 0, &(struct command){.type = COMMAND_MAP, .content = buf_bytes(&change)}, err);
    buf_free(&encoded);
    buf_free(&change);
    return rc;
}

static bool has_automations(const struct catalogue *c)
{
    for (size_t i = 0; i < c->n_traits; i++) {
        if (segment_automation(c->traits[i].segment).len > 0)
            return true;
    }
    return false;
}

bool offline_holds(const struct offline *o, const struct refounding *r)
{
    return !epoch_is_rehearsal(r->map->epoch) &&
           (r->has_later_posts || has_automations(catalogue_at(o, 0)) ||
            machine_has_models(o->shards[0].machine) ||
            machine_schema(o->shards[0].machine)->campaign_steps);
}

/* If the list of bookmarks has no room for the hold, it has none for a gateway's lease either. */
static enum error_code hold_automations(struct offline *o, struct error *err)
{
    struct command c = {.type = COMMAND_BOOKMARKS, .name = bytes_of_str(AUTOMATIONS_BOOKMARK)};
    struct arena arena = {0};
    struct bookmark_row row;
    struct reply reply;
    offline_ask(o, 0, &c, &arena, &reply);
    struct reader rows = reader_of(reply.rows);
    c.type = COMMAND_BOOKMARK_SET;
    c.version = bookmark_row_next(&rows, &row) ? row.version : 0;
    c.content = bytes_of_str(HOLD_RESTORED_VALUE);
    arena_close(&arena);
    enum error_code rc = demand(o, 0, &c, err);
    return rc == ERR_TOO_LARGE ? ERR_OK : rc;
}

/* The nodes begin without copies, and get only the versions that shard 0 has. */
static enum error_code align_tables(struct offline *o, struct error *err)
{
    struct command c = {.type = COMMAND_TABLES_VERSION,
                        .tables = state_tables_of_rows(o->shards[0].machine).newest,
                        .forever = true};
    enum error_code rc = ERR_OK;
    for (shard_id i = 0; i < o->n_shards && rc == ERR_OK; i++) {
        if (machine_tables_version(o->shards[i].machine) != c.tables)
            rc = demand(o, i, &c, err);
    }
    return rc;
}

enum error_code offline_refound(struct offline *o, const struct refounding *r, struct error *err)
{
    enum error_code rc = align_catalogues(o, err);
    for (shard_id i = 0; i < o->n_shards && rc == ERR_OK; i++)
        rc = void_split(o, i, err);
    if (rc == ERR_OK && r->is_salvage)
        rc = offline_cross_check(o, true, r->on_finding, r->ctx, err);
    if (rc == ERR_OK)
        rc = offline_settle(o, err);
    if (rc == ERR_OK)
        rc = erased_apply(r->erased, o, r->on_erased, r->ctx, err);
    if (rc == ERR_OK && offline_holds(o, r))
        rc = hold_automations(o, err);
    if (rc == ERR_OK)
        rc = align_tables(o, err);
    if (rc == ERR_OK)
        rc = offline_put_map(o, r->map, err);
    return rc == ERR_OK ? offline_error(o, err) : rc;
}
