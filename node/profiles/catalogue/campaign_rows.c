/* No read scans the store, because a scan walks the whole memtable. So a list is two levels of
 * sorted numbers: its buckets, and the serial numbers in each. A bucket is a day and a range of
 * 1,024 serial numbers.
 *
 *   'p'                              u8 form, and the varints of struct campaigns_head
 *   'p' 'n' name                     u32 serial
 *   'p' 'r' be64 serial              u8 form, Campaign without its text and audience
 *   'p' 't' be64 serial              u8 form, Campaign with only these two
 *   'p' 'v' be64 version             u32 serial; only the last CHANGES_KEPT
 *   'p' 'l' be64 list                u32 buckets
 *   'p' 'l' be64 list, be64 bucket   u32 serials
 *   'p' 'm' month, owner, 0, name    u64 use of a monthly allowance */
#include "campaign_rows.h"

#include <base/arena_must.h>
#include <base/hash.h>
#include <base/iso_time.h>
#include <cluster/generation.h>

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { ROW_VERSION = 1, CHANGES_KEPT = 16384, BUCKET_BITS = 10, DAY_MAX = (1 << 22) - 1 };
enum { PAGE_DEFAULT = 100, PAGE_BYTES = 512 << 10, PAGE_LOOKS = 4096, CURSOR_SIZE = 64 };
enum { BY_NAME = 'n', ROW = 'r', TEXT = 't', BY_VERSION = 'v', LIST = 'l', MONTHLY = 'm' };
enum list { LIST_ALL, LIST_OWNER, LIST_SCOPE, LIST_DRAFTS, LIST_ATTENDED, LISTS };

/* --- keys and rows --- */

static struct bytes key_of(struct machine *m, uint8_t part, struct bytes rest)
{
    buf_reset(&m->key);
    buf_put_u8(&m->key, KIND_CAMPAIGN);
    buf_put_u8(&m->key, part);
    buf_put(&m->key, rest.data, rest.len);
    return buf_bytes(&m->key);
}

static struct bytes key_of_serial(struct machine *m, uint8_t part, uint32_t serial)
{
    (void)key_of(m, part, bytes_of(NULL, 0));
    buf_put_be64(&m->key, serial);
    return buf_bytes(&m->key);
}

static struct bytes key_of_version(struct machine *m, uint64_t version)
{
    (void)key_of(m, BY_VERSION, bytes_of(NULL, 0));
    buf_put_be64(&m->key, version);
    return buf_bytes(&m->key);
}

/* `bucket` 0: the row of the list's buckets. */
static struct bytes key_of_list(struct machine *m, uint64_t list, uint32_t bucket)
{
    (void)key_of(m, LIST, bytes_of(NULL, 0));
    buf_put_be64(&m->key, list);
    if (bucket)
        buf_put_be64(&m->key, bucket);
    return buf_bytes(&m->key);
}

static struct bytes key_of_use(struct machine *m, const Oneid__V1__Campaign *c, const char *name)
{
    (void)key_of(m, MONTHLY, bytes_of(iso_time_date(c->day).text, sizeof "2027-03" - 1));
    buf_put(&m->key, c->owner, strnlen(c->owner, UINT8_MAX));
    buf_put_u8(&m->key, 0);
    buf_put(&m->key, name, strnlen(name, NAME_MAX_LEN));
    return buf_bytes(&m->key);
}

/* Empty: there is no such row. */
static struct bytes get(struct machine *m, struct bytes key)
{
    struct bytes row;
    return store_get(m->o.store, key, &row) ? row : bytes_of(NULL, 0);
}

static void put_serial(struct machine *m, struct bytes key, uint32_t serial)
{
    buf_reset(&m->row);
    buf_put_u32(&m->row, serial);
    store_put(m->o.store, key, buf_bytes(&m->row));
}

/* 0: there is no such row. */
static uint32_t get_serial(struct machine *m, struct bytes key)
{
    struct reader r = reader_of(get(m, key));
    return reader_u32(&r);
}

struct campaigns_head campaign_rows_head(struct machine *m)
{
    struct campaigns_head h = {0};
    const struct bytes row = get(m, kind_key(KIND_CAMPAIGN));
    struct reader r = reader_of(row);
    if (row.len == 0)
        return h;
    (void)reader_u8(&r);
    h.version = reader_varint(&r);
    h.serials = reader_varint(&r);
    h.running = reader_varint(&r);
    if (!machine_knows_row(m, row, ROW_VERSION, "campaigns") || !r.ok)
        machine_damaged(m, "campaigns");
    return h;
}

static void put_head(struct machine *m, const struct campaigns_head *h)
{
    buf_reset(&m->row);
    buf_put_u8(&m->row, ROW_VERSION);
    buf_put_varint(&m->row, h->version);
    buf_put_varint(&m->row, h->serials);
    buf_put_varint(&m->row, h->running);
    store_put(m->o.store, kind_key(KIND_CAMPAIGN), buf_bytes(&m->row));
}

static Oneid__V1__Campaign *get_part(struct machine *m, uint8_t part, uint32_t serial)
{
    struct error err;
    Oneid__V1__Campaign *c = NULL;
    const struct bytes row = get(m, key_of_serial(m, part, serial));
    if (row.len > 0 && machine_knows_row(m, row, ROW_VERSION, "campaign"))
        c = generated_unpack(&oneid__v1__campaign__descriptor, bytes_of(row.data + 1, row.len - 1),
                             &m->scratch, &err);
    if (!c)
        machine_damaged(m, "campaign");
    return c;
}

static void put_part(struct machine *m, uint8_t part, uint32_t serial, Oneid__V1__Campaign c)
{
    buf_reset(&m->row);
    buf_put_u8(&m->row, ROW_VERSION);
    generated_pack(&c.base, &m->row);
    store_put(m->o.store, key_of_serial(m, part, serial), buf_bytes(&m->row));
}

/* A restore rewrites no row, so no kind of restore can leave the pause out. */
static Oneid__V1__Campaign *get_campaign(struct machine *m, uint32_t serial)
{
    Oneid__V1__Campaign *c = get_part(m, ROW, serial);
    if (c && (c->state == CAMPAIGN_SCHEDULED || c->state == CAMPAIGN_RUNNING) &&
        c->generation != generation_of_epoch(m->map->epoch)) {
        c->state = CAMPAIGN_PAUSED;
        c->reason = campaign_text(
            &m->scratch, bytes_of_str(CODED(campaign_pause_restored,
                                            "the cluster was restored; check it, and resume it")));
    }
    return c;
}

static void add_text(struct machine *m, Oneid__V1__Campaign *c)
{
    const Oneid__V1__Campaign *texts = get_part(m, TEXT, c->serial);
    if (texts) {
        c->text = texts->text;
        c->audience = texts->audience;
    }
}

Oneid__V1__Campaign *campaign_rows_find(struct machine *m, struct bytes name)
{
    const uint32_t serial = name.len <= NAME_MAX_LEN ? get_serial(m, key_of(m, BY_NAME, name)) : 0;
    Oneid__V1__Campaign *c = serial ? get_campaign(m, serial) : NULL;
    if (c)
        add_text(m, c);
    return c;
}

uint64_t campaign_rows_used(struct machine *m, const Oneid__V1__Campaign *c, const char *allowance)
{
    struct reader r = reader_of(get(m, key_of_use(m, c, allowance)));
    return reader_u64(&r);
}

void campaign_rows_set_used(struct machine *m, const Oneid__V1__Campaign *c, const char *allowance,
                            uint64_t used)
{
    buf_reset(&m->row);
    buf_put_u64(&m->row, used);
    store_put(m->o.store, key_of_use(m, c, allowance), buf_bytes(&m->row));
}

/* --- lists --- */

/* Owners or scopes with the same hash share a list, and a page tests each campaign. */
static uint64_t list_id(enum list list, const char *text)
{
    return hash_checksum(bytes_of_str(text)) << 3 | list;
}

static uint32_t bucket_of(int32_t day, uint32_t serial)
{
    const uint32_t bounded = day < 1 ? 1 : day > DAY_MAX ? DAY_MAX : (uint32_t)day;
    return bounded << BUCKET_BITS | serial >> BUCKET_BITS;
}

/* Adds a number to a sorted row, or removes it. True: the row is empty afterwards. */
static bool set_number(struct machine *m, struct bytes key, uint32_t number, bool is_in)
{
    const struct bytes before = get(m, key);
    const size_t len = is_in ? before.len + sizeof number : before.len - sizeof number;
    buf_reset(&m->row);
    for (struct reader r = reader_of(before); reader_left(&r) >= sizeof number;) {
        const uint32_t other = reader_u32(&r);
        if (is_in && other > number) {
            buf_put_u32(&m->row, number);
            is_in = false;
        }
        if (other != number)
            buf_put_u32(&m->row, other);
    }
    if (is_in)
        buf_put_u32(&m->row, number);
    assert(m->row.len == len); /* a row was in exactly the lists of its old state */
    if (m->row.len > 0)
        store_put(m->o.store, key, buf_bytes(&m->row));
    else
        store_del(m->o.store, key);
    return m->row.len == 0;
}

static bool is_listed(const Oneid__V1__Campaign *c, enum list list)
{
    return c && c->state != CAMPAIGN_DROPPED && (list != LIST_SCOPE || c->scope[0]) &&
           (list != LIST_DRAFTS || c->state == CAMPAIGN_DRAFT) &&
           (list != LIST_ATTENDED || campaign_is_attended(c));
}

static void set_listed(struct machine *m, const Oneid__V1__Campaign *c, enum list list, bool is_in)
{
    const uint64_t id = list_id(list, list == LIST_OWNER   ? c->owner
                                      : list == LIST_SCOPE ? c->scope
                                                           : "");
    const uint32_t bucket = bucket_of(c->day, c->serial);
    const bool was_empty = get(m, key_of_list(m, id, bucket)).len == 0;
    if (set_number(m, key_of_list(m, id, bucket), c->serial, is_in) != was_empty)
        (void)set_number(m, key_of_list(m, id, 0), bucket, is_in);
}

static bool is_running(const Oneid__V1__Campaign *c)
{
    return c && c->started_ms && c->state < CAMPAIGN_ENDED;
}

void campaign_rows_put(struct machine *m, const Oneid__V1__Campaign *old, Oneid__V1__Campaign *c)
{
    struct campaigns_head h = campaign_rows_head(m);
    assert(c->serial == (old ? old->serial : h.serials + 1));
    assert(h.running >= is_running(old) && h.running <= CAMPAIGNS_RUNNING_MAX);
    /* Only a new version changes the head. */
    assert(c->version == h.version + 1 ||
           (old && c->version == old->version && is_running(c) == is_running(old)));
    /* The day names the month of its reservation. */
    assert(!old || !old->n_reserved || c->state == CAMPAIGN_DROPPED || c->day == old->day);
    for (enum list list = 0; list < LISTS; list++) {
        const bool stays = is_listed(old, list) && is_listed(c, list) && old->day == c->day;
        if (!stays && is_listed(old, list))
            set_listed(m, old, list, false);
        if (!stays && is_listed(c, list))
            set_listed(m, c, list, true);
    }
    if (!old)
        put_serial(m, key_of(m, BY_NAME, bytes_of_str(c->name)), c->serial);
    if (!old || old->edited != c->edited)
        put_part(
            m, TEXT, c->serial,
            (Oneid__V1__Campaign){GENERATED(campaign), .text = c->text, .audience = c->audience});
    if (c->version > h.version) {
        put_serial(m, key_of_version(m, c->version), c->serial);
        if (c->version > CHANGES_KEPT)
            store_del(m->o.store, key_of_version(m, c->version - CHANGES_KEPT));
        put_head(m, &(struct campaigns_head){c->version, h.serials + !old,
                                             h.running + is_running(c) - is_running(old)});
    }
    c->generation = generation_of_epoch(m->map->epoch);
    Oneid__V1__Campaign row = *c;
    row.text = row.audience = NULL;
    put_part(m, ROW, c->serial, row);
}

/* --- pages --- */

struct paging {
    const Oneid__V1__CampaignQuery *query;
    Oneid__V1__CampaignPage *page;
    size_t limit, size, looks;
    /* The cursor. The list goes on below `place`, which is a bucket and a serial number. */
    uint64_t generation, version, place;
};

static bool is_full(const struct paging *p)
{
    return p->page->n_campaigns == p->limit || p->size >= PAGE_BYTES || p->looks >= PAGE_LOOKS;
}

/* `version` 0: any. */
static void offer(struct machine *m, struct paging *p, uint32_t serial, uint64_t version)
{
    const Oneid__V1__CampaignQuery *q = p->query;
    const struct arena_mark mark = arena_mark(&m->scratch);
    Oneid__V1__Campaign *c = get_campaign(m, serial);
    p->looks++;
    if (!campaign_is_within(c, q->scope) || (version && c->version != version) ||
        (q->owner[0] && strcmp(q->owner, c->owner) != 0) || (q->state && q->state != c->state)) {
        arena_rewind(&m->scratch, mark);
        return;
    }
    if (q->changes)
        add_text(m, c);
    p->size += protobuf_c_message_get_packed_size(&c->base);
    p->page->campaigns[p->page->n_campaigns++] = c;
}

static uint32_t number_at(struct bytes row, size_t i)
{
    return bytes_load_u32(row.data + i * sizeof(uint32_t));
}

/* Leaves `place` at 0 if the list has ended. */
static void walk(struct machine *m, struct paging *p, uint64_t list)
{
    const struct bytes buckets = get(m, key_of_list(m, list, 0));
    for (size_t b = buckets.len / sizeof(uint32_t); b-- > 0;) {
        const uint32_t bucket = number_at(buckets, b);
        if (bucket < bucket_of(p->query->first_day, 0))
            break;
        if (bucket > p->place >> 32)
            continue;
        const struct bytes serials = get(m, key_of_list(m, list, bucket));
        for (size_t i = serials.len / sizeof(uint32_t); i-- > 0;) {
            const uint64_t place = (uint64_t)bucket << 32 | number_at(serials, i);
            if (place >= p->place)
                continue;
            if (is_full(p))
                return;
            p->place = place;
            offer(m, p, number_at(serials, i), 0);
        }
    }
    p->place = 0;
}

static uint64_t narrowest_list(const Oneid__V1__CampaignQuery *q)
{
    if (q->owner[0])
        return list_id(LIST_OWNER, q->owner);
    if (q->scope[0])
        return list_id(LIST_SCOPE, q->scope);
    return list_id(q->state == CAMPAIGN_DRAFT               ? LIST_DRAFTS
                   : q->state && q->state != CAMPAIGN_ENDED ? LIST_ATTENDED
                                                            : LIST_ALL,
                   "");
}

/* A new copy lists the attended campaigns or the drafts, and then takes the later changes. */
static void list_changes(struct machine *m, struct paging *p)
{
    const uint64_t version = campaign_rows_head(m).version;
    const uint32_t generation = generation_of_epoch(m->map->epoch);
    p->page->from_start = !p->query->cursor[0] || p->generation != generation ||
                          p->version > version || version - p->version > CHANGES_KEPT;
    if (p->page->from_start) {
        p->generation = generation;
        p->version = version;
        p->place = UINT64_MAX;
    }
    if (p->place)
        walk(m, p, list_id(p->query->state == CAMPAIGN_DRAFT ? LIST_DRAFTS : LIST_ATTENDED, ""));
    while (p->version < version && !is_full(p)) {
        p->version++;
        offer(m, p, get_serial(m, key_of_version(m, p->version)), p->version);
    }
    p->page->more = p->place || p->version < version;
}

static bool read_cursor(char *text, struct paging *p)
{
    uint64_t *const numbers[] = {&p->generation, &p->version, &p->place};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        if (*text++ != 'c')
            return false;
        *numbers[i] = strtoull(text, &text, 10);
    }
    return !*text;
}

enum error_code campaign_rows_list(struct machine *m, const Oneid__V1__CampaignQuery *q,
                                   Oneid__V1__CampaignPage *page, struct error *err)
{
    struct paging p = {
        .query = q,
        .page = page,
        .limit = q->limit     ? q->limit
                 : q->changes ? CAMPAIGNS_PAGE_MAX
                              : PAGE_DEFAULT,
        .place = (uint64_t)bucket_of(q->last_day ? q->last_day : DAY_MAX, CAMPAIGNS_MAX) << 32 |
                 UINT32_MAX};
    if (p.limit > CAMPAIGNS_PAGE_MAX)
        return error_set(err, ERR_INVALID, "limit: at most %d campaigns a page",
                         CAMPAIGNS_PAGE_MAX);
    if (q->cursor[0] && !read_cursor(q->cursor, &p))
        return error_set(err, ERR_INVALID, "cursor: expected that of a page of campaigns");
    page->campaigns = arena_must(&m->scratch, p.limit * sizeof *page->campaigns);
    if (q->changes)
        list_changes(m, &p);
    else
        walk(m, &p, narrowest_list(q));
    if (q->changes || p.place) {
        page->cursor = arena_must(&m->scratch, CURSOR_SIZE);
        (void)snprintf(page->cursor, CURSOR_SIZE, "c%" PRIu64 "c%" PRIu64 "c%" PRIu64, p.generation,
                       p.version, p.place);
    }
    return ERR_OK;
}
