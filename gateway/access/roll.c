#include "roll.h"

#include <access/access.h>
#include <cluster/terms.h>
#include <formats/names.h>
#include <http/account.h>
#include <base/coded.h>

#include <stdlib.h>
#include <strings.h>

enum { LIMIT_DEFAULT = 50, LIMIT_MAX = 1000 };

/* --- the request --- */

enum oneid_entry_kind roll_kind(const struct exchange *x)
{
    return strstr(exchange_route(x)->path, "/accounts") ? ONEID_ENTRY_ACCOUNT : ONEID_ENTRY_SOURCE;
}

static bool is_of_accounts(const struct exchange *x)
{
    return roll_kind(x) == ONEID_ENTRY_ACCOUNT;
}

const char *roll_name(struct exchange *x)
{
    const char *name = exchange_param(x, "name");
    char *folded = exchange_alloc(x, ACCOUNT_NAME_MAX + 1);
    if (is_of_accounts(x) && account_name_fold(bytes_of_str(name), folded))
        return folded;
    if (!is_of_accounts(x) && source_name_is_valid(name))
        return name;
    exchange_fail(x, 400, "invalid", "name: expected %s",
                  is_of_accounts(x) ? ACCOUNT_NAME_RULE
                                    : CODED(source_name_rule, "at most 64 of a-z, 0-9, - and _"));
    return NULL;
}

void roll_refuse_unknown(struct exchange *x)
{
    exchange_fail(x, 404, "not_found",
                  is_of_accounts(x) ? CODED(no_such_account, "there is no such account")
                                    : CODED(no_such_source, "there is no such source"));
}

bool roll_read_query(struct exchange *x, const char *allowed, const char *number, uint64_t max,
                     uint64_t *out)
{
    struct names known = {0};
    const char *digits = exchange_query(x, number);
    (void)names_split(exchange_arena(x), allowed, known.names, NAMES_MAX, &known.n);
    for (size_t i = 0; exchange_query_name(x, i); i++) {
        if (!names_has(&known, exchange_query_name(x, i))) {
            exchange_fail(x, 400, "invalid",
                          CODED(only_parameters, "unknown parameter: expected only %s"), allowed);
            return false;
        }
    }
    if (!digits)
        return true;
    *out = strtoull(digits, NULL, 10);
    if (!digits[strspn(digits, "0123456789")] && *out >= 1 && *out <= max)
        return true;
    exchange_fail(x, 400, "invalid", "%s: expected a whole number from 1 to %llu", number,
                  (unsigned long long)max);
    return false;
}

/* --- rows --- */

static struct roll_row row_of_entry(const struct oneid_directory_entry *e)
{
    return (struct roll_row){e->name, e, mirror_account(e), mirror_source(e)};
}

/* Begin with `*at` 0. False after the last. */
static bool next_of_file(const struct exchange *x, size_t *at, struct roll_row *out)
{
    const struct accounts *file = exchange_file_accounts(x);
    *out = (struct roll_row){0};
    if (!is_of_accounts(x))
        out->source = exchange_next_file_source(x, at);
    else if (*at < file->n)
        out->account = &file->all[(*at)++];
    out->name = out->source ? out->source->name : out->account ? out->account->name : NULL;
    return out->name != NULL;
}

struct roll_row roll_find(const struct exchange *x, const char *name)
{
    struct roll_row row;
    for (size_t at = 0; next_of_file(x, &at, &row);) {
        if (strcmp(row.name, name) == 0)
            return row;
    }
    const struct oneid_directory_entry *e =
        mirror_find(exchange_gateway(x)->mirror, roll_kind(x), name);
    return e ? row_of_entry(e) : (struct roll_row){0};
}

static int by_name_and_file_first(const void *first, const void *second)
{
    const struct roll_row *a = first, *b = second;
    int order = strcmp(a->name, b->name);
    return order ? order : (a->entry != NULL) - (b->entry != NULL);
}

/* Fills `rows`. A name may come several times, and the first counts. */
static size_t gather(const struct exchange *x, struct buf *rows)
{
    const struct mirror *m = exchange_gateway(x)->mirror;
    enum oneid_entry_kind kind = roll_kind(x);
    struct roll_row row;
    for (size_t at = 0; next_of_file(x, &at, &row);)
        buf_put(rows, &row, sizeof row);
    for (size_t i = 0; i < mirror_count(m, kind); i++) {
        row = row_of_entry(mirror_at(m, kind, i));
        buf_put(rows, &row, sizeof row);
    }
    if (rows->len > 0)
        qsort(rows->data, rows->len / sizeof row, sizeof row, by_name_and_file_first);
    return rows->len / sizeof row;
}

static bool contains(struct bytes text, const char *part)
{
    for (size_t i = 0, len = strlen(part); i + len <= text.len; i++) {
        if (strncasecmp((const char *)text.data + i, part, len) == 0)
            return true;
    }
    return false;
}

static bool matches(const struct roll_row *r, const char *sought)
{
    struct bytes scope;
    const char *permissions = r->account  ? r->account->permissions
                              : r->source ? r->source->permissions
                                          : NULL;
    return !sought || contains(bytes_of_str(r->name), sought) ||
           (r->account && strcasecmp(ACCOUNT_ROLE_NAMES[r->account->role], sought) == 0) ||
           (terms_find(permissions, "scope", &scope) && contains(scope, sought));
}

/* --- answers --- */

static void emit_row(struct emit *e, const struct roll_row *r)
{
    emit_object(e, NULL);
    emit_string(e, "name", r->name);
    emit_string(e, "origin", r->entry ? "cluster" : "file");
    emit_unsigned(e, "version", r->entry ? r->entry->version : 0);
    if (r->entry)
        emit_string(e, "author", r->entry->author);
    emit_bool(e, "usable", !r->entry || mirror_is_usable(r->entry));
    if (r->source)
        source_emit(r->source, e);
    if (r->account) {
        const struct cluster_source terms = account_terms(r->account);
        emit_string(e, "role", ACCOUNT_ROLE_NAMES[r->account->role]);
        emit_bool(e, "has_password", r->account->password || (r->entry && r->entry->secret.len));
        terms_emit(&terms, e);
    }
    emit_end(e);
}

static void write_page(struct exchange *x, const struct roll_row *rows, size_t n, uint64_t limit)
{
    const char *sought = exchange_query(x, "q"), *after = exchange_query(x, "after"), *last = "";
    uint64_t total = 0, following = 0;
    bool is_paused = false;
    struct emit e = emit_begin(exchange_out(x));
    emit_array(&e, is_of_accounts(x) ? "accounts" : "sources");
    for (size_t i = 0; i < n; i++) {
        is_paused |= rows[i].entry && rows[i].entry->suspended;
        if ((i > 0 && strcmp(rows[i - 1].name, rows[i].name) == 0) || !matches(&rows[i], sought))
            continue;
        total++;
        if ((!after || strcmp(rows[i].name, after) > 0) && following++ < limit) {
            emit_row(&e, &rows[i]);
            last = rows[i].name;
        }
    }
    emit_end(&e);
    emit_unsigned(&e, "total", total);
    if (following > limit)
        emit_string(&e, "next", last);
    else
        emit_null(&e, "next");
    emit_bool(&e, "paused", is_paused);
    emit_end(&e);
}

static void send_list(void *exchange)
{
    struct exchange *x = exchange;
    struct buf rows = {0};
    uint64_t limit = LIMIT_DEFAULT;
    if (!roll_read_query(x, "q, after, limit", "limit", LIMIT_MAX, &limit))
        return;
    size_t n = gather(x, &rows);
    write_page(x, (const void *)rows.data, n, limit);
    buf_free(&rows);
    exchange_send(x, 200, EXCHANGE_JSON);
}

void access_list(struct exchange *x)
{
    mirror_sync(x, send_list, x);
}

static void send_one(void *exchange)
{
    struct exchange *x = exchange;
    struct emit e;
    const char *name = roll_name(x);
    if (!name)
        return;
    const struct roll_row row = roll_find(x, name);
    if (!row.name) {
        roll_refuse_unknown(x);
        return;
    }
    emit_init(&e, exchange_out(x));
    emit_row(&e, &row);
    exchange_send(x, 200, EXCHANGE_JSON);
}

void access_get(struct exchange *x)
{
    mirror_sync(x, send_one, x);
}
