#include <core/membership/members.h>

#include <base/hash.h>
#include <cluster/generation.h>

#include <inttypes.h>

/* A hello, little-endian:
 *   u8 version | u64 cluster_id | u64 digest | varint node | varint folder | u8 state
 *   | varint n | n × (varint node, varint founder, varint newest folder)
 *   | u32 generation | u64 plan; left out in generation 0 unless more follows
 * The record in the log has the same format. */
enum { HELLO_VERSION = 2 };

uint64_t replica_id_of(folder_id folder, node_id node, uint32_t since)
{
    uint64_t number = folder;
    if (since) {
        uint64_t both[2] = {folder, since};
        number = hash64(bytes_of(both, sizeof both));
    }
    return number << REPLICA_NODE_BITS | node;
}

struct member *members_add(struct members *m, node_id node)
{
    struct member *there = members_find(m, node);
    if (there || m->n == CLUSTER_NODES_MAX)
        return there;
    m->list[m->n] = (struct member){.node = node};
    return &m->list[m->n++];
}

void members_init(struct members *m, const struct cluster_map *map, node_id self, folder_id folder)
{
    *m = (struct members){.cluster_id = map->cluster_id,
                          .digest = cluster_map_digest(map),
                          .generation = generation_of_epoch(map->epoch),
                          .self = self,
                          .rules = RULES_OLDEST};
    struct member *own = members_add(m, self);
    own->folder = own->founder = folder;
    own->newest_rules = RULES_NEWEST;
    for (size_t i = 0; i < map->n_nodes; i++)
        (void)members_add(m, map->nodes[i].id);
    m->is_unsaved = true;
}

struct member *members_find(struct members *m, node_id node)
{
    for (size_t i = 0; i < m->n; i++) {
        if (m->list[i].node == node)
            return &m->list[i];
    }
    return NULL;
}

const struct member *members_self(const struct members *m)
{
    return &m->list[0];
}

void members_put_hello(const struct members *m, struct buf *out)
{
    buf_put_u8(out, HELLO_VERSION);
    buf_put_u64(out, m->cluster_id);
    buf_put_u64(out, m->digest);
    buf_put_varint(out, m->self);
    buf_put_varint(out, members_self(m)->folder);
    buf_put_u8(out, (uint8_t)m->state);
    buf_put_varint(out, m->n);
    for (size_t i = 0; i < m->n; i++) {
        buf_put_varint(out, m->list[i].node);
        buf_put_varint(out, m->list[i].founder);
        buf_put_varint(out, m->list[i].folder);
    }
    if (m->generation) {
        buf_put_u32(out, m->generation);
        buf_put_u64(out, m->plan);
    }
}

struct member_list {
    uint64_t digest, plan;
    uint32_t generation;
    node_id node;
    folder_id folder;
    enum members_state state;
    size_t n;
    struct {
        node_id node;
        folder_id founder, folder;
    } list[CLUSTER_NODES_MAX];
};

static bool is_folder(uint64_t v)
{
    return v <= UINT64_MAX >> REPLICA_NODE_BITS;
}

node_id members_hello_node(struct bytes hello)
{
    struct reader r = reader_of(hello);
    uint8_t version = reader_u8(&r);
    (void)reader_u64(&r); /* the cluster */
    (void)reader_u64(&r); /* the map's digest */
    uint64_t node = reader_varint(&r);
    return r.ok && version == HELLO_VERSION && node <= UINT16_MAX ? (node_id)node : 0;
}

static enum error_code read_hello(const struct members *m, struct bytes b, struct member_list *h,
                                  struct error *err)
{
    struct reader r = reader_of(b);
    uint8_t version = reader_u8(&r);
    uint64_t cluster = reader_u64(&r);
    h->digest = reader_u64(&r);
    uint64_t node = reader_varint(&r);
    h->folder = reader_varint(&r);
    uint8_t state = reader_u8(&r);
    uint64_t n = reader_varint(&r);
    if (!r.ok || version != HELLO_VERSION || node < 1 || node > UINT16_MAX || h->folder == 0 ||
        !is_folder(h->folder) || state > MEMBERS_JOINER || n > CLUSTER_NODES_MAX)
        return error_set(err, ERR_MALFORMED, "not a hello of a node");
    if (cluster != m->cluster_id)
        return error_set(err, ERR_MISMATCH, "node %" PRIu64 " belongs to another cluster", node);
    h->node = (node_id)node;
    h->state = (enum members_state)state;
    for (h->n = 0; h->n < n; h->n++) {
        uint64_t id = reader_varint(&r), founder = reader_varint(&r), folder = reader_varint(&r);
        if (!r.ok || id < 1 || id > UINT16_MAX || !is_folder(founder) || !is_folder(folder))
            return error_set(err, ERR_MALFORMED, "not a hello of a node");
        h->list[h->n].node = (node_id)id;
        h->list[h->n].founder = founder;
        h->list[h->n].folder = folder;
    }
    if (reader_left(&r) >= sizeof h->generation + sizeof h->plan) {
        h->generation = reader_u32(&r);
        h->plan = reader_u64(&r);
    }
    return ERR_OK; /* further bytes are those of a later release */
}

static bool is_empty(enum members_state state, uint32_t generation)
{
    return state == MEMBERS_FORMING && generation == 0;
}

static enum member_foreign foreign_of(const struct members *m, const struct member_list *h)
{
    if (h->generation == m->generation && (h->generation == 0 || h->plan == m->plan))
        return FOREIGN_NOT;
    if (is_empty(m->state, m->generation))
        return h->state == MEMBERS_FORMING ? FOREIGN_RESTORED : FOREIGN_NOT;
    if (is_empty(h->state, h->generation))
        return FOREIGN_EMPTY;
    if (h->generation == m->generation ||
        (h->generation && m->generation && m->state == MEMBERS_FORMING && h->state == m->state))
        return FOREIGN_PLAN;
    return h->generation < m->generation ? FOREIGN_EARLIER : FOREIGN_LATER;
}

enum member_foreign members_foreign(const struct members *m, struct bytes hello)
{
    struct member_list h = {.n = 0};
    return read_hello(m, hello, &h, NULL) == ERR_OK ? foreign_of(m, &h) : FOREIGN_NOT;
}

const char *members_foreign_text(const struct members *m, enum member_foreign foreign)
{
    switch (foreign) {
    case FOREIGN_EMPTY:
        return "has an empty folder, but a restored cluster begins when all its nodes are "
               "restored: stop it, and restore it by the same plan";
    case FOREIGN_RESTORED:
        return "was restored, but this node's folder is empty: stop this node, and restore it by "
               "the same plan";
    case FOREIGN_PLAN:
        return "was restored by another plan than this node: restore all nodes by one plan";
    case FOREIGN_EARLIER:
        return m->state == MEMBERS_FORMING
                   ? "has a folder from before this node's restore: stop it, and restore it by the "
                     "same plan"
                   : "has a folder from before this cluster's restore: stop it, and start it with "
                     "an empty folder if it is still wanted";
    case FOREIGN_LATER:
        return "is of a later restore than this node's folder: stop this node, and restore it by "
               "that plan, or start it with an empty folder once that cluster serves";
    case FOREIGN_NOT:
        break;
    }
    return "";
}

static folder_id founder_in(const struct member_list *h, node_id node)
{
    for (size_t i = 0; i < h->n; i++) {
        if (h->list[i].node == node)
            return h->list[i].founder;
    }
    return 0;
}

static void set_state(struct members *m, enum members_state state)
{
    m->state = state;
    m->is_unsaved = true;
}

/* A change voids all agreements so far. */
static void set_founder(struct members *m, struct member *of, folder_id founder)
{
    if (of->founder == founder)
        return;
    of->founder = founder;
    m->is_unsaved = true;
    for (size_t i = 0; i < m->n; i++)
        m->list[i].agrees = false;
}

/* Adopts a founder's list: all nodes have agreed to it. */
static void adopt(struct members *m, struct member *from, const struct member_list *h)
{
    for (size_t i = 0; i < m->n; i++) {
        folder_id founder = founder_in(h, m->list[i].node);
        if (founder)
            set_founder(m, &m->list[i], founder);
    }
    from->is_founded = true;
}

static bool is_adopted(const struct members *m)
{
    bool any = false;
    for (size_t i = 0; i < m->n; i++)
        any = any || m->list[i].is_founded;
    return any;
}

static bool agrees(const struct members *m, const struct member_list *h)
{
    for (size_t i = 0; i < m->n; i++) {
        folder_id theirs = founder_in(h, m->list[i].node);
        bool both = theirs != 0 && m->list[i].founder != 0;
        if (m->list[i].node == m->self || m->list[i].node == h->node) {
            if (!both || theirs != m->list[i].founder)
                return false;
        } else if (both && theirs != m->list[i].founder) {
            return false;
        }
    }
    return true;
}

/* An earlier folder of this node had a larger number, because a clock was wrong. A forming folder
 * has promised nothing yet, so it may take a higher number. The new number includes its random
 * bits; otherwise two folders that pass the same one would be the same replica. */
static void renumber_folder(struct members *m, const struct member_list *h)
{
    struct member *own = &m->list[0];
    for (size_t i = 0; i < h->n; i++) {
        if (h->list[i].node == m->self && h->list[i].folder > own->folder) {
            own->folder = h->list[i].folder + 1 + own->folder % (1U << FOLDER_RANDOM_BITS);
            set_founder(m, own, own->folder);
        }
    }
}

static bool knows_joiner(struct members *m, const struct member_list *h)
{
    for (size_t i = 0; i < h->n; i++) {
        const struct member *known = members_find(m, h->list[i].node);
        if (known && known->is_joiner && known->folder == h->list[i].folder)
            return true;
    }
    return false;
}

static void hear_forming(struct members *m, struct member *from, const struct member_list *h)
{
    from->is_joiner = h->state == MEMBERS_JOINER;
    from->is_late = h->state == MEMBERS_FORMING && knows_joiner(m, h);
    if (from->is_joiner)
        return; /* knows nothing of the founders */
    bool founds_others =
        h->state == MEMBERS_FOUNDER && founder_in(h, m->self) != members_self(m)->folder;
    if (founds_others) {
        set_state(m, MEMBERS_JOINER);
        return;
    }
    from->differs = h->digest != m->digest;
    if (from->differs)
        return;
    if (h->state == MEMBERS_FOUNDER) {
        adopt(m, from, h);
        return;
    }
    if (!is_adopted(m))
        set_founder(m, from, from->folder);
    from->agrees = agrees(m, h);
}

/* A founder may have joined because it heard a joiner first. */
static bool is_named_founder(const struct members *m, const struct member_list *h)
{
    return h->state == MEMBERS_FOUNDER && h->digest == m->digest &&
           founder_in(h, m->self) == members_self(m)->folder;
}

/* A foreign node counts as unknown, so that no group adds it. `from` may be NULL. */
static enum error_code refuse_foreign(struct members *m, struct member *from,
                                      const struct member_list *h, struct error *err)
{
    enum member_foreign foreign = foreign_of(m, h);
    if (from && h->node != m->self) {
        from->foreign = foreign;
        from->folder = 0;
        from->agrees = from->is_joiner = from->is_late = from->differs = false;
    }
    return error_set(err, ERR_MISMATCH, "node %u %s", h->node, members_foreign_text(m, foreign));
}

/* An empty folder is never among the founders of a restored cluster. */
static void join_generation(struct members *m, const struct member_list *h)
{
    m->generation = h->generation;
    m->plan = h->plan;
    for (size_t i = 1; i < m->n; i++) /* forgets the nodes of generation 0 */
        m->list[i] = (struct member){.node = m->list[i].node};
    set_state(m, MEMBERS_JOINER);
}

enum error_code members_hear(struct members *m, struct bytes hello, bool is_current, node_id *from,
                             struct error *err)
{
    struct member_list h = {.n = 0};
    enum error_code rc = read_hello(m, hello, &h, err);
    if (rc != ERR_OK)
        return rc;
    *from = h.node;
    struct member *member = members_find(m, h.node);
    if (foreign_of(m, &h) != FOREIGN_NOT)
        return refuse_foreign(m, member, &h, err);
    if (!member || h.node == m->self)
        return ERR_OK;
    member->foreign = FOREIGN_NOT;
    if (h.generation != m->generation) {
        renumber_folder(m, &h);
        join_generation(m, &h);
    }
    if (h.folder < member->folder && (!is_current || m->state == MEMBERS_FORMING))
        return ERR_OK; /* ignores a late hello of a former folder */
    member->folder = h.folder;
    if (m->state == MEMBERS_FORMING) {
        renumber_folder(m, &h);
        hear_forming(m, member, &h);
    } else if (m->state == MEMBERS_JOINER && is_named_founder(m, &h)) {
        adopt(m, member, &h);
        set_state(m, MEMBERS_FOUNDER);
    }
    return ERR_OK;
}

/* True: a cluster exists already. Joining is safe even if this folder is among its founders,
 * because a forming folder has promised nothing. Does not wait for all nodes: once all founders'
 * folders are gone, no node could join while another is down. A restored folder does wait while a
 * founder may be left to list it, because joining deletes its states. Several such folders give
 * theirs up together only if a joiner has a map: without one, perhaps no shard has begun. */
static bool must_join(const struct members *m)
{
    size_t joined = 0, late = 0;
    bool has_begun = false;
    for (size_t i = 1; i < m->n; i++) {
        joined += m->list[i].is_joiner;
        late += m->list[i].is_late;
        has_begun |= m->list[i].is_joiner && m->list[i].has_map;
    }
    bool no_founder = joined + (has_begun ? late : 0) == m->n - 1;
    return joined > 0 && (m->generation == 0 || no_founder) && !is_adopted(m);
}

enum members_state members_form(struct members *m)
{
    bool all_agree = true;
    if (m->state == MEMBERS_FORMING && must_join(m))
        set_state(m, MEMBERS_JOINER);
    for (size_t i = 1; i < m->n; i++)
        all_agree = all_agree && m->list[i].agrees;
    if (m->state == MEMBERS_FORMING && (all_agree || is_adopted(m)))
        set_state(m, MEMBERS_FOUNDER);
    return m->state;
}

bool members_waits_for(const struct members *m, const struct member *of)
{
    return m->state == MEMBERS_FORMING && of->node != m->self && !of->agrees && !of->is_founded &&
           !of->is_joiner;
}

void members_raise_rules(struct members *m, uint32_t rules)
{
    if (rules <= m->rules)
        return;
    m->rules = rules;
    m->is_unsaved = true;
}

uint32_t members_common_rules(const struct members *m)
{
    uint32_t common = UINT32_MAX;
    for (size_t i = 0; i < m->n; i++)
        common = m->list[i].newest_rules < common ? m->list[i].newest_rules : common;
    return common;
}

void members_encode(const struct members *m, struct buf *out)
{
    members_put_hello(m, out);
}

enum error_code members_decode(struct members *m, struct bytes b, struct error *err)
{
    struct member_list h = {.n = 0};
    struct error why;
    if (read_hello(m, b, &h, &why) != ERR_OK || h.node != m->self)
        return error_set(err, ERR_CORRUPT, "the record of the cluster's nodes is damaged");
    m->state = h.state;
    m->generation = h.generation;
    m->plan = h.plan;
    for (size_t i = 0; i < h.n; i++) {
        struct member *of = members_find(m, h.list[i].node);
        if (of) {
            of->founder = h.list[i].founder;
            /* Later folders are not stored, so a leader must not act on these. */
            of->folder = m->state == MEMBERS_FORMING ? h.list[i].folder : 0;
        }
    }
    m->list[0].folder = h.folder;
    m->is_unsaved = false;
    if (m->state == MEMBERS_FORMING)
        m->list[0].founder = h.folder;
    return ERR_OK;
}
