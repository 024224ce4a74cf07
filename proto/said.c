#include <proto/said.h>

void said_add(struct facts_builder *b, const struct said *s)
{
    struct buf text = {0};
    buf_put_u32(&text, s->digest);
    buf_put_varint(&text, (uint64_t)s->last - (uint64_t)s->since);
    if (s->is_change)
        buf_put_u8(&text, 1);
    const struct fact f = {.kind = FACT_SAID,
                           .name = s->name,
                           .sub = s->speaker,
                           .ts = s->last,
                           .type = FACT_TEXT,
                           .text = arena_copy(b->arena, buf_bytes(&text))};
    b->failed |= f.text.len != text.len;
    facts_builder_add(b, &f);
    buf_free(&text);
}

bool said_take(const struct fact *f, struct said *out)
{
    if (f->kind != FACT_SAID || f->type != FACT_TEXT)
        return false;
    struct reader r = reader_of(f->text);
    *out = (struct said){.name = f->name, .speaker = f->sub, .last = f->ts};
    out->digest = reader_u32(&r);
    out->since = wide_bounded((wide_t)f->ts - reader_varint(&r));
    out->is_change = reader_left(&r) > 0;
    return r.ok;
}

struct facts_iter said_iter_of(struct bytes facts, name_id name)
{
    struct fact none;
    (void)facts_seek(&facts, FACT_SAID, name, bytes_of(NULL, 0), &none);
    return facts_iter_of(facts);
}

bool said_next(struct facts_iter *it, name_id name, struct said *out)
{
    struct fact f;
    return facts_next(it, &f) && said_take(&f, out) && (name == 0 || f.name == name);
}
