#include <offline/offline.h>

#include "tables.h"

#include <base/alloc.h>
#include <profiles/split.h>
#include <state/batch.h>

#include <stdlib.h>

struct offline *offline_new(const struct cluster_map *map)
{
    struct offline *o = zalloc_or_abort(sizeof *o + map->n_shards * sizeof *o->shards);
    o->map = map;
    o->n_shards = map->n_shards;
    for (size_t i = 0; i < o->n_shards; i++)
        arena_init(&o->shards[i].scratch, 0);
    return o;
}

void offline_free(struct offline *o)
{
    for (shard_id i = 0; o && i < o->n_shards; i++) {
        offline_close(o, i);
        buf_free(&o->shards[i].written);
        arena_close(&o->shards[i].scratch);
    }
    free(o);
}

static enum error_code shard_error(const struct offline_shard *s, struct error *err)
{
    if (s->tables_error.code != ERR_OK)
        return error_set(err, s->tables_error.code, "%s", s->tables_error.msg);
    enum error_code rc = store_error(s->store, err);
    return rc != ERR_OK ? rc : machine_error(s->machine, err);
}

enum error_code offline_open(struct offline *o, shard_id shard, struct store *store,
                             struct error *err)
{
    return offline_open_as(o, shard, shard, store, err);
}

enum error_code offline_open_as(struct offline *o, shard_id shard, shard_id number,
                                struct store *store, struct error *err)
{
    struct machine_options options = {
        .store = store, .map = o->map, .shard = number, .is_offline = true};
    o->shards[shard].store = store;
    enum error_code rc = machine_open(&options, &o->shards[shard].machine, err);
    if (rc != ERR_OK)
        return rc;
    offline_tables_give(o, &o->shards[shard]);
    return shard_error(&o->shards[shard], err);
}

void offline_close(struct offline *o, shard_id shard)
{
    struct offline_shard *s = &o->shards[shard];
    machine_close(s->machine);
    if (s->store)
        store_close(s->store);
    s->machine = NULL;
    s->store = NULL;
}

/* `answer` gets the encoded replies, and may be NULL. False: the entry is damaged. */
static bool apply_requests(struct offline *o, struct offline_shard *s, struct bytes entry,
                           struct buf *answer)
{
    struct entry_reader r;
    struct bytes body;
    uint32_t items;
    arena_reset(&s->scratch);
    if (!entry_open(entry, &r))
        return false;
    while (entry_next(&r, &items, &body)) {
        struct command *commands;
        size_t n;
        if (command_decode(body, items, &s->scratch, &commands, &n, NULL) != ERR_OK)
            return false;
        for (size_t i = 0; i < n; i++) {
            struct reply reply;
            machine_apply(s->machine, r.time_ms, &commands[i], &s->scratch, &reply);
            /* The one of a restore is its last command that could read rows. */
            if (commands[i].type == COMMAND_TABLES_VERSION && !commands[i].forever)
                offline_tables_give(o, s);
            if (answer)
                reply_encode(&reply, answer);
        }
    }
    machine_end_entry(s->machine);
    if (r.is_slow)
        offline_tables_fill(o, s);
    return r.r.ok;
}

static bool apply_mirrored(struct offline *o, struct offline_shard *s, struct bytes entry)
{
    bool ok = entry.len == 0 || apply_requests(o, s, entry, NULL);
    machine_mirror_applied(s->machine, machine_mirror(s->machine)->applied + 1);
    return ok;
}

/* As in state_apply. Only a salvage has the log of a mirror. */
static bool apply_to_mirror(struct offline *o, struct offline_shard *s, struct bytes entry)
{
    const struct machine_mirror *mirror = machine_mirror(s->machine);
    struct arena arena = {0};
    const struct command *c = entry_mirror(entry, &arena);
    struct reader list = reader_of(c ? c->content : bytes_of(NULL, 0));
    bool ok = c != NULL;
    for (uint64_t i = 0; ok && list.ok && reader_left(&list) > 0 && mirror->is_on; i++) {
        struct bytes inner = reader_bytes(&list);
        if (c->cursor + i == mirror->applied + 1)
            ok = apply_mirrored(o, s, inner);
    }
    arena_close(&arena);
    return ok && list.ok;
}

static enum error_code result_of(const struct offline *o, shard_id shard, bool has_decoded,
                                 struct error *err)
{
    if (!has_decoded)
        return error_set(err, ERR_MALFORMED, "a log entry of shard %u does not decode", shard);
    return shard_error(&o->shards[shard], err);
}

enum error_code offline_apply(struct offline *o, shard_id shard, struct bytes entry,
                              struct error *err)
{
    struct offline_shard *s = &o->shards[shard];
    bool ok =
        entry.len == 0 || (machine_mirror(s->machine)->is_on ? apply_to_mirror(o, s, entry)
                                                             : apply_requests(o, s, entry, NULL));
    return result_of(o, shard, ok, err);
}

enum error_code offline_apply_mirrored(struct offline *o, shard_id shard, struct bytes entry,
                                       struct error *err)
{
    return result_of(o, shard, apply_mirrored(o, &o->shards[shard], entry), err);
}

bool offline_is_past(struct bytes entry, msec_t at_ms)
{
    struct entry_reader r;
    return entry_open(entry, &r) && r.time_ms > at_ms;
}

/* The command is encoded and decoded, so that it does exactly what its replay will do. */
static void ask_write(struct offline *o, struct offline_shard *s, const struct command *c,
                      struct buf *answer)
{
    struct batch *spare = NULL, *b = batch_take(&spare);
    batch_begin_entry(b, o->now_ms);
    batch_add_own(b, c);
    if (b->first && apply_requests(o, s, buf_bytes(&b->entry), answer))
        buf_put_bytes(&s->written, buf_bytes(&b->entry));
    batch_free(b);
}

void offline_ask(struct offline *o, shard_id shard, const struct command *c, struct arena *arena,
                 struct reply *out)
{
    struct offline_shard *s = &o->shards[shard];
    struct command named = *c;
    struct buf answer = {0};
    struct reply *replies;
    size_t n;
    if (command_is(c->type, COMMAND_IS_WHOLE) && machine_split(s->machine)->forked != 0)
        named.slots = COMMAND_SLOTS_ANY;
    c = &named;
    if (command_is_write(c->type)) {
        ask_write(o, s, c, &answer);
    } else {
        machine_read(s->machine, o->now_ms, c, arena, out);
        reply_encode(out, &answer);
    }
    /* A reply may borrow from the machine. Its encoding does not. */
    struct bytes kept = arena_copy(arena, buf_bytes(&answer));
    buf_free(&answer);
    if (kept.data && reply_decode(kept, 1, arena, &replies, &n, NULL) == ERR_OK)
        *out = *replies;
    else
        *out = (struct reply){.status = REPLY_ERROR,
                              .error = ERR_MALFORMED,
                              .text = bytes_of_str("the command or its reply does not decode")};
}

enum error_code offline_error(const struct offline *o, struct error *err)
{
    enum error_code rc = ERR_OK;
    for (size_t i = 0; i < o->n_shards && rc == ERR_OK; i++) {
        if (o->shards[i].machine)
            rc = shard_error(&o->shards[i], err);
    }
    return rc;
}
