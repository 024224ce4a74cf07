#include "rejudge.h"
#include "filing.h"

#include <base/hash.h>
#include <cluster/rules.h>
#include <proto/rejudging.h>

enum {
    WAIT_DAYS = 31, /* after an order's last change; a column may stay empty for good */
    PAGE_PEOPLE = 64,
    PAGE_BYTES = 256 << 10,
    READ_BYTES_MAX = 4 << 20
};

bool rejudge_is_due(const struct machine *m, const struct sheet *s)
{
    for (size_t i = 0; i < s->n; i++) {
        if (earning_awaits_row(s->versions[i].v.terms))
            return (int64_t)s->received + WAIT_DAYS >= m->today;
    }
    return false;
}

void rejudge_note(struct machine *m, one_id person)
{
    store_put(m->o.store, key_of_number(m, KIND_AWAITING, person), bytes_of_str("\1"));
}

static bool load_live(struct machine *m, one_id id, struct profile *p)
{
    return machine_owns(m, slot_of_one_id(id)) && profile_load(m, id, p) &&
           p->rec.state == PROFILE_LIVE && p->rec.book;
}

/* --- verdicts --- */

/* The version may have gone or changed since it was listed. */
static void take_verdict(struct machine *m, const struct rejudging_verdict *v)
{
    struct profile p;
    struct sheet was;
    bool has_changed = false;
    if (!load_live(m, v->of.person, &p))
        return;
    profile_load_view(m, &p);
    struct filing f = filing_open(m, &p);
    if (!book_get(&f.book, &(struct sheet){.place.hash = v->of.hash, .kind = SHEET_COUNTS}, &was))
        return;
    struct sheet now = was;
    now.versions = arena_must(&m->scratch, was.n * sizeof *now.versions);
    for (size_t i = 0; i < was.n; i++) {
        struct version *own = &now.versions[i].v;
        now.versions[i] = was.versions[i];
        if (own->digest != v->digest || hash64(own->terms) != v->former)
            continue;
        own->terms = v->terms;
        has_changed = true;
    }
    if (!has_changed)
        return;
    now = sheet_unite(NULL, &now, &m->scratch); /* terms order the copies of a version */
    (void)filing_put(&f, &was, &now);
    f.is_stale = true;
    filing_close(&f, &p);
    emit_view(m, &p);
    profile_save(m, &p);
}

/* --- pages --- */

struct page {
    struct buf items;
    struct rejudging_place last; /* it has all up to here */
    size_t read_bytes;
};

static bool is_full(const struct page *page)
{
    return page->items.len >= PAGE_BYTES || page->read_bytes >= READ_BYTES_MAX;
}

/* Lists the person's sheets behind `page->last`. True: the row of that person must stay. */
static bool list_person(struct machine *m, struct page *page)
{
    const struct sheet_place after = {page->last.ts, page->last.hash};
    const struct arena_mark mark = arena_mark(&m->scratch);
    bool stays = after.ts != INT64_MIN;
    struct profile p;
    struct book b;
    struct sheet_head h;
    struct sheet s;
    page->last.ts = INT64_MAX;
    if (!machine_owns(m, slot_of_one_id(page->last.person)) ||
        !profile_load(m, page->last.person, &p))
        return false;
    if (p.rec.state != PROFILE_LIVE || !p.rec.book || !book_open(m, p.rec.book, &b))
        return p.rec.state == PROFILE_MERGING;
    const struct arena_mark loaded = arena_mark(&m->scratch);
    for (struct book_walk w = book_newer_than(&b, &after); book_next(&w, &h);
         arena_rewind(&m->scratch, loaded)) {
        page->read_bytes += h.all.len;
        if (h.kind == SHEET_PLAIN || !book_read(&b, &h, &s) || !rejudge_is_due(m, &s))
            continue;
        const struct rejudging_place of = {p.id, h.place.ts, h.place.hash};
        for (size_t i = 0; i < s.n; i++) {
            if (earning_awaits_row(s.versions[i].v.terms))
                rejudging_put_item(&page->items, of, s.event, &s.versions[i].v);
        }
        stays = true;
        if (page->items.len >= PAGE_BYTES) {
            page->last = of;
            break;
        }
    }
    arena_rewind(&m->scratch, mark);
    return stays;
}

static void visit(struct machine *m, struct page *page)
{
    if (!list_person(m, page))
        store_del(m->o.store, key_of_number(m, KIND_AWAITING, page->last.person));
}

static void fill(struct machine *m, struct page *page)
{
    if (page->last.person && page->last.ts != INT64_MAX)
        visit(m, page);
    const struct bytes after =
        arena_must_copy(&m->scratch, key_of_number(m, KIND_AWAITING, page->last.person));
    const struct store_page people =
        store_keys(m->o.store, kind_key(KIND_AWAITING), after, PAGE_PEOPLE, &m->scratch);
    for (size_t i = 0; i < people.n && !is_full(page); i++) {
        page->last = (struct rejudging_place){row_key_number(people.keys[i]), INT64_MIN, 0};
        visit(m, page);
    }
    if (people.n < PAGE_PEOPLE && !is_full(page))
        page->last = (struct rejudging_place){0};
}

void rejudge_serve(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out)
{
    struct reader r = reader_of(c->content);
    struct page page = {.last = rejudging_take_place(&r)};
    struct reader verdicts = r;
    struct rejudging_verdict v;
    if (machine_rules(m) < RULES_ONE_MODEL) {
        reply_fail(out, ERR_BUSY, "the shard has not switched to rules 26 yet");
        return;
    }
    while (rejudging_next_verdict(&r, &v))
        ;
    if (!r.ok) {
        reply_fail(out, ERR_MALFORMED, "the new terms are malformed");
        return;
    }
    for (const struct arena_mark mark = arena_mark(&m->scratch);
         rejudging_next_verdict(&verdicts, &v); arena_rewind(&m->scratch, mark))
        take_verdict(m, &v);
    fill(m, &page);
    m->dirty = true;
    *out = (struct reply){.status = REPLY_OK};
    buf_reset(&m->row);
    rejudging_put_place(&m->row, page.last);
    buf_put(&m->row, page.items.data, page.items.len);
    buf_free(&page.items);
    reply_copy(out, &out->content, &m->row, arena);
}
