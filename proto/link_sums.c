#include <proto/link_sums.h>

#include <base/hash.h>

#include <string.h>

enum { LANES = 5, CELL_BYTES = LANES * 8 };
/* A link has one cell in each part. */
enum { PARTS = 3, PART_BITS = 15, CELLS = PARTS << PART_BITS, TABLE_BYTES = CELLS * CELL_BYTES };

/* The last lane of a single link is the hash of the others. An entry has all lanes negated. */
struct cell {
    uint64_t lane[LANES];
};

static struct cell load(const uint8_t *p)
{
    struct cell c;
    for (size_t i = 0; i < LANES; i++)
        c.lane[i] = bytes_load_u64(p + 8 * i);
    return c;
}

static void add_at(uint8_t *p, struct cell c)
{
    for (size_t i = 0; i < LANES; i++)
        bytes_store_u64(p + 8 * i, bytes_load_u64(p + 8 * i) + c.lane[i]);
}

static struct cell negated(struct cell c)
{
    for (size_t i = 0; i < LANES; i++)
        c.lane[i] = 0 - c.lane[i];
    return c;
}

static uint64_t hash_of(struct cell c)
{
    uint64_t hash = 1;
    for (size_t i = 0; i < LANES - 1; i++)
        hash = hash_u64(hash + c.lane[i]);
    return hash;
}

static bool is_holder(struct cell c)
{
    return c.lane[LANES - 1] == hash_of(c);
}

static bool is_zero(struct cell c)
{
    return (c.lane[0] | c.lane[1] | c.lane[2] | c.lane[3] | c.lane[4]) == 0;
}

static void spread(uint8_t *table, struct cell link)
{
    uint64_t hash = is_holder(link) ? link.lane[LANES - 1] : 0 - link.lane[LANES - 1];
    for (size_t part = 0; part < PARTS; part++, hash >>= PART_BITS)
        add_at(table + (part << PART_BITS | (hash & ((1 << PART_BITS) - 1))) * CELL_BYTES, link);
}

static void make_table(struct link_sums *s)
{
    struct buf table = {0};
    if (s->encoded.len == TABLE_BYTES)
        return;
    memset(buf_reserve(&table, TABLE_BYTES), 0, TABLE_BYTES);
    table.len = TABLE_BYTES;
    for (size_t at = 0; at < s->encoded.len; at += CELL_BYTES)
        spread(table.data, load(s->encoded.data + at));
    buf_free(&s->encoded);
    s->encoded = table;
}

static void add_link(struct link_sums *s, struct cell link)
{
    if (s->encoded.len + CELL_BYTES < TABLE_BYTES) {
        for (size_t i = 0; i < LANES; i++)
            buf_put_u64(&s->encoded, link.lane[i]);
        return;
    }
    make_table(s);
    spread(s->encoded.data, link);
}

void link_sums_add(struct link_sums *s, const struct summed_link *l)
{
    struct cell c = {{l->digest, l->check, l->profile, (uint64_t)l->slot << 32 | l->version}};
    c.lane[LANES - 1] = hash_of(c);
    add_link(s, l->is_entry ? negated(c) : c);
}

bool link_sums_merge(struct link_sums *s, struct bytes encoded)
{
    if (encoded.len > TABLE_BYTES || encoded.len % CELL_BYTES != 0)
        return false;
    make_table(s);
    for (size_t at = 0; at < encoded.len; at += CELL_BYTES) {
        if (encoded.len == TABLE_BYTES)
            add_at(s->encoded.data + at, load(encoded.data + at));
        else
            spread(s->encoded.data, load(encoded.data + at));
    }
    return true;
}

/* False: the cell has more than one link. */
static bool take_link(struct cell c, struct summed_link *out)
{
    bool is_entry = !is_holder(c);
    if (is_entry)
        c = negated(c);
    *out = (struct summed_link){.digest = c.lane[0],
                                .check = c.lane[1],
                                .profile = c.lane[2],
                                .slot = (slot_id)((c.lane[3] >> 32) % SLOT_COUNT),
                                .version = (uint32_t)c.lane[3],
                                .is_entry = is_entry};
    return is_holder(c);
}

/* Each link that is taken out may leave another alone in its cell. */
bool link_sums_drain(struct link_sums *s, void (*cb)(void *ctx, const struct summed_link *l),
                     void *ctx)
{
    size_t taken = 0;
    make_table(s);
    for (;;) {
        size_t before = taken, mixed = 0;
        for (size_t at = 0; at < TABLE_BYTES; at += CELL_BYTES) {
            struct cell c = load(s->encoded.data + at);
            struct summed_link link;
            if (is_zero(c))
                continue;
            if (taken == CELLS || !take_link(c, &link)) {
                mixed++;
                continue;
            }
            spread(s->encoded.data, negated(c));
            taken++;
            cb(ctx, &link);
        }
        if (taken == before)
            return mixed == 0;
    }
}

void link_sums_free(struct link_sums *s)
{
    buf_free(&s->encoded);
}
