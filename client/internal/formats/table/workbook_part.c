/* One XML file of a workbook's zip, piece by piece. A small zip can unpack to any size, so its
 * length, depth, single elements and parser are bounded. */
#include "workbook_internal.h"

#include <ctype.h>
#include <expat.h>
#include <stdio.h>
#include <stdlib.h>

enum { PIECE = 16 * 1024, DEPTH_MAX = 64, ELEMENT_MAX = 4 << 20, PARSER_MAX = 64 << 20 };
static const size_t ESCAPE_LEN = 7;
static const uint64_t PART_MAX = UINT64_C(4) << 30;

/* Expat keeps each name that it has met, and gives its allocator no context. */
static _Thread_local struct part *parsing;

static void *reallocate(void *old, size_t size)
{
    parsing->allocated += size;
    return parsing->allocated <= PARSER_MAX ? realloc(old, size) : NULL;
}

static void *allocate(size_t size)
{
    return reallocate(NULL, size);
}

void part_stop(struct part *p)
{
    p->at_end = true;
    (void)XML_StopParser(p->parser, XML_FALSE);
}

static const char *without_prefix(const char *name)
{
    const char *colon = strchr(name, ':');
    return colon ? colon + 1 : name;
}

const char *part_attribute(const char **attributes, const char *name)
{
    for (; *attributes; attributes += 2) {
        if (strcmp(without_prefix(attributes[0]), name) == 0)
            return attributes[1];
    }
    return "";
}

bool part_is_set(const char **attributes, const char *name)
{
    const char *value = part_attribute(attributes, name);
    return strcmp(value, "1") == 0 || strcmp(value, "true") == 0;
}

static void refuse(struct part *p)
{
    (void)error_set(&p->failure, ERR_INVALID, WORKBOOK_DAMAGED);
    part_stop(p);
}

/* `rPh` has the reading of a Japanese text. */
static void on_start(void *ctx, const char *name, const char **attributes)
{
    struct part *p = ctx;
    name = without_prefix(name);
    p->last_element = p->taken;
    p->in_reading |= strcmp(name, "rPh") == 0;
    p->in_text = !p->in_reading && (strcmp(name, "t") == 0 || strcmp(name, "v") == 0);
    if (++p->depth > DEPTH_MAX)
        refuse(p);
    if (!p->at_end && p->on_start)
        p->on_start(p, name, attributes);
}

static void on_end(void *ctx, const char *name)
{
    struct part *p = ctx;
    name = without_prefix(name);
    p->depth--;
    p->in_text = false;
    p->in_reading &= strcmp(name, "rPh") != 0;
    if (!p->at_end && p->on_end)
        p->on_end(p, name);
}

static void on_text(void *ctx, const char *text, int len)
{
    struct part *p = ctx;
    if (p->in_text && !p->drops_text && p->text.len < PART_TEXT_MAX)
        buf_put(&p->text, text, (size_t)len);
}

/* Workbooks have none, and its entities could multiply the text. */
static void on_doctype(void *ctx, const char *name, const char *system, const char *public,
                       int has_subset)
{
    (void)name, (void)system, (void)public, (void)has_subset;
    refuse(ctx);
}

/* A writer may escape any UTF-16 unit as _x000D_, and then that _ as _x005F_. -1: there is none. */
static long escape_at(const struct buf *text, size_t at)
{
    const char *s = (const char *)text->data + at;
    if (text->len - at < ESCAPE_LEN || s[0] != '_' || s[1] != 'x' || s[6] != '_')
        return -1;
    for (size_t i = 2; i < 6; i++) {
        if (!isxdigit((uint8_t)s[i]))
            return -1;
    }
    return strtol(s + 2, NULL, 16);
}

static void put_utf8(struct buf *out, long code)
{
    static const uint8_t LEADS[] = {0, 0xC0, 0xE0, 0xF0};
    int more = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
    buf_put_u8(out, (uint8_t)(LEADS[more] | code >> 6 * more));
    while (more-- > 0)
        buf_put_u8(out, (uint8_t)(0x80 | (code >> 6 * more & 0x3F)));
}

/* Returns the length of the character's escapes. 0: there is none, or half of a pair. */
static size_t put_escaped(const struct buf *text, size_t at, struct buf *out)
{
    long code = escape_at(text, at), low = code < 0 ? -1 : escape_at(text, at + ESCAPE_LEN);
    bool is_pair = code >= 0xD800 && code < 0xDC00 && low >= 0xDC00 && low < 0xE000;
    if (code < 0 || (code >= 0xD800 && code < 0xE000 && !is_pair))
        return 0;
    put_utf8(out, is_pair ? 0x10000 + ((code - 0xD800) << 10) + (low - 0xDC00) : code);
    return is_pair ? 2 * ESCAPE_LEN : ESCAPE_LEN;
}

void part_take_text(struct part *p, struct buf *out)
{
    for (size_t i = 0; i < p->text.len;) {
        size_t len = p->text.data[i] == '_' ? put_escaped(&p->text, i, out) : 0;
        if (len == 0)
            buf_put_u8(out, p->text.data[i++]);
        i += len;
    }
    buf_reset(&p->text);
}

/* Some programs on Windows write their own separator into the zip. */
static bool find_part(zip_t *zip, const char *path, zip_stat_t *st)
{
    char other[PATH_MAX_BYTES * 2];
    (void)snprintf(other, sizeof other, "%s", path);
    for (char *slash = other; (slash = strchr(slash, '/'));)
        *slash = '\\';
    return zip_stat(zip, path, ZIP_FL_NOCASE, st) == 0 ||
           zip_stat(zip, other, ZIP_FL_NOCASE, st) == 0;
}

enum error_code part_open(struct part *p, const struct book *book, const char *path,
                          struct error *err)
{
    zip_t *zip = book->zip;
    zip_stat_t st;
    p->book = book;
    if (!find_part(zip, path, &st))
        return error_set(err, ERR_NOT_FOUND, WORKBOOK_DAMAGED);
    if (st.size > PART_MAX)
        return error_set(err, ERR_TOO_LARGE, WORKBOOK_TOO_LARGE);
    p->size = st.size;
    p->file = zip_fopen_index(zip, st.index, 0);
    if (!p->file)
        return error_set(err, ERR_INVALID, WORKBOOK_DAMAGED);
    parsing = p;
    p->parser =
        XML_ParserCreate_MM(NULL, &(XML_Memory_Handling_Suite){allocate, reallocate, free}, NULL);
    if (!p->parser)
        return error_set(err, ERR_NOMEM, "out of memory");
    XML_SetUserData(p->parser, p);
    XML_SetElementHandler(p->parser, on_start, on_end);
    XML_SetCharacterDataHandler(p->parser, on_text);
    XML_SetStartDoctypeDeclHandler(p->parser, on_doctype);
    return ERR_OK;
}

enum error_code part_next(struct part *p, struct error *err)
{
    char piece[PIECE];
    if (p->book->is_cancelled && *p->book->is_cancelled)
        return error_set(err, ERR_CANCELLED, "cancelled");
    parsing = p;
    zip_int64_t n = zip_fread(p->file, piece, sizeof piece);
    p->taken += n > 0 ? (uint64_t)n : 0;
    if (n < 0 || p->taken > p->size || p->taken - p->last_element > ELEMENT_MAX ||
        (XML_Parse(p->parser, piece, (int)n, n == 0) != XML_STATUS_OK && !p->at_end))
        return error_set(err, ERR_INVALID, WORKBOOK_DAMAGED);
    p->at_end |= n == 0;
    return p->failure.code ? error_set(err, p->failure.code, "%s", p->failure.msg) : ERR_OK;
}

void part_close(struct part *p)
{
    if (p->file)
        (void)zip_fclose(p->file);
    XML_ParserFree(p->parser);
    parsing = NULL;
    buf_free(&p->text);
    *p = (struct part){.on_start = p->on_start, .on_end = p->on_end, .ctx = p->ctx};
}

enum error_code part_read(struct part *p, const struct book *book, const char *path,
                          struct error *err)
{
    enum error_code rc = part_open(p, book, path, err);
    while (rc == ERR_OK && !p->at_end)
        rc = part_next(p, err);
    part_close(p);
    return rc;
}
