/* The stages: the file, without gzip; then a workbook's rows, or converted text whose JSON values
 * are put on lines. */
#include <formats/unpack.h>

#include <base/coded.h>

#include "charset.h"
#include "json_split.h"
#include "workbook.h"

#include <formats/gzip.h>

#include <stdlib.h>

enum { MAGIC_MAX = 8, BEGINNING_MAX = 512 };

struct unpack {
    struct unpack_plan plan;
    uint64_t taken; /* bytes of the file */
    bool has_read_all, has_given_all;
    struct gzip_stream *gzip; /* NULL: the file is not packed */
    struct buf packed;        /* its first bytes */
    struct buf beginning;     /* unpacked, and not yet passed on */
    struct workbook *workbook;
    bool converts;
    struct charset charset;
    struct buf converted;
    struct json_split split;
    struct buf out;
    size_t given;         /* of `out` */
    struct error failure; /* follows `out` */
};

/* --- bytes --- */

static enum error_code read_file(struct unpack *u, struct bytes *piece, struct error *err)
{
    *piece = bytes_of(NULL, 0);
    enum error_code rc = u->has_read_all ? ERR_OK : u->plan.read(u->plan.ctx, piece, err);
    u->has_read_all = rc == ERR_OK && piece->len == 0;
    u->taken += piece->len;
    return rc;
}

static enum error_code read_unpacked(struct unpack *u, struct bytes *piece, struct error *err)
{
    if (!u->gzip)
        return read_file(u, piece, err);
    for (;;) {
        enum error_code rc = gzip_stream_next(u->gzip, piece, err);
        if (rc != ERR_OK || piece->len > 0)
            return rc;
        rc = read_file(u, piece, err);
        if (rc != ERR_OK)
            return rc;
        if (piece->len == 0)
            return gzip_stream_end(u->gzip, err);
        gzip_stream_feed(u->gzip, *piece);
    }
}

/* Until `beginning` has more than `len` bytes, or all. */
static enum error_code read_beyond(struct unpack *u, size_t len, struct error *err)
{
    while (u->beginning.len <= len) {
        struct bytes piece;
        enum error_code rc = read_unpacked(u, &piece, err);
        if (rc != ERR_OK || piece.len == 0)
            return rc;
        buf_put(&u->beginning, piece.data, piece.len);
    }
    return ERR_OK;
}

/* --- what the file is --- */

static bool has_at(const struct buf *b, size_t at, const char *magic)
{
    return b->len >= at + strlen(magic) && memcmp(b->data + at, magic, strlen(magic)) == 0;
}

/* NULL: it may be text. */
static const char *find_other_format(const struct buf *b)
{
    static const char ARCHIVE[] =
        CODED(file_is_archive, "this is an archive; unpack it, and import the files in it");
    static const char MARKUP[] = CODED(
        file_is_web_page, "this is a web page or XML, whatever its name; if it shows a table, "
                          "open it in a spreadsheet and save it as .xlsx or CSV");
    static const struct {
        const char *magic, *what;
    } FORMATS[] = {
        {"\xD0\xCF\x11\xE0",
         CODED(file_is_old_excel,
               "this is an old Excel file (.xls), or a workbook with a password; save it as "
               ".xlsx without a password, or as CSV")},
        {"%PDF-", CODED(file_is_pdf, "this is a PDF; ask for the table as .xlsx or CSV")},
        {"PAR1\x15",
         CODED(file_is_parquet, "this is a Parquet file; convert it to CSV or JSON lines")},
        {"Rar!\x1A", ARCHIVE},
        {"7z\xBC\xAF", ARCHIVE},
        {"\3757zXZ", ARCHIVE},
        {"BZh91AY", ARCHIVE},
        {"\x28\xB5\x2F\xFD", ARCHIVE},
        {"\x1F\x8B", CODED(file_gzipped_twice, "this is packed with gzip twice; unpack it once")},
        {"<?xml", MARKUP},
        {"<html", MARKUP},
        {"<HTML", MARKUP},
        {"<!DOCTYP", MARKUP},
        {"<!doctyp", MARKUP},
        {"<table", MARKUP},
        {"<meta ", MARKUP},
    };
    size_t at = has_at(b, 0, "\xEF\xBB\xBF") ? 3 : 0;
    while (at < b->len && at < BEGINNING_MAX && memchr(" \t\r\n", b->data[at], 4))
        at++;
    for (size_t i = 0; i < sizeof FORMATS / sizeof *FORMATS; i++) {
        if (has_at(b, at, FORMATS[i].magic))
            return FORMATS[i].what;
    }
    return has_at(b, 257, "ustar") && memchr(b->data, 0, 257) ? ARCHIVE : NULL;
}

static enum error_code open_gzip(struct unpack *u, struct error *err)
{
    u->gzip = gzip_stream_new();
    if (!u->gzip)
        return error_set(err, ERR_NOMEM, "out of memory");
    u->packed = u->beginning;
    u->beginning = (struct buf){0};
    gzip_stream_feed(u->gzip, buf_bytes(&u->packed));
    return read_beyond(u, MAGIC_MAX, err);
}

/* A zip file has its directory at the end. */
static enum error_code open_workbook(struct unpack *u, struct error *err)
{
    size_t max = u->plan.workbook_max ? u->plan.workbook_max : WORKBOOK_FILE_MAX;
    enum error_code rc = read_beyond(u, max, err);
    if (rc != ERR_OK)
        return rc;
    if (u->beginning.len > max)
        return error_set(
            err, ERR_TOO_LARGE,
            CODED(workbook_over_limit,
                  "a workbook or zip file of more than %zu MiB; save the sheet as CSV, or "
                  "unpack the file"),
            max >> 20);
    return workbook_open(buf_bytes(&u->beginning), &u->plan, &u->workbook, err);
}

static enum error_code open_stages(struct unpack *u, struct error *err)
{
    const struct buf *b = &u->beginning;
    enum error_code rc = charset_init(&u->charset, u->plan.encoding, err);
    if (rc == ERR_OK)
        rc = read_beyond(u, MAGIC_MAX, err);
    if (rc == ERR_OK && gzip_is_packed(buf_bytes(b)))
        rc = open_gzip(u, err);
    if (rc != ERR_OK)
        return rc;
    if (has_at(b, 0, "PK\3\4") || has_at(b, 0, "PK\5\6"))
        return open_workbook(u, err);
    if (find_other_format(b))
        return error_set(err, ERR_INVALID, "%s", find_other_format(b));
    if (u->plan.sheet)
        return error_set(err, ERR_USAGE,
                         CODED(sheet_needs_workbook, "--sheet: this is not a workbook (.xlsx)"));
    u->converts = u->plan.encoding || has_at(b, 0, "\xFF\xFE") || has_at(b, 0, "\xFE\xFF");
    return ERR_OK;
}

enum error_code unpack_open(const struct unpack_plan *plan, struct unpack **out, struct error *err)
{
    struct unpack *u = calloc(1, sizeof *u);
    *out = NULL;
    if (!u)
        return error_set(err, ERR_NOMEM, "out of memory");
    u->plan = *plan;
    enum error_code rc = open_stages(u, err);
    if (rc == ERR_OK)
        *out = u;
    else
        unpack_close(u);
    return rc;
}

void unpack_close(struct unpack *u)
{
    if (!u)
        return;
    workbook_close(u->workbook);
    gzip_stream_free(u->gzip);
    charset_close(&u->charset);
    json_split_close(&u->split);
    buf_free(&u->packed);
    buf_free(&u->beginning);
    buf_free(&u->converted);
    buf_free(&u->out);
    free(u);
}

/* --- text --- */

static enum error_code make_text(struct unpack *u, struct error *err)
{
    struct bytes piece = buf_bytes(&u->beginning);
    buf_reset(&u->beginning);
    if (piece.len == 0 && read_unpacked(u, &piece, err) != ERR_OK)
        return err->code;
    u->has_given_all = piece.len == 0;
    if (u->converts) {
        buf_reset(&u->converted);
        charset_convert(&u->charset, piece, &u->converted);
        piece = buf_bytes(&u->converted);
    }
    enum error_code rc = json_split_feed(&u->split, piece, &u->out, err);
    return rc == ERR_OK && u->has_given_all ? json_split_end(&u->split, &u->out, err) : rc;
}

enum error_code unpack_next(struct unpack *u, struct bytes *piece, struct error *err)
{
    if (u->plan.is_cancelled && *u->plan.is_cancelled)
        return error_set(err, ERR_CANCELLED, "cancelled");
    while (u->given == u->out.len && !u->has_given_all && u->failure.code == ERR_OK) {
        buf_reset(&u->out);
        u->given = 0;
        u->failure.code = u->workbook
                              ? workbook_next(u->workbook, &u->out, &u->has_given_all, &u->failure)
                              : make_text(u, &u->failure);
    }
    size_t len = u->out.len - u->given;
    *piece = bytes_of(len ? u->out.data + u->given : NULL,
                      len < UNPACK_PIECE_MAX ? len : UNPACK_PIECE_MAX);
    u->given += piece->len;
    if (u->plan.on_piece)
        u->plan.on_piece(u->plan.ctx);
    if (len > 0 || u->failure.code == ERR_OK)
        return ERR_OK;
    (void)error_set(err, u->failure.code, "%s", u->failure.msg);
    if (err->code == ERR_TIMEOUT)
        u->failure.code = ERR_OK;
    return err->code;
}

bool unpack_is_workbook(const struct unpack *u)
{
    return u->workbook != NULL;
}

uint64_t unpack_progress(const struct unpack *u)
{
    return u->workbook ? (uint64_t)((double)u->taken * workbook_progress(u->workbook)) : u->taken;
}
