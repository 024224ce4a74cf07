/* One saved segment or computed trait: its text, parsed once and shared between catalogues. Private
 * to proto/segment/. */
#ifndef SEGMENT_SAVED_H
#define SEGMENT_SAVED_H

#include <segment/catalogue.h>

/* A reference from a tree to a definition. */
struct segment_use {
    struct bytes name;
    bool is_trait;
    uint32_t column; /* of the first reference */
    uint64_t times;
};

/* The references of a tree, and its size without theirs. */
struct segment_uses {
    struct segment_use *list; /* each definition once */
    size_t n;
    uint64_t nodes;
    uint64_t names; /* nodes that stand for a trait or a computed trait within a measure */
};

/* A word that the parser has looked up among the computed traits. The tree holds as long as each
 * word finds the same. */
struct segment_word {
    struct bytes name;
    struct segment *trait; /* kept, because the tree points into it. NULL: there is none */
};

struct segment {
    uint32_t refs; /* atomic */
    bool is_trait;
    bool is_parsed;   /* false: it has only its name and text */
    bool reads_lines; /* as in the scope that it was parsed in */
    struct arena arena;
    struct bytes name, text, automation;
    struct expr *expr;       /* NULL: see `error` */
    struct measure *measure; /* of a computed trait, in place of `expr` */
    struct error error;      /* the parse error */
    struct segment_uses uses;
    struct segment_word *words; /* sorted, distinct */
    size_t n_words;
};

/* Copies the row. NULL: out of memory. */
struct segment *segment_new(const struct catalogue_row *row);
/* Parses a new segment with the usable computed traits of `c`, except itself. False: out of memory.
 * A text that does not parse makes a segment with an error. */
bool segment_parse(struct segment *s, const struct catalogue *c, const struct schema *schema);
struct segment *segment_keep(struct segment *s);
void segment_drop(struct segment *s); /* accepts NULL */

static inline struct catalogue_row segment_row(const struct segment *s)
{
    return (struct catalogue_row){s->name, s->text, s->is_trait, s->automation};
}
static inline bool segment_is(const struct segment *s, bool is_trait, struct bytes name)
{
    return s->is_trait == is_trait && bytes_equal(s->name, name);
}
static inline bool segment_has_texts(const struct segment *s, const struct catalogue_row *row)
{
    return bytes_equal(s->text, row->text) && bytes_equal(s->automation, row->automation);
}
static inline const char *segment_kind_text(bool is_trait)
{
    return is_trait ? "computed trait" : CODED(word_saved_segment, "saved segment");
}

/* 1 to SEGMENT_NAME_MAX bytes of UTF-8 without control characters. */
enum error_code segment_check_name(struct bytes name, struct error *err);

static inline enum error_code segment_code(const struct segment *s)
{
    return s->error.code;
}
/* Copies the parse error and returns its code. */
enum error_code segment_error(const struct segment *s, struct error *err);
bool segment_uses(const struct segment *s, bool is_trait, struct bytes name);
/* Has the parser looked for a computed trait of this name, without the tree using one? */
bool segment_has_label(const struct segment *s, struct bytes word);

/* Walks `e`, or `m` if that is NULL. */
bool segment_walk(const struct expr *e, const struct measure *m, const struct measure_walk *w);
/* Likewise of `e` or `m`. The list is in `arena`. False: out of memory. */
bool segment_collect_uses(const struct expr *e, const struct measure *m, struct arena *arena,
                          struct segment_uses *out);

#endif
