/* The expiry of a book's sheets, and its check. */
#include "inside.h"
#include "marks.h"
#include "records.h"
#include "rerating.h"

/* --- expiry --- */

/* Moves the facts from the book to the fragment, so the person's view stays as it is. False: they
 * must wait for a PRUNE. */
static bool retire_facts(struct book *b, const struct sheet *s)
{
    struct machine *m = b->m;
    struct standing standing = standing_of(s, &m->scratch);
    struct facts_builder facts;
    struct fragment f;
    if ((standing.state != STANDING_STANDS && standing.n_reversals == 0) ||
        !fragment_get(m, standing.best->owner, &f))
        return true;
    if (fragment_has_foreign_events(m, &f))
        return false;
    facts_builder_init(&facts, &m->scratch);
    standing_add_sums(&standing, 1, &facts);
    standing_add_spans(&standing, &facts);
    f.facts = facts_joined(m, f.facts, facts_built(m, &facts));
    const struct bytes inside = inside_change(m, b->inside, NULL, s);
    if (inside.len > 0) {
        f.facts = facts_joined(m, f.facts, inside);
        const struct bytes rest = facts_joined(m, b->inside, inside_change(m, b->inside, s, NULL));
        book_set_inside(b, facts_without_zeros(m, rest));
    }
    fragment_put(m, standing.best->owner, &f);
    return true;
}

static bool retire(struct book *b, const struct sheet *s)
{
    if (s->kind == SHEET_PLAIN) {
        book_put(b, s, NULL);
        return true;
    }
    struct sheet mark = sheet_retired(s, &b->m->scratch);
    if (sheet_has_imports(s) || !retire_facts(b, s))
        return false;
    book_put(b, s, &mark);
    return true;
}

size_t records_expire(struct machine *m, uint64_t handle)
{
    struct arena_mark mark = arena_mark(&m->scratch);
    struct book b;
    struct sheet_head h;
    struct sheet s;
    bool has_moved_facts = false;
    if (!book_find(m, handle, &b))
        return 0;
    if (b.unrated.person) { /* first, since a retired record cannot be rated */
        rerating_finish(m, &b);
        (void)book_open(m, handle, &b);
    }
    size_t bytes = (size_t)b.bytes;
    for (struct book_walk w = book_newer_than(&b, NULL); book_next(&w, &h) && book_read(&b, &h, &s);
         arena_rewind(&m->scratch, mark)) {
        int64_t day = filing_expiry_day(m->o.schema, &s);
        if (day > m->today || !retire(&b, &s)) {
            forgetting_expect(m, day);
            continue;
        }
        has_moved_facts = has_moved_facts || s.kind != SHEET_PLAIN;
        w = book_newer_than(&b, &h.place);
    }
    if (has_moved_facts)
        book_set_facts(&b, filing_facts(&b, NULL));
    book_save(&b);
    return bytes;
}

/* --- the check --- */

static const char *finding_of_sheet(struct book *b, const struct sheet_head *h,
                                    const struct record *r, const struct number_set *owners)
{
    struct arena *scratch = &b->m->scratch;
    struct sheet_place found;
    struct sheet s;
    if (!sheet_decode(h, scratch, &s) || !sheet_check(&s))
        return "a record of its book is damaged";
    if (sheet_of_owners(&s, owners, scratch).n != s.n)
        return "its book has a version of another person's identity";
    for (const struct sheet_version *v = s.versions; v < s.versions + s.n; v++) {
        if (import_fate(b->m, v->import) != IMPORT_FIRM && !marks_has_import(r, v->import))
            return "its book has a version of an import that its record does not list";
    }
    if (s.kind == SHEET_PLAIN)
        return NULL;
    struct standing standing = standing_of(&s, scratch);
    if (standing_kind(&standing) != s.kind || standing.ts != s.place.ts)
        return "a record of its book is not filed as its versions say";
    if (!book_locate(b, s.place.hash, &found) || found.ts != s.place.ts)
        return "a record of its book cannot be found by its key";
    return NULL;
}

static const char *finding_of_sheets(struct book *b, const struct record *r,
                                     const struct number_set *owners)
{
    struct arena_mark mark = arena_mark(&b->m->scratch);
    struct sheet_place last = {INT64_MIN, 0};
    struct sheet_head h;
    uint64_t bytes = 0;
    for (struct book_walk w = book_newer_than(b, NULL); book_next(&w, &h); last = h.place) {
        const char *finding = sheet_place_compare(last, h.place) < 0
                                  ? finding_of_sheet(b, &h, r, owners)
                                  : "its book is out of order";
        if (finding)
            return finding;
        bytes += h.all.len;
        arena_rewind(&b->m->scratch, mark);
    }
    return bytes == b->bytes ? NULL : "its book has another size than it says";
}

const char *records_finding(struct machine *m, const struct record *r, struct records_rows *rows)
{
    struct number_set owners = record_handles(r, &m->scratch);
    struct book b;
    if (!book_find(m, r->book, &b) || !facts_check(b.facts) || !facts_check(b.cover) ||
        !facts_check(b.inside))
        return "its book is missing or damaged";
    rows->books += 1 + book_blocks(&b);
    rows->table_entries += b.keys.n;
    const char *finding = finding_of_sheets(&b, r, &owners);
    if (!finding && !bytes_equal(facts_without_zeros(m, b.facts), filing_facts(&b, NULL)))
        return "the sums of its book are not those of its records";
    return finding;
}
