/* The marks of archives: how far each has stored this shard's log, and who writes it.
 *
 * Row 'A': u8 version, varint generation, zigzag first_ms, u8 has_forgotten, then for each archive
 * u64 id, u64 writer, varint index, zigzag restorable_ms, zigzag heard_ms, varint lease_ms, u8
 * flags. Version 2 adds to each: u64 place, zigzag began_ms, zigzag due_ms. */
#include "machine_internal.h"

#include <cluster/rules.h>
#include <oneid/v1/cluster.pb-c.h>
#include <proto/generated.h>

enum { ROW_VERSION = 2, IS_HOLDING = 1, IS_FOLLOWING = 2, HAS_FAILED = 4 };
enum { REPLACED_DAYS = 7 }; /* for so long, an archive that began anew is news */

static void put_row(struct machine *m)
{
    const struct machine_archives *all = &m->archives;
    struct buf *row = &m->row;
    uint8_t version = machine_rules(m) >= RULES_OPERATIONS ? ROW_VERSION : 1;
    buf_reset(row);
    buf_put_u8(row, version);
    buf_put_varint(row, all->generation);
    buf_put_zigzag(row, all->first_ms);
    buf_put_u8(row, all->has_forgotten);
    for (const struct machine_archive *a = all->list; a < all->list + all->n; a++) {
        buf_put_u64(row, a->id);
        buf_put_u64(row, a->writer);
        buf_put_varint(row, a->index);
        buf_put_zigzag(row, a->restorable_ms);
        buf_put_zigzag(row, a->heard_ms);
        buf_put_varint(row, a->lease_ms);
        buf_put_u8(row, (a->is_holding ? IS_HOLDING : 0) | (a->is_following ? IS_FOLLOWING : 0) |
                            (a->has_failed ? HAS_FAILED : 0));
        if (version == 1)
            continue;
        buf_put_u64(row, a->place);
        buf_put_zigzag(row, a->began_ms);
        buf_put_zigzag(row, a->due_ms);
    }
    store_put(m->o.store, kind_key(KIND_ARCHIVES), buf_bytes(row));
}

static void take_archive(struct reader *r, uint8_t version, struct machine_archive *a)
{
    a->id = reader_u64(r);
    a->writer = reader_u64(r);
    a->index = reader_varint(r);
    a->restorable_ms = reader_zigzag(r);
    a->heard_ms = reader_zigzag(r);
    a->lease_ms = (uint32_t)reader_varint(r);
    uint8_t flags = reader_u8(r);
    a->is_holding = flags & IS_HOLDING;
    a->is_following = flags & IS_FOLLOWING;
    a->has_failed = flags & HAS_FAILED;
    a->place = version > 1 ? reader_u64(r) : 0;
    a->began_ms = version > 1 ? reader_zigzag(r) : 0;
    a->due_ms = version > 1 ? reader_zigzag(r) : 0;
}

void archives_load(struct machine *m)
{
    struct machine_archives *all = &m->archives;
    struct bytes row;
    if (!store_get(m->o.store, kind_key(KIND_ARCHIVES), &row) ||
        !machine_knows_row(m, row, ROW_VERSION, "archives"))
        return;
    struct reader r = reader_of(row);
    uint8_t version = reader_u8(&r);
    all->generation = (uint32_t)reader_varint(&r);
    all->first_ms = reader_zigzag(&r);
    all->has_forgotten = reader_u8(&r) != 0;
    while (r.ok && reader_left(&r) > 0 && all->n < ARCHIVES_MAX)
        take_archive(&r, version, &all->list[all->n++]);
    if (!r.ok || reader_left(&r) > 0 || version == 0)
        machine_damaged(m, "marks of archives");
}

/* A mark never goes back, and the parent's indexes may be above the child's. 0 would mean that the
 * archive has nothing. */
void archives_inherit(struct machine *m)
{
    struct machine_archives *all = &m->archives;
    for (struct machine_archive *a = all->list; a < all->list + all->n; a++)
        a->index = a->index != 0;
    if (all->n > 0)
        put_row(m);
}

const struct machine_archives *machine_archives(const struct machine *m)
{
    return &m->archives;
}

msec_t machine_archive_replaced_ms(const struct machine_archives *all,
                                   const struct machine_archive *a)
{
    msec_t newest_ms = 0;
    for (const struct machine_archive *o = all->list; a->place && o < all->list + all->n; o++) {
        if (o == a || o->place != a->place)
            continue;
        if (o->heard_ms > a->heard_ms) /* the place is that one's */
            return 0;
        if (o->heard_ms + o->lease_ms > a->heard_ms) /* it is written too, on another machine */
            continue;
        if (o->began_ms < a->began_ms && o->restorable_ms > newest_ms &&
            (a->heard_ms - o->heard_ms < REPLACED_DAYS * (msec_t)MSEC_PER_DAY ||
             a->heard_ms - a->began_ms < REPLACED_DAYS * (msec_t)MSEC_PER_DAY))
            newest_ms = o->restorable_ms;
    }
    return newest_ms;
}

static struct machine_archive *find(struct machine_archives *all,
                                    const Oneid__V1__ArchiveMark *mark)
{
    for (size_t i = 0; i < all->n && all->generation == mark->generation; i++) {
        if (all->list[i].id == mark->archive)
            return &all->list[i];
    }
    return NULL;
}

/* Takes the place of the archive that has been silent for longest, if none is free. */
static struct machine_archive *add(struct machine *m, const Oneid__V1__ArchiveMark *mark)
{
    struct machine_archives *all = &m->archives;
    struct machine_archive *place = all->list;
    if (all->n == 0 || all->generation != mark->generation)
        *all = (struct machine_archives){.generation = mark->generation, .first_ms = m->clock};
    if (all->n < ARCHIVES_MAX) {
        place += all->n++;
    } else {
        all->has_forgotten = true;
        for (size_t i = 1; i < all->n; i++)
            place = all->list[i].heard_ms < place->heard_ms ? &all->list[i] : place;
    }
    *place = (struct machine_archive){.id = mark->archive, .writer = mark->writer};
    if (machine_rules(m) >= RULES_OPERATIONS)
        place->began_ms = m->clock;
    return place;
}

static void take_troubles(const struct machine *m, struct machine_archive *a,
                          const Oneid__V1__ArchiveMark *mark)
{
    bool has_failed = mark->prune == ONEID__V1__ARCHIVE_PRUNE__ARCHIVE_PRUNE_FAILED;
    if (mark->place != 0)
        a->place = mark->place;
    if (mark->prune == ONEID__V1__ARCHIVE_PRUNE__ARCHIVE_PRUNE_DONE) {
        a->due_ms = 0;
        a->has_failed = false;
    } else if (has_failed || mark->prune == ONEID__V1__ARCHIVE_PRUNE__ARCHIVE_PRUNE_DUE) {
        a->due_ms = a->due_ms ? a->due_ms : m->clock;
        a->has_failed |= has_failed;
    }
}

static void take_mark(struct machine *m, struct machine_archive *a,
                      const Oneid__V1__ArchiveMark *mark)
{
    a->writer = mark->writer;
    a->index = mark->index > a->index ? mark->index : a->index;
    if (mark->restorable_ms > a->restorable_ms)
        a->restorable_ms = mark->restorable_ms;
    a->heard_ms = m->clock;
    a->lease_ms = mark->lease_ms;
    a->is_holding = mark->is_holding;
    a->is_following = mark->is_following;
    if (machine_rules(m) >= RULES_OPERATIONS)
        take_troubles(m, a, mark);
    put_row(m);
}

/* `a` may be NULL. */
static void answer(struct machine *m, const struct machine_archive *a, struct arena *arena,
                   struct reply *out)
{
    Oneid__V1__ArchiveMark mark = {GENERATED(archive_mark)};
    Oneid__V1__Marked marked = {GENERATED(marked), .clock_ms = m->clock,
                                .forgets_from_ms =
                                    m->archives.has_forgotten ? m->archives.first_ms : 0};
    if (a) {
        mark.archive = a->id;
        mark.writer = a->writer;
        mark.index = a->index;
        mark.restorable_ms = a->restorable_ms;
        mark.heard_ms = a->heard_ms;
        mark.lease_ms = a->lease_ms;
        mark.is_holding = a->is_holding;
        mark.is_following = a->is_following;
        marked.mark = &mark;
        marked.replaced_ms = machine_archive_replaced_ms(&m->archives, a);
    }
    buf_reset(&m->row);
    generated_pack(&marked.base, &m->row);
    reply_copy(out, &out->content, &m->row, arena);
}

void archives_mark(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out)
{
    struct error err;
    const Oneid__V1__ArchiveMark *mark = NULL;
    if (rules_require(machine_rules(m), RULES_BACKUP, "a backup", &err) == ERR_OK)
        mark =
            generated_unpack(&oneid__v1__archive_mark__descriptor, c->content, &m->scratch, &err);
    if (!mark) {
        reply_fail_copy(out, err.code, err.msg, arena);
        return;
    }
    struct machine_archive *a = find(&m->archives, mark);
    if (!a && mark->is_claim)
        a = add(m, mark);
    if (a && (a->writer == mark->writer || (mark->is_claim && a->writer == mark->replaces)))
        take_mark(m, a, mark);
    answer(m, a, arena, out);
}
