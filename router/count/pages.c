/* A cursor is numbers in hex, joined by "-". Until a cluster's first split it is
 * "2-<shard>-<position>-<listing>-<check>", and a restored cluster appends "-<generation>". Then it
 * is "3-<slot>-<generation>-<listing>-<check>", and "-<end>-<position>" for each span. If the
 * query reads look-up tables, "t" and the gather's `tables` follow. */
#include "gather_internal.h"

#include <base/hash.h>
#include <cluster/generation.h>

#include <inttypes.h>
#include <stdio.h>

enum { VERSION_FOUNDED = 2, VERSION_SPLIT = 3 };
enum { AT_VERSION, AT_WHERE, AT_POSITION, AT_LISTING, AT_CHECK, HEAD };
enum { AT_GENERATION = AT_POSITION, NUMBERS_MAX = HEAD + 2 * PAGES_SPANS_MAX };

struct numbers {
    uint64_t at[NUMBERS_MAX];
    size_t n;
};

/* --- the way --- */

static shard_id founding_shards(const struct gather *g)
{
    return g->map && g->map->founding_shards ? g->map->founding_shards : g->n_shards;
}

static bool is_split(const struct gather *g)
{
    return g->n_shards > founding_shards(g);
}

shard_id pages_next_shard(const struct gather *g, uint32_t *slot)
{
    if (!is_split(g)) {
        shard_id shard = (shard_id)(*slot * g->n_shards / SLOT_COUNT);
        struct slot_range range = slot_range_at_founding(shard, g->n_shards);
        *slot = (uint32_t)range.first + range.n;
        return shard;
    }
    shard_id shard = g->map->shard_of_slot[*slot];
    while (*slot < SLOT_COUNT && g->map->shard_of_slot[*slot] == shard)
        ++*slot;
    return shard;
}

static uint32_t end_of_shard(const struct gather *g, uint32_t slot)
{
    (void)pages_next_shard(g, &slot);
    return slot;
}

static void aim(struct gather *g)
{
    const struct pages *p = &g->pages;
    uint32_t slot = p->slot;
    g->at = pages_next_shard(g, &slot);
    g->command.cursor = p->n_spans ? p->spans[p->n_spans - 1].position : 0;
}

void pages_rewind(struct gather *g)
{
    g->pages.slot = 0;
    g->pages.n_spans = 0;
    g->at = 0;
    g->command.cursor = 0;
}

enum error_code pages_advance(struct gather *g, uint64_t position)
{
    struct pages *p = &g->pages;
    uint32_t end = end_of_shard(g, p->slot);
    if (p->n_spans > 0 && p->spans[p->n_spans - 1].end == end)
        p->n_spans--;
    if (position == 0)
        p->slot = end;
    else if (p->n_spans < PAGES_SPANS_MAX)
        p->spans[p->n_spans++] = (struct pages_span){end, position};
    else
        return error_set(&g->err, ERR_TOO_OLD,
                         "cursor: its shard has split %d times between pages: begin again",
                         PAGES_SPANS_MAX);
    if (!pages_are_done(p))
        aim(g);
    return ERR_OK;
}

/* --- the cursor --- */

/* Binds a cursor to its query and its own numbers. There is no secret: clients can forge it. */
static uint32_t check_of(const struct gather *g, const struct numbers *c)
{
    uint64_t h = hash_u64(g->digest ^ hash_u64((uint64_t)g->type << 32 | c->at[AT_WHERE]));
    h = hash_u64(hash_u64(h ^ c->at[AT_POSITION]) ^ c->at[AT_LISTING]);
    if (c->at[AT_VERSION] == VERSION_SPLIT)
        h = hash64_seed(bytes_of(c->at + HEAD, (c->n - HEAD) * sizeof *c->at), h);
    return (uint32_t)(g->tables ? hash_u64(h ^ g->tables) : h);
}

static struct numbers numbers_of(const struct gather *g)
{
    const struct pages *p = &g->pages;
    if (!is_split(g))
        return (struct numbers){
            {VERSION_FOUNDED, g->at, g->command.cursor, g->listing, 0, g->generation},
            HEAD + (g->generation != 0)};
    struct numbers c = {{VERSION_SPLIT, p->slot, g->generation, g->listing}, HEAD};
    for (size_t i = 0; i < p->n_spans; i++) {
        c.at[c.n++] = p->spans[i].end;
        c.at[c.n++] = p->spans[i].position;
    }
    return c;
}

struct bytes pages_cursor(struct gather *g)
{
    struct numbers c = numbers_of(g);
    char *text = g->pages.cursor;
    size_t len = 0;
    c.at[AT_CHECK] = check_of(g, &c);
    for (size_t i = 0; i < c.n; i++)
        len += (size_t)snprintf(text + len, PAGES_CURSOR_MAX - len, "%s%0*" PRIx64, i ? "-" : "",
                                i == AT_CHECK ? 8 : 1, c.at[i]);
    if (g->tables)
        len += (size_t)snprintf(text + len, PAGES_CURSOR_MAX - len, "t%" PRIx64, g->tables);
    return bytes_of(text, len);
}

static bool parse_numbers(struct bytes text, struct numbers *out)
{
    size_t digits = 0;
    *out = (struct numbers){.n = 1};
    for (const uint8_t *p = text.data; p < text.data + text.len; p++) {
        bool is_decimal = *p >= '0' && *p <= '9';
        if (*p == '-' && digits > 0 && out->n < NUMBERS_MAX) {
            out->n++;
            digits = 0;
        } else if ((is_decimal || (*p >= 'a' && *p <= 'f')) && digits++ < 16) {
            uint64_t *number = &out->at[out->n - 1];
            *number = *number << 4 | (uint64_t)(is_decimal ? *p - '0' : *p - 'a' + 10);
        } else {
            return false;
        }
    }
    return digits > 0;
}

static bool parse(struct bytes text, struct numbers *out, uint64_t *tables)
{
    const uint8_t *mark = memchr(text.data, 't', text.len);
    size_t len = mark ? (size_t)(mark - text.data) : text.len;
    if (mark && (!parse_numbers(bytes_of(mark + 1, text.len - len - 1), out) || out->n != 1))
        return false;
    *tables = mark ? out->at[0] : 0;
    if (!parse_numbers(bytes_of(text.data, len), out) || out->n < HEAD)
        return false;
    return out->at[AT_VERSION] == VERSION_FOUNDED
               ? out->n <= HEAD + 1
               : out->at[AT_VERSION] == VERSION_SPLIT && (out->n - HEAD) % 2 == 0;
}

static bool take_founded(struct gather *g, const struct numbers *c)
{
    struct pages *p = &g->pages;
    if (c->at[AT_WHERE] >= founding_shards(g))
        return false;
    struct slot_range range = slot_range_at_founding((shard_id)c->at[AT_WHERE], founding_shards(g));
    p->slot = range.first;
    p->spans[p->n_spans++] =
        (struct pages_span){(uint32_t)range.first + range.n, c->at[AT_POSITION]};
    return true;
}

static bool take_split(struct gather *g, const struct numbers *c)
{
    struct pages *p = &g->pages;
    uint64_t bound = SLOT_COUNT + 1;
    for (size_t i = HEAD; i < c->n; i += 2) {
        if (c->at[i] >= bound)
            return false;
        bound = c->at[i];
        p->spans[p->n_spans++] = (struct pages_span){(uint32_t)bound, c->at[i + 1]};
    }
    p->slot = (uint32_t)c->at[AT_WHERE];
    return c->at[AT_WHERE] < bound && c->at[AT_WHERE] < SLOT_COUNT;
}

static bool is_border(const struct gather *g, uint32_t slot)
{
    return slot == 0 || end_of_shard(g, slot - 1) == slot;
}

static bool fits_layout(const struct gather *g)
{
    for (size_t i = 0; i < g->pages.n_spans; i++)
        if (!is_border(g, g->pages.spans[i].end))
            return false;
    return is_border(g, g->pages.slot);
}

static enum error_code refuse(struct gather *g)
{
    return error_set(&g->err, ERR_INVALID, "cursor: not from an earlier page");
}

enum error_code pages_resume(struct gather *g, struct bytes cursor)
{
    struct numbers c;
    if (!parse(cursor, &c, &g->tables) || (c.at[AT_LISTING] && !gather_has_listings(g)))
        return refuse(g);
    bool is_founded = c.at[AT_VERSION] == VERSION_FOUNDED;
    uint64_t generation = c.at[is_founded ? HEAD : AT_GENERATION];
    if (generation > UINT32_MAX)
        return refuse(g);
    if (generation_check_cursor((uint32_t)generation, g->generation, &g->err) != ERR_OK)
        return g->err.code;
    if (!(is_founded ? take_founded(g, &c) : take_split(g, &c)))
        return refuse(g);
    if (c.at[AT_CHECK] != check_of(g, &c))
        return error_set(
            &g->err, ERR_INVALID,
            CODED(cursor_of_other_query,
                  "cursor: of another query, or a definition that it uses has changed since"));
    if (!fits_layout(g))
        return error_set(&g->err, ERR_UNAVAILABLE,
                         "cursor: from after a split that this router has yet to learn of: retry");
    g->listing = c.at[AT_LISTING];
    g->is_new = false;
    aim(g);
    return ERR_OK;
}
