#include <formats/codes.h>

#include "match.h"

#include <assert.h>

/* Levels of JSON for a list of parts: the list, a part, and its arguments. */
enum { LEVELS = 3 };

static void begin_parts(struct emit *e, const char *key)
{
    char name[48];
    (void)snprintf(name, sizeof name, "%s_parts", key);
    emit_array(e, name);
}

static void emit_range(struct emit *e, const char *key, const struct match *m, struct match_range r)
{
    assert(r.from <= r.to && r.to <= m->len);
    emit_text(e, key, bytes_of(m->text + r.from, (size_t)(r.to - r.from)));
}

static void emit_parts(struct emit *e, const struct match *m, const struct match_part *first);

static void emit_arguments(struct emit *e, const struct match *m, const struct match_part *p)
{
    emit_array(e, "args");
    for (unsigned i = 0; i < p->n_args; i++) {
        const struct match_part *inner = match_argument(m, p, i);
        if (inner && e->depth + LEVELS <= EMIT_DEPTH_MAX) {
            emit_array(e, NULL);
            emit_parts(e, m, inner);
            emit_end(e);
        } else {
            emit_range(e, NULL, m, p->args[i]);
        }
    }
    emit_end(e);
}

static void emit_parts(struct emit *e, const struct match *m, const struct match_part *first)
{
    for (const struct match_part *p = first; p; p = p->next) {
        assert(!p->next || p->next->range.from == p->range.to);
        struct match_range range = p->range;
        while (!p->format && p->next && !p->next->format)
            p = p->next;
        range.to = p->range.to;
        emit_object(e, NULL);
        if (p->format) {
            emit_string(e, "code", p->format->code);
            emit_arguments(e, m, p);
        }
        emit_range(e, "text", m, range);
        emit_end(e);
    }
}

void codes_emit_parts(struct emit *e, const char *key, struct bytes text)
{
    struct match m;
    const struct match_part *first = match_text(&m, text);
    if (!first)
        return;
    begin_parts(e, key);
    emit_parts(e, &m, first);
    emit_end(e);
}

void codes_emit_text(struct emit *e, const char *key, struct bytes text)
{
    emit_text(e, key, text);
    codes_emit_parts(e, key, text);
}

void codes_emit_string(struct emit *e, const char *key, const char *text)
{
    codes_emit_text(e, key, bytes_of_str(text));
}

void codes_emit_list_parts(struct emit *e, const char *key, struct bytes texts)
{
    struct match m;
    bool has_code = false;
    for (struct reader r = reader_of(texts); !has_code && reader_left(&r) > 0;)
        has_code = match_text(&m, reader_bytes(&r)) != NULL;
    if (!has_code)
        return;
    begin_parts(e, key);
    for (struct reader r = reader_of(texts); reader_left(&r) > 0;) {
        emit_array(e, NULL);
        emit_parts(e, &m, match_text(&m, reader_bytes(&r)));
        emit_end(e);
    }
    emit_end(e);
}

void codes_emit_list(struct emit *e, const char *key, struct bytes texts)
{
    emit_array(e, key);
    for (struct reader r = reader_of(texts); reader_left(&r) > 0;)
        emit_text(e, NULL, reader_bytes(&r));
    emit_end(e);
    codes_emit_list_parts(e, key, texts);
}
