#include "roster.h"

#include "admin/given_terms.h"
#include "import/input.h"
#include "show.h"

#include <cluster/terms.h>
#include <formats/csv.h>
#include <formats/csv_code.h>
#include <formats/labels.h>
#include <proto/directory.h>

#include <strings.h>

enum { BAD_ROWS_MAX = 10, TEMPLATE_SIZE = 512 };

static const char *const ACCOUNT_HEADS[] = {"name",     "account",  "guide",    "账号", "工号",
                                            "导购编号", "导购工号", "员工编号", NULL};
static const char *const STORE_HEADS[] = {"store",    "门店",     "门店编号",
                                          "门店编码", "所属门店", NULL};

struct label {
    struct bytes key, name;
};

struct roster {
    struct directory_access *d;
    struct options o; /* its `scope` and `assign` are templates */
    const char *const *account_heads;
    enum account_role role;
    struct input input;
    struct csv *csv;
    struct csv_row head;
    size_t account_column;
    struct buf labels; /* of struct label */
    bool *is_used;     /* by column */
    char usual_scope[TEMPLATE_SIZE], usual_assign[TEMPLATE_SIZE];
    struct buf scope, assign; /* of the current row */
    struct arena scratch;     /* likewise */
};

bool roster_has_options(const struct options *o)
{
    return o->name || o->role || o->scope || o->assign || o->daily || o->fields || o->mask ||
           o->write || o->generate || o->encoding || o->sheet;
}

/* --- cells --- */

/* A csv_name_cb. */
static bool is_among(const void *heads, struct bytes name)
{
    for (const char *const *head = heads; *head && name.len > 0; head++) {
        if (strlen(*head) == name.len && strncasecmp(*head, (const char *)name.data, name.len) == 0)
            return true;
    }
    return false;
}

/* Returns how many columns have one of the heads. `*column` is one of them. */
static size_t find_columns(struct roster *r, const char *const *heads, size_t *column)
{
    size_t n = 0;
    for (size_t i = 0; i < r->head.n_cells; i++) {
        if (is_among((const void *)heads, r->head.cells[i])) {
            r->is_used[i] = true;
            *column = i;
            n++;
        }
    }
    return n;
}

/* A label_cb. */
static void keep_label(void *ctx, struct bytes key, struct bytes name, bool is_own)
{
    struct roster *r = ctx;
    struct label l = {arena_copy(&r->d->arena, key), arena_copy(&r->d->arena, name)};
    if (is_own)
        buf_put(&r->labels, &l, sizeof l);
}

/* A display name stands for its value, unless it is a value itself. */
static struct bytes code_of(struct roster *r, const char *trait, struct bytes cell)
{
    const struct label *all = (const void *)r->labels.data;
    struct bytes code = {0};
    bool is_shared = false;
    for (size_t i = 0, n = strlen(trait); i < r->labels.len / sizeof *all; i++) {
        struct bytes key = all[i].key;
        if (key.len <= n || key.data[n] != '.' || memcmp(key.data, trait, n) != 0)
            continue;
        struct bytes value = bytes_of(key.data + n + 1, key.len - n - 1);
        if (bytes_equal(value, cell))
            return cell;
        if (bytes_equal(all[i].name, cell)) {
            is_shared |= code.len > 0 && !bytes_equal(code, value);
            code = value;
        }
    }
    char term[TEMPLATE_SIZE];
    (void)snprintf(term, sizeof term, "%s = \"%.*s\"", trait, (int)cell.len, cell.data);
    int64_t holders = code.len > 0 ? session_count(r->d->session.client, term) : 1;
    if (holders == 0 && !is_shared)
        return code;
    if (holders <= 0)
        complain("note: %s may mean several values, so it stays as it is; write the code", term);
    return cell;
}

/* A cell is one value. It can add neither a term to a scope nor a trait to `assign`. */
static enum error_code put_cell(struct roster *r, const char *trait, struct bytes cell, bool quotes,
                                struct buf *out, struct error *err)
{
    const char *mistake = csv_code_read(cell, &r->scratch, &cell);
    if (mistake)
        return error_set(err, ERR_INVALID, "%s", mistake);
    cell = code_of(r, trait, cell);
    for (size_t i = 0; i < cell.len; i++) {
        if (cell.data[i] < ' ' || strchr(",\"\\", cell.data[i]))
            return error_set(err, ERR_INVALID,
                             "expected one value, without a comma, quote, \\ or line break");
    }
    buf_put(out, "\"", quotes);
    buf_put(out, cell.data, cell.len);
    buf_put(out, "\"", quotes);
    return ERR_OK;
}

/* Replaces each {COLUMN} in `*text`, which may be NULL. The result lives in `out`. */
static enum error_code expand(struct roster *r, const struct csv_row *row, const char **text,
                              struct buf *out, struct error *err)
{
    bool is_quoted = false;
    const char *trait = ""; /* the last that the text has named */
    buf_reset(out);
    for (const char *at = *text; at && *at; at++) {
        char head[128];
        size_t len = strcspn(at, "}"), column = 0;
        if (*at != '{') {
            const struct schema_trait *named = schema_trait_by_name(
                schema_version_schema(r->d->schema), bytes_of(at, strcspn(at, " =!")));
            if (named && !is_quoted && (at == *text || strchr(" ,(", at[-1])))
                trait = named->name;
            is_quoted ^= *at == '"';
            buf_put_u8(out, (uint8_t)*at);
            continue;
        }
        (void)snprintf(head, sizeof head, "%.*s", (int)len - 1, at + 1);
        if (!at[len] || find_columns(r, (const char *[]){head, NULL}, &column) != 1)
            return error_set(err, ERR_USAGE, "{%s}: expected the head of exactly one column", head);
        if (put_cell(r, trait, row->cells[column], out == &r->scope && !is_quoted, out, err))
            return error_wrap(err, "column %s", head);
        at += len;
    }
    buf_put_u8(out, 0);
    *text = *text ? (const char *)out->data : NULL;
    return ERR_OK;
}

/* --- rows --- */

/* The head comes first. */
static enum csv_status next_row(struct roster *r, struct csv_row *row, struct error *err)
{
    for (;;) {
        struct complaint why = {0};
        struct bytes piece;
        enum csv_status status =
            row == &r->head
                ? csv_find_head(r->csv, is_among, (const void *)r->account_heads, row, &why)
                : csv_next(r->csv, row, &why);
        if (status != CSV_WAIT) {
            (void)error_set(err, ERR_INVALID, "%s", why.reason);
            return status;
        }
        if (input_read(&r->input, &piece, err) != ERR_OK)
            return CSV_FAILED;
        csv_feed(r->csv, piece);
    }
}

static enum error_code set_usual_terms(struct roster *r, struct error *err)
{
    struct bytes guide = r->head.cells[r->account_column];
    size_t column = 0, n = r->o.assign ? 0 : find_columns(r, STORE_HEADS, &column);
    struct bytes store = r->head.cells[column];
    if (n > 1)
        return error_set(err, ERR_USAGE,
                         "several columns may be the store: add --assign "
                         "'guide={COLUMN},store={COLUMN}'");
    (void)snprintf(r->usual_scope, TEMPLATE_SIZE, "guide = {%.*s}", (int)guide.len, guide.data);
    (void)snprintf(r->usual_assign, TEMPLATE_SIZE, n ? "guide={%.*s},store={%.*s}" : "guide={%.*s}",
                   (int)guide.len, guide.data, (int)store.len, store.data);
    r->o.scope = r->usual_scope;
    r->o.assign = r->o.assign ? r->o.assign : r->usual_assign;
    return ERR_OK;
}

static enum error_code read_head(struct roster *r, struct error *err)
{
    if (input_open(&r->input, r->o.args[1], &r->o, err) != ERR_OK)
        return err->code;
    bool is_workbook = unpack_is_workbook(r->input.unpack);
    if (csv_open(is_workbook || r->o.encoding ? "UTF-8" : NULL, &r->csv, err) != ERR_OK)
        return err->code;
    if (is_workbook)
        csv_count_rows(r->csv);
    if (next_row(r, &r->head, err) != CSV_ROW)
        return err->code;
    if (!(r->is_used = arena_zalloc(&r->d->arena, r->head.n_cells * sizeof *r->is_used)))
        return error_set(err, ERR_NOMEM, "table");
    size_t n = find_columns(r, r->account_heads, &r->account_column);
    if (n != 1)
        return error_set(err, ERR_USAGE,
                         "expected one column with the accounts' names, found %zu: give its head "
                         "with --name COLUMN",
                         n);
    return r->role == ACCOUNT_GUIDE && !r->o.scope ? set_usual_terms(r, err) : ERR_OK;
}

/* Adds the pairs of `before` whose traits the row does not assign. */
static enum error_code keep_assigned(struct roster *r, const char *before, struct account *a,
                                     struct error *err)
{
    struct bytes store;
    bool has_store = terms_find(a->assign, "store", &store);
    buf_reset(&r->assign);
    buf_put(&r->assign, a->assign, strlen(a->assign));
    for (struct bytes key, value; terms_next(&before, &key, &value);) {
        if (bytes_equal(key, bytes_of_str("guide")) ||
            (has_store && bytes_equal(key, bytes_of_str("store"))))
            continue;
        buf_put(&r->assign, key.data, key.len);
        buf_put_u8(&r->assign, '=');
        buf_put(&r->assign, value.data, value.len);
        buf_put_u8(&r->assign, '\n');
    }
    buf_put_u8(&r->assign, 0);
    a->assign = (const char *)r->assign.data;
    return given_terms_set_account(&(struct options){0}, schema_version_schema(r->d->schema),
                                   &r->scratch, a, err);
}

/* An account that is there keeps its password, and the terms that are not given. */
static enum error_code read_row(struct roster *r, const struct csv_row *row,
                                struct oneid_entry_change *out, struct error *err)
{
    char name[ACCOUNT_NAME_MAX + 1];
    struct options given = r->o;
    struct account a = {.name = name, .role = r->role};
    arena_reset(&r->scratch);
    struct bytes typed;
    const char *mistake = csv_code_read(row->cells[r->account_column], &r->scratch, &typed);
    if (mistake)
        return error_set(err, ERR_INVALID, "column %zu: %s", r->account_column + 1, mistake);
    if (!account_name_fold(typed, name))
        return error_set(err, ERR_INVALID, "column %zu: an account's name has " ACCOUNT_NAME_RULE,
                         r->account_column + 1);
    const struct oneid_directory_entry *old =
        directory_access_find(r->d, ONEID_ENTRY_ACCOUNT, name);
    if (old && entry_read_account(NULL, old, &r->scratch, &a, err) != ERR_OK)
        return err->code;
    if (a.role != r->role)
        return error_set(err, ERR_INVALID, "%s has the role %s: see oneidctl account set", name,
                         ACCOUNT_ROLE_NAMES[a.role]);
    if (expand(r, row, &given.scope, &r->scope, err) != ERR_OK ||
        expand(r, row, &given.assign, &r->assign, err) != ERR_OK)
        return err->code;
    const char *before = a.assign;
    if (given_terms_set_account(&given, schema_version_schema(r->d->schema), &r->scratch, &a, err))
        return ERR_INVALID;
    if (before && r->o.assign == r->usual_assign && keep_assigned(r, before, &a, err) != ERR_OK)
        return ERR_INVALID;
    *out = directory_access_account(r->d, &a);
    return ERR_OK;
}

static enum error_code read_rows(struct roster *r, roster_cb cb, void *ctx, struct error *err)
{
    uint32_t most = directory_kind(DIRECTORY_ACCOUNT)->entries_max, n = 0, n_bad = 0;
    struct csv_row row = {0};
    for (enum csv_status s; n_bad < BAD_ROWS_MAX && (s = next_row(r, &row, err)) != CSV_END;) {
        struct oneid_entry_change change = {0};
        enum error_code rc = s == CSV_ROW ? read_row(r, &row, &change, err) : err->code;
        if (s == CSV_FAILED || rc == ERR_USAGE)
            return rc;
        if (++n > most)
            return error_set(err, ERR_TOO_LARGE, "the directory holds at most %u accounts", most);
        if (rc == ERR_OK)
            cb(ctx, change, row.line);
        else
            complain("line %llu: %s", (unsigned long long)row.line, err->msg);
        n_bad += rc != ERR_OK;
    }
    return n_bad ? error_set(err, ERR_INVALID, "correct or delete these lines") : ERR_OK;
}

static void note_unused(const struct roster *r)
{
    for (size_t i = 0; i < r->head.n_cells; i++) {
        struct bytes head = r->head.cells[i];
        if (r->is_used[i] || head.len == 0)
            continue;
        (void)fputs("oneidctl: note: this column is not used: ", stderr);
        show_text(stderr, (struct oneid_str){(const char *)head.data, head.len});
        (void)fputc('\n', stderr);
    }
}

enum error_code roster_read(struct directory_access *d, const struct options *o, roster_cb cb,
                            void *ctx, struct error *err)
{
    const char *const given[] = {o->name, NULL};
    struct roster r = {.d = d, .o = *o, .account_heads = o->name ? given : ACCOUNT_HEADS};
    r.role = o->role ? given_terms_role(o) : ACCOUNT_GUIDE;
    if (r.role == ACCOUNT_ROLES)
        return error_set(err, ERR_USAGE,
                         "--role: expected guide, agent, desk, analyst, marketer or admin");
    const struct oneid_directory_entry *e = directory_access_find(d, ONEID_ENTRY_LABELS, "labels");
    if (e)
        labels_each(bytes_of(e->value.data, e->value.len), "", keep_label, &r);
    enum error_code rc = read_head(&r, err);
    if (rc == ERR_OK)
        rc = read_rows(&r, cb, ctx, err);
    if (rc == ERR_OK)
        note_unused(&r);
    else
        (void)error_wrap(err, "%s", o->args[1]);
    csv_close(r.csv);
    input_close(&r.input);
    buf_free(&r.labels);
    buf_free(&r.scope);
    buf_free(&r.assign);
    arena_close(&r.scratch);
    return rc;
}
