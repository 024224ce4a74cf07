#include "cross.h"
#include "erase.h"
#include "import_list.h"
#include "part.h"
#include "peek.h"
#include "holdings.h"
#include "rejudge.h"
#include "row_holds.h"
#include "sent_rows.h"
#include "undo.h"
#include "searched.h"
#include "tables.h"

#include <store/packing.h>

#include <stdlib.h>

enum { STATE_VERSION = 6, STATE_VERSION_FENCED = 7, LAMPORT_BITS = 40, SEQUENCE_MAX = 1023 };
enum { SCRATCH_KEPT = 1 << 20 };

/* --- the 'S' row --- */

/* `written`: the checksum of this entry's writes. The row includes the previous row's digest, so
 * its own digest covers all writes ever made. */
static void put_state(struct machine *m, uint64_t written)
{
    const struct shard_stats *s = &m->counters;
    struct buf *out = &m->row;
    buf_reset(out);
    buf_put_u8(out, m->fence ? STATE_VERSION_FENCED : STATE_VERSION);
    if (m->fence)
        buf_put_u64(out, m->fence);
    buf_put_zigzag(out, m->clock);
    buf_put_varint(out, m->last_lamport);
    buf_put_varint(out, m->last_seq);
    buf_put_varint(out, m->next_handle);
    buf_put_varint(out, m->next_refused);
    buf_put_varint(out, m->barriers);
    buf_put_varint(out, m->erasures);
    buf_put_varint(out, s->profiles);
    buf_put_varint(out, s->identities);
    buf_put_varint(out, s->events);
    buf_put_varint(out, s->merges);
    buf_put_varint(out, s->refused);
    buf_put_varint(out, s->duplicates);
    buf_put_varint(out, s->tombstones);
    buf_put_varint(out, s->dedup_cut);
    buf_put_varint(out, s->counted_apart);
    for (size_t i = 0; i < sizeof s->refused_by / sizeof s->refused_by[0]; i++)
        buf_put_varint(out, s->refused_by[i]);
    buf_put_varint(out, s->crossings.begun);
    buf_put_zigzag(out, s->crossings.open);
    buf_put_u64(out, s->crossings.sum);
    buf_put_u64(out, m->digest);
    buf_put_u64(out, written);
    if (m->buyers_since) /* from RULES_ONE_MODEL */
        buf_put_zigzag(out, m->buyers_since);
    store_put(m->o.store, kind_key(KIND_COUNTERS), buf_bytes(out));
    m->digest = hash64(buf_bytes(out));
    (void)store_take_written(m->o.store); /* the row itself */
}

static bool take_state(struct machine *m, struct bytes value)
{
    struct shard_stats *s = &m->counters;
    struct reader r = reader_of(value);
    uint8_t version = reader_u8(&r);
    if (!machine_knows_row(m, value, STATE_VERSION_FENCED, "counters") || version < STATE_VERSION)
        return false;
    m->fence = version == STATE_VERSION_FENCED ? reader_u64(&r) : 0;
    m->clock = reader_zigzag(&r);
    m->last_lamport = reader_varint(&r);
    m->last_seq = (uint32_t)reader_varint(&r);
    m->next_handle = reader_varint(&r);
    m->next_refused = reader_varint(&r);
    m->barriers = reader_varint(&r);
    m->erasures = reader_varint(&r);
    s->profiles = reader_varint(&r);
    s->identities = reader_varint(&r);
    s->events = reader_varint(&r);
    s->merges = reader_varint(&r);
    s->refused = reader_varint(&r);
    s->duplicates = reader_varint(&r);
    s->tombstones = reader_varint(&r);
    s->dedup_cut = reader_varint(&r);
    s->counted_apart = reader_varint(&r);
    for (size_t i = 0; i < sizeof s->refused_by / sizeof s->refused_by[0]; i++)
        s->refused_by[i] = reader_varint(&r);
    s->crossings.begun = reader_varint(&r);
    s->crossings.open = reader_zigzag(&r);
    s->crossings.sum = reader_u64(&r);
    (void)reader_u64(&r); /* digest and checksum: only input for the next digest */
    (void)reader_u64(&r);
    m->buyers_since = reader_left(&r) > 0 ? reader_zigzag(&r) : 0;
    m->digest = hash64(value);
    return r.ok && reader_left(&r) == 0;
}

/* --- opening --- */

static bool load_flight(void *ctx, struct bytes key, struct bytes value)
{
    struct machine *m = ctx;
    struct reader k = reader_of(key), v = reader_of(value);
    reader_u8(&k);
    one_id id = reader_be64(&k);
    msec_t began = reader_zigzag(&v);
    if (!k.ok || !v.ok || !id)
        machine_damaged(m, "merge in flight");
    else if (!profile_is_foreign(m, id))
        flight_add(&m->flight, id, began);
    return true;
}

static enum error_code load(struct machine *m, struct error *err)
{
    struct bytes value;
    uint32_t rules;
    bool replay_mark;
    /* First: the rules decide all other formats. */
    enum error_code rc = rules_row_load(m, &rules, &replay_mark, err);
    if (rc != ERR_OK)
        return rc;
    split_load(m);
    m->next_handle = m->next_refused = 1;
    if (store_get(m->o.store, kind_key(KIND_COUNTERS), &value) && !take_state(m, value))
        return error_set(err, ERR_CORRUPT, "the machine's counters are damaged");
    store_scan(m->o.store, kind_key(KIND_FLIGHT), load_flight, m);
    rc = segments_load(m, err);
    if (rc != ERR_OK)
        return rc;
    if (!catalogue_set_rules(m->catalogue, rules, m->o.schema))
        return error_set(err, ERR_NOMEM, "no memory for the saved segments");
    m->catalogue->replay_mark = replay_mark;
    import_list_load_decisions(m);
    import_queue_load(m);
    rc = map_row_load(m, err);
    if (rc != ERR_OK)
        return rc;
    tables_load_summary(m);
    watch_rows_load(m);
    followed_load(m);
    tombstones_load(m);
    forgetting_load(m);
    row_holds_load(m);
    archives_load(m);
    tables_version_load(m);
    barrier_load(m);
    (void)store_take_written(m->o.store);
    if (store_error(m->o.store, err) != ERR_OK)
        return store_error(m->o.store, err);
    return machine_error(m, err);
}

/* Each event reads its person's record, and few change it. */
static bool is_record(struct bytes key)
{
    return kind_of_key(key) == KIND_PROFILE;
}

enum error_code machine_open(const struct machine_options *o, struct machine **out,
                             struct error *err)
{
    struct machine *m = calloc(1, sizeof *m);
    *out = NULL;
    if (!m)
        return error_set(err, ERR_NOMEM, "no memory for a machine");
    m->o = *o;
    store_set_hot_rows(o->store, is_record);
    schema_adopt(m);
    arena_init(&m->scratch, 0);
    enum error_code code = load(m, err);
    if (m->error.code == ERR_MISMATCH)
        code = machine_error(m, err);
    if (code != ERR_OK) {
        machine_close(m);
        return code;
    }
    *out = m;
    return ERR_OK;
}

void machine_free_parts(struct machine *m)
{
    flight_close(&m->flight);
    buf_free(&m->imports.imports);
    buf_free(&m->key);
    buf_free(&m->row);
    buf_free(&m->join);
    book_pads_free(&m->pads);
    inbox_desk_free(&m->desk);
    parsed_close(&m->parsed);
    arena_close(&m->scratch);
}

void machine_close(struct machine *m)
{
    if (!m)
        return;
    watch_rows_close(m);
    followed_close(m);
    machine_set_tables(m, NULL);
    catalogue_drop(m->catalogue);
    free(m->map);
    machine_free_parts(m);
    free(m);
}

/* --- shared with the other files --- */

void machine_damaged(struct machine *m, const char *what)
{
    if (m->error.code == ERR_OK)
        error_set(&m->error, ERR_CORRUPT, "damaged row in the shard's state: %s", what);
}

enum error_code machine_error(const struct machine *m, struct error *err)
{
    if (m->error.code != ERR_OK && err)
        *err = m->error;
    return m->error.code;
}

bool machine_owns(const struct machine *m, slot_id slot)
{
    return slot_range_has(m->split.range, slot);
}

static uint64_t lamport_at(const struct machine *m, msec_t time_ms)
{
    uint64_t lamport = time_ms > ONE_ID_EPOCH_MS ? (uint64_t)(time_ms - ONE_ID_EPOCH_MS) : 0;
    return lamport < m->last_lamport ? m->last_lamport : lamport;
}

one_id machine_propose_one_id(const struct machine *m, slot_id slot, msec_t now_ms)
{
    uint64_t lamport = lamport_at(m, now_ms > m->clock ? now_ms : m->clock);
    /* Earlier rules gave out every sequence number. */
    lamport += lamport == m->last_lamport && m->last_seq == ONE_ID_SEQUENCE_PROPOSED;
    if (lamport >> LAMPORT_BITS)
        return 0;
    return lamport << 24 | (one_id)slot << 10 | ONE_ID_SEQUENCE_PROPOSED;
}

one_id machine_new_one_id(struct machine *m, slot_id slot, one_id above)
{
    uint64_t lamport = lamport_at(m, m->clock);
    if (above && lamport <= one_id_lamport(above))
        lamport = one_id_lamport(above) + 1;
    uint32_t seq = 0;
    if (lamport == m->last_lamport) {
        seq = m->last_seq + 1;
        if (seq > SEQUENCE_MAX || (one_id_is_proposed(seq) && machine_rules(m) >= RULES_SPEED)) {
            lamport++;
            seq = 0;
        }
    }
    if (lamport >> LAMPORT_BITS)
        return 0;
    m->last_lamport = lamport;
    m->last_seq = seq;
    m->dirty = true;
    return lamport << 24 | (one_id)slot << 10 | seq;
}

uint64_t machine_new_handle(struct machine *m)
{
    m->dirty = true;
    return m->next_handle++;
}

void reply_fail(struct reply *out, enum error_code code, const char *text)
{
    *out = (struct reply){.status = REPLY_ERROR, .error = code, .text = bytes_of_str(text)};
}

void reply_copy(struct reply *out, struct bytes *field, const struct buf *from, struct arena *arena)
{
    *out = (struct reply){.status = REPLY_OK};
    *field = arena_copy(arena, buf_bytes(from));
    if (field->len != from->len)
        reply_fail(out, ERR_NOMEM, "no memory for the reply");
}

void reply_fail_copy(struct reply *out, enum error_code code, const char *text, struct arena *arena)
{
    *out = (struct reply){
        .status = REPLY_ERROR, .error = code, .text = arena_copy(arena, bytes_of_str(text))};
}

/* --- commands --- */

/* The slot at which a command acts, -1 for one that acts on the shard. */
static int slot_of_command(const struct command *c)
{
    if (c->profile && command_is(c->type, COMMAND_IS_AT_PROFILE))
        return slot_of_one_id(c->profile);
    return command_is(c->type, COMMAND_IS_AT_IDENTITY) ? slot_of_identity(c->ids[0]) : -1;
}

/* A relink may give a displaced identity back to its former. No command may bind or claim one. */
static bool may_name_former(const struct machine *m, const struct command *c, size_t i)
{
    if (c->ids[i].ns != NAMESPACE_FORMER || machine_rules(m) < RULES_IMPORTS)
        return false;
    if (c->type == COMMAND_APPLY)
        return c->is_relink && i == 0;
    if (c->type == COMMAND_ABSORB)
        return i == 0 || c->content.len > 0;
    return c->type == COMMAND_FREEZE || (c->type == COMMAND_CLAIM && i == 1);
}

/* Repeats the decoder's checks that memory safety depends on, for commands built in code. */
static bool is_complete(const struct machine *m, const struct command *c)
{
    if (c->n_ids > EVENT_IDENTITIES_MAX)
        return false;
    for (size_t i = 0; i < c->n_ids; i++) {
        if (c->ids[i].ns == 0 || c->ids[i].value.len == 0 ||
            c->ids[i].value.len > IDENTITY_VALUE_MAX)
            return false;
        if (c->ids[i].ns >= NAMESPACE_FORMER && command_is(c->type, COMMAND_IS_LINKING) &&
            !may_name_former(m, c, i))
            return false;
    }
    return command_has_target(c) && c->name.len <= NAME_MAX_LEN &&
           c->message_id.len <= MESSAGE_ID_MAX && c->source.len <= SOURCE_MAX_LEN;
}

static void fail_for_state(const struct machine *m, struct reply *out)
{
    reply_fail(out, m->error.code,
               m->error.code == ERR_MISMATCH ? "the shard's state is of a later release"
                                             : "the shard's state is damaged");
}

static bool may_run(struct machine *m, const struct command *c, struct reply *out)
{
    if (m->error.code != ERR_OK) {
        fail_for_state(m, out);
        return false;
    }
    if (!is_complete(m, c)) {
        reply_fail(out, ERR_MALFORMED, "a field of the command is missing or too long");
        return false;
    }
    int slot = slot_of_command(c);
    if (slot >= 0 && !machine_owns(m, (slot_id)slot)) {
        *out = (struct reply){.status = REPLY_WRONG_SHARD, .cursor = m->split.forked};
        return false;
    }
    if (!machine_split_admits(&m->split, c, out))
        return false;
    return (c->type != COMMAND_APPLY && c->type != COMMAND_UPDATE) || schema_is_same(m, c, out);
}

static void repair(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out)
{
    (void)arena;
    entry_repair(m, c->ids[0], (struct entry){c->profile, c->version});
    *out = (struct reply){.status = REPLY_OK, .profile = c->profile};
}

static void drop(struct machine *m, const struct command *c, struct arena *arena, struct reply *out)
{
    (void)arena;
    struct profile p;
    *out = (struct reply){.status = REPLY_OK, .profile = c->profile};
    if (!profile_load(m, c->profile, &p) || p.rec.state != PROFILE_REDIRECT)
        return;
    profile_move(m, &p, PROFILE_ABSENT);
    profile_save(m, &p);
}

static void dispatch(struct machine *m, const struct command *c, struct arena *arena,
                     struct reply *out)
{
    static void (*const HANDLERS[COMMAND_TYPE_END])(struct machine *, const struct command *,
                                                    struct arena *,
                                                    struct reply *) = {COMMAND_HANDLERS(WRITE)};
    if (command_is_write(c->type))
        HANDLERS[c->type](m, c, arena, out);
    else
        reply_fail(out, ERR_INVALID, "the command does not write");
}

/* Releases the memory that a command on a very large profile needed. */
static void clear_scratch(struct machine *m)
{
    store_return_values(m->o.store);
    if (m->scratch.used > SCRATCH_KEPT)
        arena_shrink(&m->scratch, SCRATCH_KEPT);
    else
        arena_reset(&m->scratch);
}

/* For the daily activity. Only APPLY and OPEN open a profile, and each of their merges ends one. */
static void tell_changes(const struct machine *m, const struct command *c, uint64_t profiles_before,
                         uint64_t merges_before, struct reply *out)
{
    if (machine_rules(m) < RULES_ACTIVITY || c->type == COMMAND_SPLIT)
        return;
    out->merges = (uint32_t)(m->counters.merges - merges_before);
    out->opened = (c->type == COMMAND_APPLY || c->type == COMMAND_OPEN) &&
                  m->counters.profiles + out->merges > profiles_before;
}

void machine_apply(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                   struct reply *out)
{
    clear_scratch(m);
    if (now_ms > m->clock && c->type != COMMAND_MIRROR) {
        m->clock = now_ms;
        m->dirty = true;
    }
    *out = (struct reply){0};
    if (!may_run(m, c, out))
        return;
    m->table_memo.is_on = true;
    if (m->imports.n_undone > 0)
        undo_first(m, c);
    uint64_t profiles = m->counters.profiles, merges = m->counters.merges;
    m->merged = 0;
    dispatch(m, c, arena, out);
    out->merged = machine_rules(m) >= RULES_ONE_MODEL ? m->merged : 0;
    inbox_desk_clear(m);
    tell_changes(m, c, profiles, merges, out);
    m->table_memo = (struct table_memo){0};
    if (out->status == REPLY_WRONG_SHARD)
        out->cursor = m->split.forked;
    if (m->error.code != ERR_OK)
        fail_for_state(m, out);
}

void machine_prefetch(struct machine *m, const struct command *c, enum store_hint hint)
{
    if (c->profile)
        store_prefetch(m->o.store, key_of_number(m, KIND_PROFILE, c->profile), hint);
    else if (c->n_ids > 0)
        store_prefetch(m->o.store, key_of_identity(m, c->ids[0]), hint);
    if (c->profile &&
        (c->type == COMMAND_APPLY || c->type == COMMAND_UPDATE || c->type == COMMAND_GET))
        store_prefetch(m->o.store, view_key(m, c->profile), hint);
}

void machine_end_entry(struct machine *m)
{
    followed_end_entry(m);
    uint64_t written = store_take_written(m->o.store);
    if (m->dirty || written != 0)
        put_state(m, written);
    m->dirty = false;
}

uint64_t machine_digest(const struct machine *m)
{
    return m->digest;
}

static void on_stats(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                     struct reply *out)
{
    (void)now_ms;
    (void)c;
    struct shard_stats *s = arena_alloc(arena, sizeof *s);
    if (!s) {
        reply_fail(out, ERR_NOMEM, "no memory for the reply");
        return;
    }
    *s = m->counters;
    s->profiles = split_own_share(s->profiles, m->foreign.profiles);
    s->identities = split_own_share(s->identities, m->foreign.identities);
    s->tombstones = split_own_share(s->tombstones, m->foreign.tombstones);
    s->is_pruning = m->split.has_foreign;
    s->merging = m->flight.n;
    s->catalogue = m->catalogue->version;
    s->today = m->today;
    s->disk_bytes = store_disk_bytes(m->o.store);
    s->memtable_bytes = store_active_bytes(m->o.store);
    *out = (struct reply){.status = REPLY_OK, .stats = s, .in_flight = s->merging};
}

static void on_get(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                   struct reply *out)
{
    read_get(m, now_ms ? now_ms : m->clock, c, arena, out);
}

static void on_sweep(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                     struct reply *out)
{
    read_sweep(m, now_ms, c, arena, out);
    out->version = import_list_undoing(m);
    out->catalogue = m->catalogue->version;
}

static void on_refused(struct machine *m, msec_t now_ms, const struct command *c,
                       struct arena *arena, struct reply *out)
{
    (void)now_ms;
    read_refused(m, c, arena, out);
}

static void on_segments(struct machine *m, msec_t now_ms, const struct command *c,
                        struct arena *arena, struct reply *out)
{
    (void)now_ms;
    segments_read(m, c, arena, out);
}

/* The reply shows that this shard has a leader that can serve reads. */
static void on_ping(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                    struct reply *out)
{
    (void)now_ms, (void)c, (void)arena;
    *out = (struct reply){.status = REPLY_OK, .tables = m->tables_version};
}

static void (*const READS[COMMAND_TYPE_END])(struct machine *, msec_t, const struct command *,
                                             struct arena *,
                                             struct reply *) = {COMMAND_HANDLERS(READ)};

void machine_read(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                  struct reply *out)
{
    clear_scratch(m);
    *out = (struct reply){0};
    if (!may_run(m, c, out))
        return;
    if (command_is_read(c->type) && READS[c->type])
        READS[c->type](m, now_ms, c, arena, out);
    else if (c->type == COMMAND_CHECK) /* without a shell: the whole walk at once */
        (void)machine_check(m, NULL, arena, out);
    else
        reply_fail(out, ERR_INVALID, "the command does not read the state");
    if (m->error.code != ERR_OK)
        fail_for_state(m, out);
}

struct catalogue *machine_catalogue(const struct machine *m)
{
    return m->catalogue;
}

msec_t machine_clock(const struct machine *m)
{
    return m->clock;
}

int32_t machine_today(const struct machine *m)
{
    return m->today;
}

uint64_t machine_in_flight(const struct machine *m)
{
    return m->flight.n;
}

uint64_t machine_erasures(const struct machine *m)
{
    return m->erasures;
}
