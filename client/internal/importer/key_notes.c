#include <importer/key_notes.h>

#include <base/arena_must.h>
#include <base/coded.h>
#include <base/hash.h>
#include <oneid/segments.h>
#include <oneid/v1/feeds.pb-c.h>
#include <proto/bookmark.h>
#include <proto/generated.h>

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <sys/random.h>

enum { SHOWN_MAX = 40, ATTEMPTS = 20 };

/* --- a mapping's key --- */

struct key_text {
    uint64_t hash; /* a sum, so that the order of the mapping's lines does not matter */
    struct buf shown;
};

static void add_name(struct key_text *k, const char *name, uint64_t seed)
{
    if (k->shown.len > 0 && k->shown.len + 2 < SHOWN_MAX)
        buf_put(&k->shown, ", ", 2);
    if (k->shown.len + strlen(name) <= SHOWN_MAX)
        buf_put(&k->shown, name, strlen(name));
    for (; *name; name++)
        seed = hash_u64(seed + (uint64_t)tolower((uint8_t)*name));
    k->hash += seed;
}

static void add_column(struct key_text *k, const struct column *c)
{
    uint64_t seed =
        hash64_seed(bytes_of_str(c->target), hash64(bytes_of_str(column_role_name(c->role))));
    for (size_t i = 0; i < c->n_parts; i++)
        add_name(k, c->parts[i], seed + i);
    if (c->n_parts == 0)
        add_name(k, c->constant ? c->constant : c->name, seed);
}

/* A constant that repeats the default of a key's part names the same records as none. */
static bool is_in_key(const struct column_map *m, const struct column *c)
{
    const struct schema *s = m->schema;
    for (const struct schema_event *e = s->events; e < s->events + s->n_events; e++) {
        const struct schema_field *f = schema_any_field_by_name(e, bytes_of_str(c->target));
        if (c->role != COLUMN_FIELD || !f || (e != m->event && !column_map_find(m, COLUMN_EVENT)))
            continue;
        for (size_t i = 0; i < e->n_scopes; i++) {
            if (e->scopes[i].field->id == f->id)
                return !c->constant ||
                       !bytes_equal(bytes_of_str(c->constant), e->scopes[i].fallback);
        }
        if (f->id == e->key)
            return true;
    }
    return c == m->implied_key || c->role == COLUMN_REFUND || c->role == COLUMN_REFUND_OF;
}

static bool brings_ids(const struct column_map *m)
{
    return column_map_counts(m) && !column_map_has_key(m) &&
           (m->n_key > 0 || column_map_find(m, COLUMN_MESSAGE_ID));
}

bool key_notes_map_shares_ids(const struct column_map *m)
{
    return brings_ids(m) && m->message_ids == COLUMN_IDS_UNSAID;
}

static Oneid__V1__FeedKey key_of(const struct column_map *m, bool is_per_table, struct arena *arena)
{
    const struct column *id = column_map_find(m, COLUMN_MESSAGE_ID);
    struct key_text k = {0};
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        if (brings_ids(m) ? c == id : is_in_key(m, c))
            add_column(&k, c);
    }
    for (size_t i = 0; brings_ids(m) && !id && i < m->n_key; i++)
        add_name(&k, m->key[i], 0);
    if (is_per_table || (brings_ids(m) && m->message_ids == COLUMN_IDS_PER_TABLE))
        add_name(&k, "per_table", 1);
    if (m->refunds.match.n > 0)
        add_name(&k, "refunds", 1);
    struct bytes shown =
        arena_must_copy(arena, k.shown.len ? buf_bytes(&k.shown) : bytes_of("-", 1));
    buf_free(&k.shown);
    return (Oneid__V1__FeedKey){GENERATED(feed_key), .hash = k.hash,
                                .columns = binary_of_bytes(shown)};
}

/* --- the notes --- */

/* A hold's `feed` is "", which is no feed's name. */
static uint64_t owner_of(const char *feed, const char *name)
{
    return hash64_seed(bytes_of_str(name), hash64(bytes_of_str(feed)));
}

/* Without `cluster`, the value is empty or no FeedNotes. */
static Oneid__V1__FeedNotes unpack(struct bytes value, struct arena *arena)
{
    struct error err;
    const Oneid__V1__FeedNotes *notes =
        generated_unpack(&oneid__v1__feed_notes__descriptor, value, arena, &err);
    return notes ? *notes : (Oneid__V1__FeedNotes){GENERATED(feed_notes)};
}

static Oneid__V1__FeedKey *find(const Oneid__V1__FeedNotes *notes, uint64_t owner)
{
    for (size_t i = 0; i < notes->n_keys; i++) {
        if (notes->keys[i]->owner == owner)
            return notes->keys[i];
    }
    return NULL;
}

struct noting {
    Oneid__V1__FeedNotes notes; /* `keys` has room for all claims */
    bool replaces;
    bool is_unnoted; /* the feed has applied rows under keys that are not known */
    struct arena arena;
};

static enum error_code note(struct noting *n, const char *name, Oneid__V1__FeedKey key,
                            struct error *err)
{
    Oneid__V1__FeedKey *was = find(&n->notes, key.owner);
    if (was && was->hash != key.hash && !n->replaces)
        return error_set(err, ERR_CONFLICT,
                         CODED(key_columns_changed,
                               "the key of '%s' was '%.*s' and is now '%.*s', so rows would count "
                               "twice; change it back, or read about --new-key in "
                               "docs/reference/feed-operations.md"),
                         name, (int)was->columns.len, (const char *)was->columns.data,
                         (int)key.columns.len, (const char *)key.columns.data);
    if (!was)
        was = n->notes.keys[n->notes.n_keys++] = arena_must(&n->arena, sizeof key);
    *was = key;
    return ERR_OK;
}

static bool has_key_of_hold(struct noting *n, const struct key_notes_plan *plan, const char *hold)
{
    const Oneid__V1__FeedKey *noted = find(&n->notes, owner_of("", hold));
    for (size_t i = 0; noted && i < plan->n_claims; i++) {
        const struct column_map *m = plan->claims[i].map;
        if (strcmp(m->hold, hold) == 0 && key_of(m, false, &n->arena).hash == noted->hash)
            return true;
    }
    return false;
}

/* --- message ids --- */

/* The pattern of the cluster file's table that has this note, or NULL. */
static const char *table_of(const struct cluster_config *config, const Oneid__V1__FeedKey *key)
{
    for (size_t i = 0; i < config->n_feeds; i++) {
        const struct cluster_feed *f = &config->feeds[i];
        for (size_t k = 0; k < f->n_tables; k++) {
            if (owner_of(f->name, f->tables[k].name) == key->owner)
                return f->tables[k].name;
        }
    }
    return NULL;
}

static bool notes_any_claim(const Oneid__V1__FeedNotes *notes, const struct key_notes_plan *plan)
{
    for (size_t i = 0; i < plan->n_claims; i++) {
        if (find(notes, owner_of(plan->claims[i].feed, plan->claims[i].table)))
            return true;
    }
    return false;
}

static enum error_code ask_for_ids(const struct key_notes_claim *c, struct error *err)
{
    return error_set(
        err, ERR_CONFLICT,
        CODED(message_ids_unsaid,
              "rows of '%s' may have come in before, and would count twice; if so, add "
              "'message_ids: shared' to its mapping, else 'message_ids: per_table'"),
        c->table);
}

/* A table keeps the ids that it has had, and a new one gets its own. */
static enum error_code choose_ids(struct noting *n, const struct key_notes_plan *plan,
                                  struct key_notes_claim *c, struct error *err)
{
    const uint64_t plain = key_of(c->map, false, &n->arena).hash;
    const Oneid__V1__FeedKey *own = find(&n->notes, owner_of(c->feed, c->table));
    c->is_per_table = !own || (!own->shares_ids && own->hash != plain);
    if (!own && n->is_unnoted)
        return ask_for_ids(c, err);
    for (size_t i = 0; i < n->notes.n_keys; i++) {
        const Oneid__V1__FeedKey *key = n->notes.keys[i];
        const char *table = key->shares_ids ? table_of(plan->config, key) : NULL;
        const bool is_other = table && strcmp(table, c->table) != 0;
        if (!own && !is_other && key->shares_ids && key->hash == plain)
            return ask_for_ids(c, err);
        if (is_other && !c->is_per_table)
            return error_set(
                err, ERR_CONFLICT,
                CODED(
                    message_ids_collide,
                    "'%s' and '%s' may share ids; give one 'message_ids: per_table' "
                    "and run oneid-feed --new-key, or if no id is in both, 'message_ids: shared'"),
                c->table, table);
    }
    return ERR_OK;
}

static bool leaves_ids_open(const struct key_notes_claim *c)
{
    return c->feed && key_notes_map_shares_ids(c->map);
}

/* --- halts --- */

static uint64_t owner_of_halt(const struct key_notes_halt *halt)
{
    return owner_of(halt->feed, "") + (uint64_t)halt->partition;
}

/* Halts must not push keys out. */
static void note_halt(struct noting *n, const struct key_notes_halt *halt)
{
    const Oneid__V1__FeedKey key = {GENERATED(feed_key), .owner = owner_of_halt(halt),
                                    .hash = halt->files + (uint64_t)halt->offset,
                                    .columns = binary_of_bytes(bytes_of_str(halt->reason))};
    n->replaces = true;
    if (protobuf_c_message_get_packed_size(&n->notes.base) < BOOKMARK_VALUE_MAX / 2)
        (void)note(n, "", key, &(struct error){0});
}

/* --- claims --- */

/* Two tables of one hold may name their columns differently. So a feed's table meets its hold's
 * note only once, and it is enough if one table of the feed has that key. */
static enum error_code note_claim(struct noting *n, const struct key_notes_plan *plan,
                                  struct key_notes_claim *c, struct error *err)
{
    if (!column_map_counts(c->map))
        return ERR_OK;
    if (leaves_ids_open(c) && choose_ids(n, plan, c, err) != ERR_OK)
        return err->code;
    Oneid__V1__FeedKey of_hold = key_of(c->map, c->is_per_table, &n->arena), of_table = of_hold;
    of_hold.owner = owner_of("", c->map->hold);
    of_table.owner = c->feed ? owner_of(c->feed, c->table) : of_table.hash;
    of_table.shares_ids = key_notes_map_shares_ids(c->map) && !c->is_per_table;
    bool is_known = c->feed && !n->replaces &&
                    (find(&n->notes, of_table.owner) || has_key_of_hold(n, plan, c->map->hold));
    if ((c->feed || of_table.shares_ids) && note(n, c->table, of_table, err) != ERR_OK)
        return err->code;
    return c->map->hold[0] && !is_known ? note(n, c->map->hold, of_hold, err) : ERR_OK;
}

static bool has_feed(const struct cluster_config *config, struct bytes name)
{
    size_t i = 0;
    while (i < config->n_feeds && !bytes_equal(bytes_of_str(config->feeds[i].name), name))
        i++;
    return i < config->n_feeds;
}

/* A row's position includes its feed's name. A reader's note has that name, and its topic's hash.
 */
static enum error_code note_reader(struct noting *n, const struct key_notes_plan *plan,
                                   struct error *err)
{
    const struct cluster_feed *feed = plan->reader;
    const Oneid__V1__FeedKey own = {GENERATED(feed_key), .owner = owner_of("/", feed->name),
                                    .hash = owner_of("/", feed->topic),
                                    .columns = binary_of_bytes(bytes_of_str(feed->name))};
    Oneid__V1__FeedKey *noted = find(&n->notes, own.owner);
    for (size_t i = 0; !noted && feed->from_start && !n->replaces && i < n->notes.n_keys; i++) {
        const struct bytes name = bytes_of_binary(n->notes.keys[i]->columns);
        if (n->notes.keys[i]->hash == own.hash && !has_feed(plan->config, name))
            return error_set(err, ERR_CONFLICT,
                             CODED(feed_renamed,
                                   "the feed '%.*s' has read this topic, so its rows without a key "
                                   "would count twice; use that name, or `from: now`, or read "
                                   "about --new-key in docs/reference/feed-operations.md"),
                             (int)name.len, (const char *)name.data);
    }
    if (!noted)
        noted = n->notes.keys[n->notes.n_keys++] = arena_must(&n->arena, sizeof own);
    *noted = own;
    return ERR_OK;
}

/* Replaces `notes->value` by its next one. */
static enum error_code merge(const struct key_notes_plan *plan, struct key_notes *notes,
                             struct error *err)
{
    struct noting n = {.replaces = plan->replaces};
    enum error_code rc = ERR_OK;
    n.notes = unpack(buf_bytes(&notes->value), &n.arena);
    Oneid__V1__FeedKey **keys =
        arena_must(&n.arena, (n.notes.n_keys + 2 * plan->n_claims + 1) * sizeof(void *));
    for (size_t i = 0; i < n.notes.n_keys; i++)
        keys[i] = n.notes.keys[i];
    n.notes.keys = keys;
    if (!n.notes.cluster && notes->value.len > 0) { /* a user's program has that bookmark */
        notes->cluster = 0;
        arena_close(&n.arena);
        return ERR_OK;
    }
    if (!n.notes.cluster && getrandom(&n.notes.cluster, sizeof(uint64_t), 0) != sizeof(uint64_t))
        rc = error_set_sys(err, ERR_UNAVAILABLE, errno, "getrandom");
    n.is_unnoted = plan->has_run && !notes_any_claim(&n.notes, plan);
    for (size_t i = 0; rc == ERR_OK && i < 2 * plan->n_claims; i++) {
        struct key_notes_claim *c = &plan->claims[i % plan->n_claims];
        if (leaves_ids_open(c) == (i >= plan->n_claims)) /* last, since they depend on the others */
            rc = note_claim(&n, plan, c, err);
    }
    if (rc == ERR_OK && plan->reader)
        rc = note_reader(&n, plan, err);
    if (plan->halt)
        note_halt(&n, plan->halt);
    if (plan->mark)
        rc = note(&n, "",
                  (Oneid__V1__FeedKey){GENERATED(feed_key), .owner = plan->list + plan->mark,
                                       .hash = plan->mark},
                  err);
    for (; n.notes.n_keys > 0 &&
           protobuf_c_message_get_packed_size(&n.notes.base) > BOOKMARK_VALUE_MAX;
         n.notes.n_keys--)
        n.notes.keys++;
    notes->cluster = n.notes.cluster;
    buf_reset(&notes->value);
    generated_pack(&n.notes.base, &notes->value);
    arena_close(&n.arena);
    return rc;
}

/* `code`: the cluster's last answer. */
static enum error_code try_claim(struct oneid_client *client, const struct key_notes_plan *plan,
                                 struct key_notes *out, enum oneid_code *code, struct error *err)
{
    struct oneid_result *read =
        oneid_wait(oneid_bookmarks(client, FEED_NOTES_BOOKMARK, plan->deadline_ms));
    const struct oneid_bookmarks *all = oneid_result_bookmarks(read);
    const struct oneid_bookmark *b = all && all->n_bookmarks > 0 ? all->bookmarks[0] : NULL;
    struct bytes stored = b ? bytes_of(b->value.data, b->value.len) : bytes_of("", 0);
    *code = oneid_result_code(read);
    buf_reset(&out->value);
    buf_put(&out->value, stored.data, stored.len);
    enum error_code rc = *code == ONEID_OK ? merge(plan, out, err) : ERR_OK;
    if (rc == ERR_OK && *code == ONEID_OK && !plan->is_trial &&
        !bytes_equal(stored, buf_bytes(&out->value))) {
        struct oneid_str value = {(const char *)out->value.data, out->value.len};
        struct oneid_result *r = oneid_wait(oneid_bookmark_set(
            client, FEED_NOTES_BOOKMARK, value, b ? b->version : 0, plan->deadline_ms));
        *code = oneid_result_code(r);
        oneid_result_free(r);
    }
    oneid_result_free(read);
    return rc;
}

enum error_code key_notes_claim(struct oneid_client *client, const struct key_notes_plan *plan,
                                struct key_notes *out, struct error *err)
{
    enum oneid_code code = ONEID_ERR_CONFLICT;
    for (int i = 0; i < ATTEMPTS && code == ONEID_ERR_CONFLICT; i++) {
        if (try_claim(client, plan, out, &code, err) != ERR_OK)
            return err->code;
    }
    if (code == ONEID_OK && out->cluster)
        return ERR_OK;
    const bool has_no_notes =
        code == ONEID_OK || code == ONEID_ERR_DENIED || code == ONEID_ERR_INVALID;
    for (size_t i = 0; has_no_notes && i < plan->n_claims; i++) {
        if (leaves_ids_open(&plan->claims[i]))
            return ask_for_ids(&plan->claims[i], err);
    }
    if (code == ONEID_OK)
        return ERR_OK;
    /* A restricted key, or a cluster with 128 other bookmarks, goes on without notes. */
    buf_reset(&out->value);
    out->cluster = 0;
    return has_no_notes && !plan->replaces
               ? ERR_OK
               : error_set(err, ERR_UNAVAILABLE, "the cluster's notes of keys: %s",
                           oneid_code_text(code));
}

void key_notes_find_halt(const struct key_notes *notes, struct key_notes_halt *halt)
{
    struct arena arena = {0};
    const Oneid__V1__FeedNotes all = unpack(buf_bytes(&notes->value), &arena);
    const Oneid__V1__FeedKey *key = find(&all, owner_of_halt(halt));
    halt->reason[0] = '\0';
    if (key && key->columns.len > 0) {
        halt->offset = (int64_t)(key->hash - halt->files); /* of no message, after an edit */
        (void)snprintf(halt->reason, sizeof halt->reason, "%.*s", (int)key->columns.len,
                       (const char *)key->columns.data);
    }
    arena_close(&arena);
}

size_t key_notes_find_marks(const struct key_notes *notes, uint64_t list, uint64_t *marks,
                            size_t max)
{
    struct arena arena = {0};
    size_t n = 0;
    const Oneid__V1__FeedNotes all = unpack(buf_bytes(&notes->value), &arena);
    for (size_t i = 0; i < all.n_keys && n < max; i++) {
        if (all.keys[i]->owner == list + all.keys[i]->hash)
            marks[n++] = all.keys[i]->hash;
    }
    arena_close(&arena);
    return n;
}
