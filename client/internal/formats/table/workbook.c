/* Finds a workbook's parts, loads its texts and formats, and chooses the sheet. */
#include "workbook_internal.h"

#include <base/coded.h>
#include <base/arena.h>

#include <stdio.h>
#include <stdlib.h>

enum { ENTRIES_MAX = 4096 };

/* A link to a part, a sheet, or a number format. */
struct entry {
    const char *id, *name, *kind;
};

struct workbook {
    struct book book;
    struct sheet *sheet;
    struct arena arena;
    char folder[PATH_MAX_BYTES];         /* of the main part, with its slash */
    struct buf links, sheets, formats;   /* struct entry */
    bool in_formats, in_styles_of_cells; /* other lists have elements of the same names */
};

static void check_room(struct part *p, bool has_room)
{
    if (has_room)
        return;
    (void)error_set(&p->failure, ERR_TOO_LARGE, WORKBOOK_TOO_LARGE);
    part_stop(p);
}

static const char *keep(struct part *p, const char *folder, const char *text)
{
    struct workbook *w = p->ctx;
    size_t size = strlen(folder) + strlen(text) + 1;
    char *copy = arena_alloc(&w->arena, size);
    check_room(p, copy != NULL);
    if (copy)
        (void)snprintf(copy, size, "%s%s", folder, text);
    return copy ? copy : "";
}

static size_t count(const struct buf *entries)
{
    return entries->len / sizeof(struct entry);
}

static const struct entry *entry_at(const struct buf *entries, size_t i)
{
    return (const struct entry *)(const void *)entries->data + i;
}

static void add(struct part *p, struct buf *entries, struct entry e)
{
    check_room(p, count(entries) < ENTRIES_MAX);
    buf_put(entries, &e, sizeof e);
}

/* The name of the first entry with this id or kind; NULL: there is none. */
static const char *find(const struct buf *entries, const char *id, const char *kind)
{
    for (size_t i = 0; i < count(entries); i++) {
        const struct entry *e = entry_at(entries, i);
        if ((!id || strcmp(e->id, id) == 0) && (!kind || strcmp(e->kind, kind) == 0))
            return e->name;
    }
    return NULL;
}

/* --- the parts --- */

static void start_in_links(struct part *p, const char *name, const char **attributes)
{
    struct workbook *w = p->ctx;
    char target[PATH_MAX_BYTES];
    (void)snprintf(target, sizeof target, "%s", part_attribute(attributes, "Target"));
    for (char *slash = target; (slash = strchr(slash, '\\'));)
        *slash = '/';
    const char *kind = strrchr(part_attribute(attributes, "Type"), '/');
    if (strcmp(name, "Relationship") == 0 && kind)
        add(p, &w->links,
            (struct entry){keep(p, "", part_attribute(attributes, "Id")),
                           target[0] == '/' ? keep(p, "", target + 1) : keep(p, w->folder, target),
                           keep(p, "", kind + 1)});
}

static void start_in_main(struct part *p, const char *name, const char **attributes)
{
    struct workbook *w = p->ctx;
    w->book.is_1904 |= part_is_set(attributes, "date1904");
    w->book.recalculates |= part_is_set(attributes, "fullCalcOnLoad");
    if (strcmp(name, "sheet") == 0)
        add(p, &w->sheets,
            (struct entry){keep(p, "", part_attribute(attributes, "id")),
                           keep(p, "", part_attribute(attributes, "name")),
                           keep(p, "", part_attribute(attributes, "state"))});
}

static void start_in_styles(struct part *p, const char *name, const char **attributes)
{
    struct workbook *w = p->ctx;
    const char *id = part_attribute(attributes, "numFmtId");
    if (p->depth == 2) {
        w->in_formats = strcmp(name, "numFmts") == 0;
        w->in_styles_of_cells = strcmp(name, "cellXfs") == 0;
    } else if (w->in_formats && strcmp(name, "numFmt") == 0) {
        add(p, &w->formats,
            (struct entry){keep(p, "", id), keep(p, "", part_attribute(attributes, "formatCode")),
                           ""});
    } else if (w->in_styles_of_cells && strcmp(name, "xf") == 0) {
        struct number_style style =
            number_style_of(strtoul(id, NULL, 10), find(&w->formats, id, NULL));
        buf_put(&w->book.styles, &style, sizeof style);
        check_room(p, w->book.styles.len < w->book.held_max);
    }
}

static void end_in_texts(struct part *p, const char *name)
{
    struct book *b = &((struct workbook *)p->ctx)->book;
    if (strcmp(name, "si") != 0)
        return;
    part_take_text(p, &b->texts);
    buf_put_u32(&b->text_ends, (uint32_t)b->texts.len);
    check_room(p, b->texts.len + b->text_ends.len < b->texts_max);
}

static enum error_code open_zip(struct workbook *w, struct bytes file, struct error *err)
{
    zip_source_t *source = zip_source_buffer_create(file.data, file.len, 0, NULL);
    if (!source)
        return error_set(err, ERR_NOMEM, "out of memory");
    w->book.zip = zip_open_from_source(source, ZIP_RDONLY, NULL);
    if (w->book.zip)
        return ERR_OK;
    zip_source_free(source);
    return error_set(err, ERR_INVALID,
                     CODED(workbook_cut_off,
                           "a workbook or zip file that is cut off or damaged; download it again"));
}

static enum error_code read_main(struct workbook *w, struct error *err)
{
    char path[2 * PATH_MAX_BYTES];
    zip_t *zip = w->book.zip;
    struct part links = {.on_start = start_in_links, .ctx = w};
    enum error_code rc = part_read(&links, &w->book, "_rels/.rels", err);
    if (rc == ERR_NOT_FOUND && zip_name_locate(zip, "mimetype", 0) >= 0)
        return error_set(
            err, ERR_INVALID,
            CODED(file_is_opendocument, "an OpenDocument file; save it as .xlsx or CSV"));
    if (rc == ERR_NOT_FOUND)
        return error_set(
            err, ERR_INVALID,
            CODED(zip_not_workbook,
                  "a zip archive, not a workbook; unpack it, and import the files in it"));
    const char *root = find(&w->links, NULL, "officeDocument");
    if (rc != ERR_OK)
        return rc;
    if (!root || !strstr(root, ".xml") || strncmp(root, "word/", 5) == 0)
        return error_set(
            err, ERR_INVALID,
            CODED(file_is_binary_workbook,
                  "a binary workbook (.xlsb) or another document; save it as .xlsx or CSV"));
    const char *name = strrchr(root, '/') ? strrchr(root, '/') + 1 : root;
    (void)snprintf(w->folder, sizeof w->folder, "%.*s", (int)(name - root), root);
    (void)snprintf(path, sizeof path, "%s_rels/%s.rels", w->folder, name);
    buf_reset(&w->links);
    rc = part_read(&links, &w->book, path, err);
    return rc ? rc
              : part_read(&(struct part){.on_start = start_in_main, .ctx = w}, &w->book, root, err);
}

/* Some programs link to a part that they have not written. A cell that needs it is refused. */
static enum error_code read_linked(struct workbook *w, const char *kind, struct part p,
                                   struct error *err)
{
    const char *path = find(&w->links, NULL, kind);
    enum error_code rc = path ? part_read(&p, &w->book, path, err) : ERR_OK;
    return rc == ERR_NOT_FOUND ? ERR_OK : rc;
}

/* --- the sheet --- */

/* Ends with the names of the sheets, as far as they fit. */
static enum error_code ask_for_sheet(const struct workbook *w, const char *why, struct error *err)
{
    char names[160] = "";
    for (size_t i = 0, len = 0; i < count(&w->sheets); i++, len = strlen(names)) {
        const char *name = entry_at(&w->sheets, i)->name;
        bool fits = len + strlen(name) + sizeof ", '', ..." <= sizeof names;
        (void)snprintf(names + len, sizeof names - len, fits ? "%s'%s'" : "%s%s", i ? ", " : "",
                       fits ? name : "...");
        if (!fits)
            break;
    }
    return error_set(err, ERR_INVALID,
                     CODED_AROUND(choose_sheet, (1), "%s; choose one with --sheet: %s"), why,
                     names);
}

static enum error_code choose_sheet(const struct workbook *w, const char *name, const char **path,
                                    struct error *err)
{
    *path = NULL;
    for (size_t i = 0; i < count(&w->sheets); i++) {
        const struct entry *e = entry_at(&w->sheets, i);
        const char *own = find(&w->links, e->id, "worksheet");
        bool is_meant = own && (name ? strcmp(e->name, name) == 0
                                     : e->kind[0] == '\0' || strcmp(e->kind, "visible") == 0);
        enum error_code rc =
            is_meant && !name ? sheet_has_cells(&w->book, own, &is_meant, err) : ERR_OK;
        if (rc != ERR_OK)
            return rc;
        if (is_meant && *path)
            return ask_for_sheet(w, CODED(several_sheets, "several sheets have cells"), err);
        *path = is_meant ? own : *path;
    }
    return *path ? ERR_OK
                 : ask_for_sheet(w,
                                 name ? CODED(no_such_sheet, "there is no such sheet")
                                      : CODED(no_visible_sheet, "no visible sheet has cells"),
                                 err);
}

static enum error_code load(struct workbook *w, struct bytes file, const struct unpack_plan *plan,
                            struct error *err)
{
    const char *path = NULL;
    enum error_code rc = open_zip(w, file, err);
    if (rc == ERR_OK)
        rc = read_main(w, err);
    for (size_t i = 0; rc == ERR_OK && plan->sheets && i < count(&w->sheets); i++)
        buf_put(plan->sheets, entry_at(&w->sheets, i)->name,
                strlen(entry_at(&w->sheets, i)->name) + 1);
    if (rc == ERR_OK)
        rc = read_linked(w, "styles", (struct part){.on_start = start_in_styles, .ctx = w}, err);
    if (rc == ERR_OK)
        rc = read_linked(w, "sharedStrings", (struct part){.on_end = end_in_texts, .ctx = w}, err);
    if (rc == ERR_OK)
        rc = choose_sheet(w, plan->sheet, &path, err);
    if (rc == ERR_OK)
        rc = sheet_open(&w->book, path, &w->sheet, err);
    return rc == ERR_NOT_FOUND ? error_set(err, ERR_INVALID, WORKBOOK_DAMAGED) : rc;
}

enum error_code workbook_open(struct bytes file, const struct unpack_plan *plan,
                              struct workbook **out, struct error *err)
{
    struct workbook *w = calloc(1, sizeof *w);
    *out = NULL;
    if (!w)
        return error_set(err, ERR_NOMEM, "out of memory");
    w->book.texts_max = plan->workbook_max ? plan->workbook_max : WORKBOOK_HELD_MAX;
    w->book.held_max = plan->workbook_max ? plan->workbook_max / 8 : WORKBOOK_HELD_MAX;
    w->book.is_cancelled = plan->is_cancelled;
    arena_init(&w->arena, w->book.held_max);
    enum error_code rc = load(w, file, plan, err);
    if (rc == ERR_OK)
        *out = w;
    else
        workbook_close(w);
    return rc;
}

void workbook_close(struct workbook *w)
{
    if (!w)
        return;
    sheet_close(w->sheet);
    if (w->book.zip)
        zip_discard(w->book.zip);
    buf_free(&w->book.texts);
    buf_free(&w->book.text_ends);
    buf_free(&w->book.styles);
    buf_free(&w->links);
    buf_free(&w->sheets);
    buf_free(&w->formats);
    arena_close(&w->arena);
    free(w);
}

enum error_code workbook_next(struct workbook *w, struct buf *out, bool *at_end, struct error *err)
{
    return sheet_next(w->sheet, out, at_end, err);
}

double workbook_progress(const struct workbook *w)
{
    return sheet_progress(w->sheet);
}
