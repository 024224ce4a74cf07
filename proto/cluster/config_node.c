#include <cluster/config_node.h>

#include "config_repeats.h"
#include "config_suspect.h"

#include <base/character.h>
#include <cluster/schema.h>

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <yaml.h>

/* Uses libyaml's document API, not libcyaml. libcyaml cannot express mappings with user-chosen keys
 * (events.fields, levels.steps), and it drops the positions that semantic errors need. */

enum {
    PATH_SHOWN_MAX = 100,
    TEXT_MAX = 240,
    LIST_SHOWN_MAX = 152,
    DEPTH_MAX = 20, /* a template's value within three levels of variants takes 18 */
    ANCHORS_MAX = 256
};

struct config_doc {
    const char *path;
    struct bytes text;
    struct arena *arena;
    yaml_document_t yaml;
    struct error first;         /* code ERR_OK: no error so far */
    yaml_mark_t rank;           /* file position of `first` */
    yaml_mark_t at;             /* the one that it names */
    struct character_hint hint; /* for `first`, from inside its value; may be empty */
    const char *warning;
};

static bool mark_before(yaml_mark_t a, yaml_mark_t b)
{
    return a.line != b.line ? a.line < b.line : a.column < b.column;
}

/* Writes "path:line:column: text" to `err`. A long path is cut at the front. */
static enum error_code set_mistake(struct error *err, const char *path, yaml_mark_t at,
                                   const char *text)
{
    size_t len = strlen(path);
    bool cut = len > PATH_SHOWN_MAX;
    return error_set(err, ERR_CONFIG, "%s%s:%zu:%zu: %s", cut ? "..." : "",
                     cut ? path + len - PATH_SHOWN_MAX : path, at.line + 1, at.column + 1, text);
}

/* Keeps the error if it comes before the stored one. */
__attribute__((format(printf, 4, 0))) static void
record(struct config_doc *d, yaml_mark_t rank, yaml_mark_t at, const char *fmt, va_list args)
{
    if (d->first.code == ERR_NOMEM || (d->first.code && !mark_before(rank, d->rank)))
        return;
    char text[TEXT_MAX];
    (void)vsnprintf(text, sizeof text, fmt, args);
    set_mistake(&d->first, d->path, at, text);
    d->rank = rank;
    d->at = at;
    d->hint.text[0] = '\0';
}

/* The position of a byte, for encoding errors. Columns count characters. */
static yaml_mark_t mark_of_offset(struct bytes text, size_t offset)
{
    yaml_mark_t m = {.index = offset};
    for (size_t i = 0; i < offset && i < text.len; i++) {
        if (text.data[i] == '\n') {
            m.line++;
            m.column = 0;
        } else if ((text.data[i] & 0xC0) != 0x80) {
            m.column++;
        }
    }
    return m;
}

/* Puts a hint about the place `found` in front of the error, which is at `at`. */
static enum error_code put_hint(struct error *err, const char *path, const char *hint,
                                yaml_mark_t found, yaml_mark_t at)
{
    struct error prefix;
    char msg[2 * TEXT_MAX];
    (void)set_mistake(&prefix, path, at, "");
    (void)snprintf(msg, sizeof msg, CODED_AROUND(config_hint_and_line, (1, 3), "%s. Line %zu: %s"),
                   hint, at.line + 1, err->msg + strlen(prefix.msg));
    return set_mistake(err, path, found, msg);
}

/* Puts the character at `offset` in front of the error, which is at `at`. */
static enum error_code blame(struct error *err, const char *path, struct bytes text, size_t offset,
                             yaml_mark_t at)
{
    if (!err || offset == text.len)
        return ERR_CONFIG;
    return put_hint(err, path, character_hint(text, offset).text, mark_of_offset(text, offset), at);
}

static bool has_tab_at(struct bytes text, yaml_mark_t at)
{
    size_t offset = 0;
    for (size_t i = 0; i < at.index && offset < text.len; i++)
        offset += character_at(text, offset).len;
    return offset < text.len && text.data[offset] == '\t';
}

static enum error_code syntax_mistake(const yaml_parser_t *p, const char *path, struct bytes text,
                                      struct error *err)
{
    char msg[TEXT_MAX];
    const char *problem = p->problem ? p->problem : "unknown problem";
    if (p->error == YAML_MEMORY_ERROR)
        return error_set(err, ERR_NOMEM, "%s: out of memory", path);
    if (p->error == YAML_READER_ERROR) {
        (void)snprintf(msg, sizeof msg, "expected text in UTF-8: %s", problem);
        return set_mistake(err, path, mark_of_offset(text, p->problem_offset), msg);
    }
    if (has_tab_at(text, p->problem_mark))
        return set_mistake(err, path, p->problem_mark,
                           CODED(yaml_tab, "not YAML: found a tab; indent with spaces"));
    (void)snprintf(msg, sizeof msg, CODED(yaml_invalid, "not YAML: %s%s%s"), problem,
                   p->context ? " " : "", p->context ? p->context : "");
    (void)set_mistake(err, path, p->problem_mark, msg);
    return blame(err, path, text,
                 config_find_suspect(text, 0, p->problem_mark.line, SUSPECT_IN_ERROR),
                 p->problem_mark);
}

/* YAML tags ("!!int", "!secret") are not supported. */
static enum error_code refuse_tags(struct config_doc *d, struct error *err)
{
    for (const yaml_node_t *n = d->yaml.nodes.start; n < d->yaml.nodes.top; n++) {
        const char *plain = n->type == YAML_SCALAR_NODE     ? YAML_DEFAULT_SCALAR_TAG
                            : n->type == YAML_SEQUENCE_NODE ? YAML_DEFAULT_SEQUENCE_TAG
                                                            : YAML_DEFAULT_MAPPING_TAG;
        if (strcmp((const char *)n->tag, plain) != 0)
            return set_mistake(err, d->path, n->start_mark, "expected a value without a tag");
    }
    return ERR_OK;
}

/* Initialises the parser on the text; false when out of memory. */
static bool start_parser(yaml_parser_t *p, struct bytes text)
{
    if (!yaml_parser_initialize(p))
        return false;
    /* Without this a byte order mark would let a file in UTF-16 through. */
    yaml_parser_set_encoding(p, YAML_UTF8_ENCODING);
    yaml_parser_set_input_string(p, text.len ? text.data : (const uint8_t *)"", text.len);
    return true;
}

/* The change in nesting depth that a YAML event causes. */
static int depth_step(const yaml_event_t *e)
{
    if (e->type == YAML_SEQUENCE_START_EVENT || e->type == YAML_MAPPING_START_EVENT)
        return 1;
    return e->type == YAML_SEQUENCE_END_EVENT || e->type == YAML_MAPPING_END_EVENT ? -1 : 0;
}

static bool has_anchor(const yaml_event_t *e)
{
    return (e->type == YAML_SCALAR_EVENT && e->data.scalar.anchor) ||
           (e->type == YAML_SEQUENCE_START_EVENT && e->data.sequence_start.anchor) ||
           (e->type == YAML_MAPPING_START_EVENT && e->data.mapping_start.anchor);
}

/* Checks syntax, and limits depth and anchors: libyaml is quadratic in both. */
static enum error_code check_shape(yaml_parser_t *p, const char *path, struct bytes text,
                                   struct error *err)
{
    int depth = 0, anchors = 0;
    for (bool more = true; more;) {
        yaml_event_t e;
        if (!yaml_parser_parse(p, &e))
            return syntax_mistake(p, path, text, err);
        depth += depth_step(&e);
        anchors += has_anchor(&e);
        more = e.type != YAML_STREAM_END_EVENT;
        yaml_mark_t at = e.start_mark;
        yaml_event_delete(&e);
        if (depth > DEPTH_MAX)
            return set_mistake(err, path, at,
                               CODED(yaml_too_deep, "expected at most 20 levels of nesting"));
        if (anchors > ANCHORS_MAX)
            return set_mistake(err, path, at, "expected at most 256 anchors");
    }
    return ERR_OK;
}

/* Loads the only document into d->yaml, which config_doc_close deletes in any case. */
static enum error_code load_only(struct config_doc *d, yaml_parser_t *p, struct bytes text,
                                 struct error *err)
{
    yaml_document_t next;
    if (!yaml_parser_load(p, &d->yaml))
        return syntax_mistake(p, d->path, text, err);
    if (!yaml_document_get_root_node(&d->yaml))
        return set_mistake(err, d->path, (yaml_mark_t){0},
                           CODED(config_empty, "the file is empty, or has only comments"));
    if (!yaml_parser_load(p, &next))
        return syntax_mistake(p, d->path, text, err);
    bool more = yaml_document_get_root_node(&next) != NULL;
    yaml_mark_t at = next.start_mark;
    yaml_document_delete(&next);
    if (more)
        return set_mistake(err, d->path, at, "a second document begins, expected only one");
    return refuse_tags(d, err);
}

/* Two passes: the first refuses input that would make the second, which builds the document,
 * slow. */
static enum error_code parse(struct config_doc *d, struct bytes text, struct error *err)
{
    yaml_parser_t p;
    if (!start_parser(&p, text))
        return error_set(err, ERR_NOMEM, "%s: out of memory", d->path);
    enum error_code rc = check_shape(&p, d->path, text, err);
    yaml_parser_delete(&p);
    if (rc)
        return rc;
    if (!start_parser(&p, text))
        return error_set(err, ERR_NOMEM, "%s: out of memory", d->path);
    rc = load_only(d, &p, text, err);
    yaml_parser_delete(&p);
    return rc;
}

static void warn_at(struct config_doc *d, yaml_mark_t at, const char *text)
{
    struct error *warning = d->warning ? NULL : config_doc_alloc(d, 1, sizeof *warning);
    if (!warning)
        return;
    (void)set_mistake(warning, d->path, at, text);
    d->warning = warning->msg;
}

/* The file keeps its meaning: it may have been in use like this. */
static void warn_of_suspect(struct config_doc *d)
{
    char msg[TEXT_MAX];
    size_t offset = config_find_suspect(d->text, 0, SIZE_MAX, SUSPECT_ALWAYS);
    if (offset == d->text.len)
        return;
    (void)snprintf(msg, sizeof msg,
                   "%s. Now it is part of a text; if it should be, quote that text",
                   character_hint(d->text, offset).text);
    warn_at(d, mark_of_offset(d->text, offset), msg);
}

enum error_code config_doc_open(const char *path, struct bytes text, struct arena *arena,
                                struct config_doc **out, struct error *err)
{
    if (text.len > CONFIG_FILE_MAX)
        return set_mistake(err, path, (yaml_mark_t){0}, "the file is larger than 1 MiB");
    /* Columns do not count a byte order mark. */
    if (text.len >= 3 && memcmp(text.data, "\xEF\xBB\xBF", 3) == 0)
        text = bytes_of(text.data + 3, text.len - 3);
    struct config_doc *d = calloc(1, sizeof *d);
    if (!d)
        return error_set(err, ERR_NOMEM, "%s: out of memory", path);
    d->path = path;
    d->text = text;
    d->arena = arena;
    enum error_code rc = parse(d, text, err);
    if (rc) {
        config_doc_close(d);
        return rc;
    }
    warn_of_suspect(d);
    *out = d;
    return ERR_OK;
}

void config_doc_close(struct config_doc *d)
{
    if (!d)
        return;
    yaml_document_delete(&d->yaml);
    free(d);
}

struct config_node config_doc_root(struct config_doc *d)
{
    return (struct config_node){d, 1};
}

bool config_doc_ok(const struct config_doc *d)
{
    return d->first.code == ERR_OK;
}

const char *config_doc_warning(const struct config_doc *d)
{
    return d->warning;
}

enum error_code config_doc_result(const struct config_doc *d, struct error *err)
{
    if (err && d->first.code)
        *err = d->first;
    if (d->first.code != ERR_CONFIG)
        return d->first.code;
    /* A wrong indentation leaves the key above it without a value. */
    size_t line = d->at.line, offset = config_find_suspect(d->text, line, line, SUSPECT_IN_VALUE);
    if (offset == d->text.len && d->hint.text[0] && err)
        return put_hint(err, d->path, d->hint.text, d->at, d->at);
    if (offset == d->text.len)
        offset = config_find_suspect(d->text, line, d->rank.line + 1, SUSPECT_IN_ERROR);
    return blame(err, d->path, d->text, offset, d->at);
}

void *config_doc_alloc(struct config_doc *d, size_t n, size_t size)
{
    void *p = n <= SIZE_MAX / size ? arena_zalloc(d->arena, n * size) : NULL;
    if (!p)
        error_set(&d->first, ERR_NOMEM, "%s: out of memory", d->path);
    return p;
}

static const yaml_node_t *node_of(struct config_node n)
{
    return n.index > 0 ? yaml_document_get_node(&n.doc->yaml, n.index) : NULL;
}

static const yaml_node_t *node_of_type(struct config_node n, yaml_node_type_t type)
{
    const yaml_node_t *y = node_of(n);
    return y && y->type == type ? y : NULL;
}

void config_fail(struct config_node n, const char *fmt, ...)
{
    const yaml_node_t *y = node_of(n);
    yaml_mark_t at = y ? y->start_mark : (yaml_mark_t){0};
    va_list args;
    va_start(args, fmt);
    record(n.doc, at, at, fmt, args);
    va_end(args);
}

void config_blame(struct config_node n, struct bytes part)
{
    const yaml_node_t *y = node_of(n);
    struct config_doc *d = n.doc;
    if (!y || d->first.code != ERR_CONFIG || d->at.index != y->start_mark.index)
        return;
    for (size_t at = 0; at < part.len && !d->hint.text[0]; at += character_at(part, at).len) {
        if (character_meant(character_at(part, at).code))
            d->hint = character_hint(part, at);
    }
}

/* Records an error at the end of the node, so that errors inside the node come first. */
__attribute__((format(printf, 2, 3))) static void fail_at_end(struct config_node n, const char *fmt,
                                                              ...)
{
    const yaml_node_t *y = node_of(n);
    va_list args;
    va_start(args, fmt);
    if (y)
        record(n.doc, y->end_mark, y->start_mark, fmt, args);
    va_end(args);
}

/* A key without a value. */
static bool is_nothing(const yaml_node_t *y)
{
    if (y->type != YAML_SCALAR_NODE || y->data.scalar.style != YAML_PLAIN_SCALAR_STYLE)
        return false;
    const char *s = (const char *)y->data.scalar.value;
    return *s == '\0' || strcmp(s, "~") == 0 || strcmp(s, "null") == 0;
}

const char *config_show(struct config_node n, char *out)
{
    const yaml_node_t *y = node_of(n);
    const char *kind = !y || y->type == YAML_NO_NODE || is_nothing(y)
                           ? CODED(word_nothing, "nothing")
                       : y->type == YAML_SEQUENCE_NODE ? CODED(word_a_list, "a list")
                       : y->type == YAML_MAPPING_NODE  ? CODED(word_a_mapping, "a mapping")
                                                       : NULL;
    if (kind) {
        (void)snprintf(out, CONFIG_SHOW_MAX, "%s", kind);
        return out;
    }
    enum { SHOWN = CONFIG_SHOW_MAX - 6 }; /* two quotes, three dots, NUL */
    const uint8_t *s = y->data.scalar.value;
    size_t len = y->data.scalar.length;
    bool cut = len > SHOWN;
    if (cut) {
        for (len = SHOWN; len > 0 && (s[len] & 0xC0) == 0x80;)
            len--;
    }
    char *p = out;
    *p++ = '\'';
    for (size_t i = 0; i < len; i++)
        *p++ = s[i] < ' ' || s[i] == 0x7F ? '?' : (char)s[i];
    (void)snprintf(p, 5, "%s'", cut ? "..." : "");
    return out;
}

bool config_exists(struct config_node n)
{
    return node_of(n) != NULL;
}

size_t config_count(struct config_node n)
{
    const yaml_node_t *y = node_of(n);
    if (y && y->type == YAML_SEQUENCE_NODE)
        return (size_t)(y->data.sequence.items.top - y->data.sequence.items.start);
    if (y && y->type == YAML_MAPPING_NODE)
        return (size_t)(y->data.mapping.pairs.top - y->data.mapping.pairs.start);
    return 0;
}

struct config_node config_item(struct config_node list, size_t i)
{
    const yaml_node_t *y = node_of_type(list, YAML_SEQUENCE_NODE);
    int at = y && i < config_count(list) ? y->data.sequence.items.start[i] : 0;
    return (struct config_node){list.doc, at};
}

struct config_node config_pair_key(struct config_node map, size_t i)
{
    const yaml_node_t *y = node_of_type(map, YAML_MAPPING_NODE);
    int at = y && i < config_count(map) ? y->data.mapping.pairs.start[i].key : 0;
    return (struct config_node){map.doc, at};
}

struct config_node config_pair_value(struct config_node map, size_t i)
{
    const yaml_node_t *y = node_of_type(map, YAML_MAPPING_NODE);
    int at = y && i < config_count(map) ? y->data.mapping.pairs.start[i].value : 0;
    return (struct config_node){map.doc, at};
}

static bool scalar_is(struct config_node n, const char *text)
{
    const yaml_node_t *y = node_of_type(n, YAML_SCALAR_NODE);
    return y &&
           bytes_equal(bytes_of(y->data.scalar.value, y->data.scalar.length), bytes_of_str(text));
}

struct config_node config_get(struct config_node map, const char *key)
{
    return config_get_next(map, key, &(size_t){0});
}

struct config_node config_get_next(struct config_node map, const char *key, size_t *at)
{
    while (*at < config_count(map)) {
        if (scalar_is(config_pair_key(map, (*at)++), key))
            return config_pair_value(map, *at - 1);
    }
    return (struct config_node){map.doc, 0};
}

/* "a, b, c"; a list that does not fit ends with "..." instead of half a word. */
static void join(char *out, size_t size, const char *const *words, size_t n)
{
    static const char MORE[] = ", ...";
    size_t len = 0;
    out[0] = '\0';
    for (size_t i = 0; i < n; i++) {
        size_t wanted = strlen(words[i]) + 2 + (i + 1 < n ? sizeof MORE : 1);
        if (len + wanted > size) {
            memcpy(out + len, MORE, sizeof MORE);
            return;
        }
        len += (size_t)snprintf(out + len, size - len, "%s%s", i ? ", " : "", words[i]);
    }
}

static void join_keys(char *out, size_t size, const struct config_key *keys, size_t n)
{
    const char *words[CONFIG_KEYS_MAX];
    for (size_t i = 0; i < n; i++)
        words[i] = keys[i].name;
    join(out, size, words, n);
}

/* The first key that shares the most leading letters with a misspelt one; 0 for under four. */
static size_t nearest_key(struct config_node key, const struct config_key *keys, size_t n_keys)
{
    const yaml_node_t *y = node_of_type(key, YAML_SCALAR_NODE);
    size_t nearest = 0, most = 3;
    for (size_t i = 0; y && i < n_keys; i++) {
        const char *name = keys[i].name;
        size_t n = 0;
        while (n < y->data.scalar.length && name[n] && name[n] == (char)y->data.scalar.value[n])
            n++;
        if (n > most) {
            nearest = i;
            most = n;
        }
    }
    return nearest;
}

/* The index of the pair's key in `keys`; n_keys, with an error, if it is unknown. */
static size_t known_key(struct config_node key, const struct config_key *keys, size_t n_keys)
{
    for (size_t i = 0; i < n_keys; i++) {
        if (scalar_is(key, keys[i].name))
            return i;
    }
    char shown[CONFIG_SHOW_MAX], list[LIST_SHOWN_MAX];
    join_keys(list, sizeof list, keys, n_keys);
    const char *nearest = n_keys ? keys[nearest_key(key, keys, n_keys)].name : "";
    if (strstr(list, nearest))
        config_fail(key, CODED(config_unknown_key, "unknown key %s, expected one of %s"),
                    config_show(key, shown), list);
    else /* the list is cut before it */
        config_fail(key, CODED(misspelt_key, "unknown key %s, did you mean '%s'?"),
                    config_show(key, shown), nearest);
    return n_keys;
}

bool config_map(struct config_node n, const struct config_key *keys, size_t n_keys)
{
    return config_map_repeating(n, keys, n_keys, 0);
}

bool config_map_repeating(struct config_node n, const struct config_key *keys, size_t n_keys,
                          size_t n_repeating)
{
    if (!config_exists(n))
        return false;
    if (!node_of_type(n, YAML_MAPPING_NODE)) {
        char shown[CONFIG_SHOW_MAX], list[LIST_SHOWN_MAX];
        join_keys(list, sizeof list, keys, n_keys);
        config_fail(
            n, CODED_AROUND(needs_mapping, (1), "expected a mapping, found %s; its keys are %s"),
            config_show(n, shown), list);
        return false;
    }
    bool seen[CONFIG_KEYS_MAX] = {false};
    for (size_t i = 0; i < config_count(n); i++) {
        struct config_node key = config_pair_key(n, i);
        size_t k = known_key(key, keys, n_keys);
        if (k == n_keys)
            continue;
        if (seen[k] && k >= n_repeating)
            config_fail(key, "key '%s' is there twice, expected it once", keys[k].name);
        seen[k] = true;
    }
    for (size_t k = 0; k < n_keys; k++) {
        if (keys[k].required && !seen[k])
            fail_at_end(n, CODED(config_key_missing, "expected the key '%s', which is missing"),
                        keys[k].name);
    }
    return true;
}

/* Records an error at the node unless the count is within the bounds. */
static bool check_count(struct config_node n, const char *what, size_t min, size_t max)
{
    size_t count = config_count(n);
    if (count >= min && count <= max)
        return true;
    config_fail(
        n,
        CODED_AROUND(entry_count, (3), "expected %zu to %zu entries, one for each %s; found %zu"),
        min, max, what, count);
    return false;
}

/* Records an error at the first key that repeats an earlier one. */
static void refuse_repeated_key(struct config_node map)
{
    char shown[CONFIG_SHOW_MAX];
    struct buf keys = {0};
    for (struct config_key_place k = {0}; k.place < config_count(map); k.place++) {
        const yaml_node_t *y = node_of_type(config_pair_key(map, k.place), YAML_SCALAR_NODE);
        k.text = y ? bytes_of(y->data.scalar.value, y->data.scalar.length) : k.text;
        buf_put(&keys, &k, y ? sizeof k : 0);
    }
    size_t at = config_repeats_find((void *)keys.data, keys.len / sizeof(struct config_key_place));
    buf_free(&keys);
    if (at != SIZE_MAX)
        config_fail(config_pair_key(map, at),
                    CODED(key_twice, "key %s is there twice, expected it once"),
                    config_show(config_pair_key(map, at), shown));
}

bool config_free_map(struct config_node n, const char *what, size_t min, size_t max)
{
    char shown[CONFIG_SHOW_MAX];
    if (!config_exists(n))
        return false;
    if (!node_of_type(n, YAML_MAPPING_NODE)) {
        config_fail(n, "expected a mapping with a key for each %s, found %s", what,
                    config_show(n, shown));
        return false;
    }
    if (!check_count(n, what, min, max))
        return false;
    refuse_repeated_key(n);
    return true;
}

bool config_list(struct config_node n, const char *what, size_t min, size_t max)
{
    if (!config_exists(n))
        return false;
    if (!node_of_type(n, YAML_SEQUENCE_NODE)) {
        char shown[CONFIG_SHOW_MAX];
        config_fail(
            n, CODED_AROUND(needs_list, (1, 2), "expected a list, one item for each %s; found %s"),
            what, config_show(n, shown));
        return false;
    }
    return check_count(n, what, min, max);
}

bool config_scalar(struct config_node n, struct bytes *text, bool *is_plain)
{
    const yaml_node_t *y = node_of_type(n, YAML_SCALAR_NODE);
    *text = y ? bytes_of(y->data.scalar.value, y->data.scalar.length) : bytes_of(NULL, 0);
    *is_plain = y && y->data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
    return y != NULL;
}

bool config_is_list(struct config_node n)
{
    return node_of_type(n, YAML_SEQUENCE_NODE) != NULL;
}

/* A non-null scalar of min to max bytes. Returns NULL if the node is absent, and NULL with an error
 * for anything else. */
static const yaml_node_t *text_node(struct config_node n, size_t min, size_t max)
{
    char shown[CONFIG_SHOW_MAX];
    const yaml_node_t *y = node_of(n);
    if (!y)
        return NULL;
    if (y->type != YAML_SCALAR_NODE || is_nothing(y)) {
        config_fail(n, CODED_AROUND(needs_text, (1), "expected text, found %s"),
                    config_show(n, shown));
        return NULL;
    }
    size_t len = y->data.scalar.length;
    if (len < min || len > max) {
        config_fail(n, CODED(text_length, "expected text of %zu to %zu bytes, found %zu"), min, max,
                    len);
        return NULL;
    }
    if (memchr(y->data.scalar.value, 0, len)) {
        config_fail(n, "expected text without a zero byte");
        return NULL;
    }
    return y;
}

static const char *copy_text(struct config_doc *d, const yaml_node_t *y)
{
    char *copy = y ? config_doc_alloc(d, y->data.scalar.length + 1, 1) : NULL;
    if (!copy)
        return "";
    memcpy(copy, y->data.scalar.value, y->data.scalar.length);
    return copy;
}

const char *config_text(struct config_node n, size_t max)
{
    return copy_text(n.doc, text_node(n, 1, max));
}

const char *config_text_or_empty(struct config_node n, size_t max)
{
    return copy_text(n.doc, text_node(n, 0, max));
}

static bool is_name(const uint8_t *s, size_t len)
{
    if (len < 1 || len > NAME_MAX_LEN || s[0] < 'a' || s[0] > 'z')
        return false;
    for (size_t i = 1; i < len; i++) {
        if ((s[i] < 'a' || s[i] > 'z') && (s[i] < '0' || s[i] > '9') && s[i] != '_')
            return false;
    }
    return true;
}

const char *config_name(struct config_node n)
{
    const yaml_node_t *y = node_of(n);
    if (!y)
        return "";
    if (y->type != YAML_SCALAR_NODE || is_nothing(y) ||
        !is_name(y->data.scalar.value, y->data.scalar.length)) {
        char shown[CONFIG_SHOW_MAX];
        config_fail(n,
                    CODED_AROUND(config_bad_name, (2),
                                 "expected a name of at most %d letters a-z, digits and _, a "
                                 "letter first; found %s"),
                    NAME_MAX_LEN, config_show(n, shown));
        return "";
    }
    return copy_text(n.doc, y);
}

/* An unquoted decimal number without a plus or leading zeros (YAML 1.1 would read those as octal).
 * The length bound keeps it within 64 bits. */
static bool parse_int(const yaml_node_t *y, int64_t *out)
{
    if (y->type != YAML_SCALAR_NODE || y->data.scalar.style != YAML_PLAIN_SCALAR_STYLE)
        return false;
    const uint8_t *s = y->data.scalar.value;
    size_t len = y->data.scalar.length, i = len > 0 && s[0] == '-';
    if (len - i < 1 || len - i > 18 || (s[i] == '0' && len > 1))
        return false;
    int64_t v = 0;
    for (size_t k = i; k < len; k++) {
        if (s[k] < '0' || s[k] > '9')
            return false;
        v = v * 10 + (s[k] - '0');
    }
    *out = i ? -v : v;
    return true;
}

/* Explains in a message why a quoted '6' is not a number. */
static const char *quotes(const yaml_node_t *y)
{
    bool quoted = y->type == YAML_SCALAR_NODE && y->data.scalar.style != YAML_PLAIN_SCALAR_STYLE;
    return quoted ? CODED(config_in_quotes, " in quotes") : "";
}

int64_t config_int(struct config_node n, int64_t min, int64_t max, int64_t fallback)
{
    int64_t v = 0;
    const yaml_node_t *y = node_of(n);
    if (!y)
        return fallback;
    if (!parse_int(y, &v) || v < min || v > max) {
        char shown[CONFIG_SHOW_MAX];
        config_fail(n,
                    CODED_AROUND(config_bad_number, (3, 4),
                                 "expected a whole number from %lld to %lld, found %s%s"),
                    (long long)min, (long long)max, config_show(n, shown), quotes(y));
        return fallback;
    }
    return v;
}

bool config_bool(struct config_node n, bool fallback)
{
    const yaml_node_t *y = node_of(n);
    if (!y)
        return fallback;
    bool plain = y->type == YAML_SCALAR_NODE && y->data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
    static const char *const WORDS[] = {"false", "true"};
    for (size_t i = 0; plain && i < 2; i++) {
        if (strcasecmp((const char *)y->data.scalar.value, WORDS[i]) != 0)
            continue;
        /* The stored schema is written from the document, and older releases know only this case.
         */
        memcpy(y->data.scalar.value, WORDS[i], strlen(WORDS[i]));
        return i == 1;
    }
    char shown[CONFIG_SHOW_MAX];
    config_fail(n, CODED_AROUND(needs_boolean, (1, 2), "expected true or false, found %s%s"),
                config_show(n, shown), quotes(y));
    return fallback;
}

size_t config_choice(struct config_node n, const char *const *words, size_t n_words,
                     size_t fallback)
{
    if (!config_exists(n))
        return fallback;
    for (size_t i = 0; i < n_words; i++) {
        if (scalar_is(n, words[i]))
            return i;
    }
    char shown[CONFIG_SHOW_MAX], list[LIST_SHOWN_MAX];
    join(list, sizeof list, words, n_words);
    config_fail(n, CODED_AROUND(bad_choice, (2), "expected one of %s; found %s"), list,
                config_show(n, shown));
    return fallback;
}

void config_warn(struct config_node n, const char *fmt, ...)
{
    const yaml_node_t *y = node_of(n);
    if (!y)
        return;
    char text[TEXT_MAX];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    warn_at(n.doc, y->start_mark, text);
}

struct config_node config_drop_item(struct config_node map, const char *key, size_t i)
{
    yaml_document_t *yaml = &map.doc->yaml;
    struct config_node list = config_get(map, key);
    int copy = yaml_document_add_sequence(yaml, NULL, YAML_ANY_SEQUENCE_STYLE);
    bool ok = copy != 0;
    for (size_t k = 0; ok && k < config_count(list); k++)
        ok = k == i || yaml_document_append_sequence_item(yaml, copy, config_item(list, k).index);
    if (!ok) {
        (void)error_set(&map.doc->first, ERR_NOMEM, "%s: out of memory", map.doc->path);
        return (struct config_node){map.doc, 0};
    }
    for (size_t k = 0; k < config_count(map); k++) {
        if (scalar_is(config_pair_key(map, k), key))
            yaml_document_get_node(yaml, map.index)->data.mapping.pairs.start[k].value = copy;
    }
    return (struct config_node){map.doc, copy};
}
