/* The marks of archives: how far each has stored this shard's log, and who writes it.
 *
 * Row 'A': u8 version, varint generation, zigzag first_ms, u8 has_forgotten, then for each archive
 * u64 id, u64 writer, varint index, zigzag restorable_ms, zigzag heard_ms, varint lease_ms, u8
 * flags. */
#include "machine_internal.h"

#include <cluster/rules.h>
#include <oneid/v1/cluster.pb-c.h>
#include <proto/generated.h>

enum { ROW_VERSION = 1, IS_HOLDING = 1, IS_FOLLOWING = 2 };

static const char ROW_KEY[] = "A";

static void put_row(struct machine *m)
{
    const struct machine_archives *all = &m->archives;
    struct buf *row = &m->row;
    buf_reset(row);
    buf_put_u8(row, ROW_VERSION);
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
        buf_put_u8(row, (a->is_holding ? IS_HOLDING : 0) | (a->is_following ? IS_FOLLOWING : 0));
    }
    store_put(m->o.store, bytes_of_str(ROW_KEY), buf_bytes(row));
}

static void take_archive(struct reader *r, struct machine_archive *a)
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
}

void archives_load(struct machine *m)
{
    struct machine_archives *all = &m->archives;
    struct bytes row;
    if (!store_get(m->o.store, bytes_of_str(ROW_KEY), &row) ||
        !machine_knows_row(m, row, ROW_VERSION, "archives"))
        return;
    struct reader r = reader_of(row);
    uint8_t version = reader_u8(&r);
    all->generation = (uint32_t)reader_varint(&r);
    all->first_ms = reader_zigzag(&r);
    all->has_forgotten = reader_u8(&r) != 0;
    while (r.ok && reader_left(&r) > 0 && all->n < ARCHIVES_MAX)
        take_archive(&r, &all->list[all->n++]);
    if (!r.ok || reader_left(&r) > 0 || version != ROW_VERSION)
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
    return place;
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
    }
    buf_reset(&m->row);
    generated_pack(&marked.base, &m->row);
    *out = (struct reply){.status = REPLY_OK, .content = arena_copy(arena, buf_bytes(&m->row))};
    if (out->content.len != m->row.len)
        reply_fail(out, ERR_NOMEM, "no memory for the reply");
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
