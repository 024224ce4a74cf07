/* MySQL and MariaDB, through libmariadb. */
#include "driver_internal.h"

#include <base/alloc.h>
#include <base/arena_must.h>
#include <base/text.h>
#include <cluster/zone.h>

#include <ctype.h>
#include <errmsg.h>
#include <mysql.h>
#include <mysqld_error.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

enum { CHARSET_BINARY = 63, DAY_S = 86400, ZONE_SIZE = 96 };
/* The codes of MySQL that MariaDB's header lacks. */
enum { MYSQL_TIMEOUT = 3024, MYSQL_LOCKED = 3118, MYSQL_NEEDS_TLS = 3159, MYSQL_IDLE = 4031 };
#define MYSQL_DEPRECATIONS "3719 3720 3778 4095 4096 4119" /* utf8, N'', 2020/01/01, and others */

struct session {
    MYSQL *mysql;
    char zone[ZONE_SIZE];     /* as it was last set */
    char name[ZONE_SIZE];     /* of a zone that the server does not know; "": none */
    const struct zone *rules; /* of that zone */
    struct arena arena;       /* of `rules` */
    bool has_summer_time;     /* that zone had another offset within ten years */
    bool is_system;           /* that zone is also that of the server's machine */
    MYSQL_RES *stamps;        /* the columns of type TIMESTAMP; NULL: not needed yet */
};

/* --- errors --- */

/* The server's text for these codes has only names, and no values. */
static enum sql_fault fault_with_names(unsigned code)
{
    switch (code) {
    case ER_TABLEACCESS_DENIED_ERROR:
    case ER_COLUMNACCESS_DENIED_ERROR:
    case ER_PROCACCESS_DENIED_ERROR:
    case ER_DBACCESS_DENIED_ERROR:
    case ER_SPECIFIC_ACCESS_DENIED_ERROR:
    case ER_ACCESS_DENIED_ERROR:
        return FAULT_GRANT;
    case ER_BAD_FIELD_ERROR:
    case ER_NO_SUCH_TABLE:
    case ER_BAD_TABLE_ERROR:
    case ER_UNKNOWN_TABLE:
    case ER_BAD_DB_ERROR:
    case ER_NON_UNIQ_ERROR:
    case ER_NONUNIQ_TABLE:
    case ER_DUP_FIELDNAME:
    case ER_SP_DOES_NOT_EXIST:
    case ER_FUNC_INEXISTENT_NAME_COLLISION:
    case ER_EMPTY_QUERY:
    case ER_WRONG_PARAMCOUNT_TO_NATIVE_FCT:
    case ER_WRONG_FIELD_WITH_GROUP:
    case ER_MIX_OF_GROUP_FUNC_AND_FIELDS:
    case ER_INVALID_GROUP_FUNC_USE:
    case ER_OPERAND_COLUMNS:
    case ER_WRONG_NUMBER_OF_COLUMNS_IN_SELECT:
    case ER_DERIVED_MUST_HAVE_ALIAS:
    case ER_VIEW_INVALID:
    case ER_CANT_AGGREGATE_2COLLATIONS:
    case ER_CANT_AGGREGATE_3COLLATIONS:
    case ER_CANT_AGGREGATE_NCOLLATIONS:
    case ER_NOT_SUPPORTED_YET:
    case ER_NO_SUCH_USER:
    case ER_WRONG_COLUMN_NAME:
    case ER_UNKNOWN_COLLATION:
    case ER_TOO_BIG_SELECT:
        return FAULT_QUERY;
    default:
        return FAULT_NONE;
    }
}

static enum sql_fault fault_of_statement(unsigned code)
{
    switch (code) {
    case ER_STATEMENT_TIMEOUT:
    case MYSQL_TIMEOUT:
    case ER_FILSORT_ABORT:
        return FAULT_TIMEOUT;
    case CR_NET_PACKET_TOO_LARGE:
    case ER_WARN_ALLOWED_PACKET_OVERFLOWED:
    case ER_NET_PACKET_TOO_LARGE:
        return FAULT_TOO_LARGE;
    case ER_SERVER_SHUTDOWN:
    case ER_CONNECTION_KILLED:
    case MYSQL_IDLE:
        return FAULT_LOST;
    case ER_LOCK_WAIT_TIMEOUT:
    case ER_LOCK_DEADLOCK:
    case ER_QUERY_INTERRUPTED:
    case ER_TABLE_DEF_CHANGED:
    case ER_OUT_OF_RESOURCES:
    case ER_OUTOFMEMORY:
    case ER_DISK_FULL:
    case ER_RECORD_FILE_FULL:
    case ER_ERROR_ON_WRITE:
    case ER_CANT_CREATE_FILE:
    case ER_GET_ERRNO:
    case ER_USER_LIMIT_REACHED:
    case ER_UNKNOWN_COM_ERROR:
        return FAULT_CONFLICT;
    case ER_MUST_CHANGE_PASSWORD:
        return FAULT_ACCOUNT;
    case ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION:
        return FAULT_WRITES;
    case ER_UNKNOWN_TIME_ZONE:
        return FAULT_ZONE;
    case ER_CUT_VALUE_GROUP_CONCAT:
        return FAULT_CUT;
    case ER_TRUNCATED_WRONG_VALUE:
    case ER_TRUNCATED_WRONG_VALUE_FOR_FIELD:
    case ER_WRONG_VALUE:
    case ER_WRONG_VALUE_FOR_TYPE:
    case ER_WARN_DATA_OUT_OF_RANGE:
    case ER_DATA_OUT_OF_RANGE:
    case ER_INVALID_CHARACTER_STRING:
        return FAULT_CONVERSION;
    case ER_DIVISION_BY_ZERO:
        return FAULT_DIVISION;
    case ER_SUBQUERY_NO_1_ROW:
        return FAULT_SUBQUERY;
    default:
        return IS_MYSQL_ERROR(code) || IS_MARIADB_ERROR(code) ? FAULT_LOST : FAULT_VALUE;
    }
}

static enum sql_fault note(struct sql_connection *c, enum sql_fault fault, unsigned code,
                           const char *text)
{
    char number[16];
    (void)snprintf(number, sizeof number, "%u", code);
    return sql_note(c, fault, number, text);
}

/* A syntax error quotes the rest of the statement. Its keys begin with a digit or a quote. */
static enum sql_fault note_syntax(struct sql_connection *c, const char *text)
{
    const char *quote = strchr(text, '\'');
    const char *near = quote ? quote + 1 : "";
    char shown[96];
    (void)snprintf(shown, sizeof shown, "syntax error near '%.*s'",
                   (int)strcspn(near, "'0123456789\r\n"), near);
    return note(c, FAULT_QUERY, ER_PARSE_ERROR, shown);
}

static enum sql_fault note_error(struct sql_connection *c, MYSQL *m)
{
    unsigned code = mysql_errno(m);
    /* The library reports a row over its limit as a lost connection. Only its buffer tells. */
    if (code == CR_SERVER_LOST && m->net.max_packet > SQL_ANSWER_MAX_BYTES / 2)
        return FAULT_TOO_LARGE;
    if (code == ER_PARSE_ERROR)
        return note_syntax(c, mysql_error(m));
    if (fault_with_names(code))
        return note(c, fault_with_names(code), code, mysql_error(m));
    enum sql_fault fault = fault_of_statement(code);
    if (fault == FAULT_VALUE && strncmp(mysql_sqlstate(m), "42", 2) == 0)
        fault = FAULT_QUERY;
    return note(c, fault, code, NULL);
}

static enum sql_fault note_refusal(struct sql_connection *c, MYSQL *m)
{
    unsigned code = mysql_errno(m);
    const char *text = mysql_error(m);
    switch (code) {
    case CR_UNKNOWN_HOST:
        return note(c, FAULT_HOST, code, text);
    case ER_CON_COUNT_ERROR:
    case ER_TOO_MANY_USER_CONNECTIONS:
    case ER_USER_LIMIT_REACHED:
        return note(c, FAULT_FULL, code, text);
    case ER_ACCESS_DENIED_ERROR:
    case ER_ACCESS_DENIED_NO_PASSWORD_ERROR:
        return note(c, FAULT_PASSWORD, code, text);
    case ER_HOST_NOT_PRIVILEGED:
    case ER_HOST_IS_BLOCKED:
    case ER_ACCOUNT_HAS_BEEN_LOCKED:
    case MYSQL_LOCKED:
    case ER_MUST_CHANGE_PASSWORD_LOGIN:
    case CR_AUTH_PLUGIN_CANNOT_LOAD:
        return note(c, FAULT_ACCOUNT, code, text);
    case ER_BAD_DB_ERROR:
    case ER_DBACCESS_DENIED_ERROR:
        return note(c, FAULT_DATABASE, code, text);
    case MYSQL_NEEDS_TLS:
        return note(c, FAULT_NEEDS_TLS, code, NULL);
    case CR_SSL_CONNECTION_ERROR:
        if (!(m->server_capabilities & CLIENT_SSL))
            return note(c, FAULT_NO_TLS, code, NULL);
        return note(c, FAULT_CERTIFICATE, code, text);
    default:
        return note(c, FAULT_UNREACHABLE, code, text);
    }
}

/* --- the session --- */

/* MYSQL_OPT_SSL_ENFORCE alone goes on in plain text if the server offers no TLS. */
static void set_options(MYSQL *m, const struct cluster_database *d, const char *ca_file)
{
    unsigned connect_s = SQL_CONNECT_S, silence_s = d->timeout_ms / 1000 + SQL_SILENCE_S;
    unsigned tcp = MYSQL_PROTOCOL_TCP, no = 0;
    size_t packet_max = SQL_ANSWER_MAX_BYTES;
    my_bool has_tls = ca_file != NULL;
    (void)mysql_options(m, MYSQL_OPT_PROTOCOL, &tcp); /* also for "localhost" */
    (void)mysql_options(m, MYSQL_OPT_CONNECT_TIMEOUT, &connect_s);
    (void)mysql_options(m, MYSQL_OPT_READ_TIMEOUT, &silence_s);
    (void)mysql_options(m, MYSQL_OPT_WRITE_TIMEOUT, &silence_s);
    (void)mysql_options(m, MYSQL_OPT_LOCAL_INFILE, &no);
    (void)mysql_options(m, MYSQL_OPT_MAX_ALLOWED_PACKET, &packet_max);
    (void)mysql_options(m, MYSQL_SET_CHARSET_NAME, "utf8mb4");
    (void)mysql_options(m, MYSQL_OPT_SSL_ENFORCE, &has_tls);
    (void)mysql_options(m, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &has_tls);
    if (ca_file)
        (void)mysql_options(m, MYSQL_OPT_SSL_CA, ca_file);
    (void)mysql_options4(m, MYSQL_OPT_CONNECT_ATTR_ADD, "program_name", "oneid-feed");
}

/* Undoes each server setting that would change an answer unseen. Waiting for a lock ends before the
 * statement's timeout, because fewer keys would not help. */
static enum sql_fault prepare(struct sql_connection *c, MYSQL *m)
{
    unsigned ms = c->database->timeout_ms;
    char timeout[64], locks[64];
    if (mariadb_connection(m))
        (void)snprintf(timeout, sizeof timeout, "SET max_statement_time = %u / 1000", ms);
    else
        (void)snprintf(timeout, sizeof timeout, "SET max_execution_time = %u", ms);
    (void)snprintf(locks, sizeof locks, "SET lock_wait_timeout = %u", ms < 2000 ? 1 : ms / 2000);
    const char *const settings[] = {
        "SET NAMES utf8mb4",
        "SET autocommit = 1",
        "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED",
        "SET SESSION TRANSACTION READ ONLY",
        "SET sql_select_limit = 18446744073709551615",
        "SET sql_notes = 0",
        "SET div_precision_increment = CAST(GREATEST(@@div_precision_increment, 4) AS UNSIGNED)",
        "SET max_error_count = 65535",
        "SET sql_mode = REPLACE(REPLACE(@@sql_mode, 'NO_ZERO_IN_DATE', ''), 'NO_ZERO_DATE', '')",
        timeout,
        locks};
    for (size_t i = 0; i < sizeof settings / sizeof *settings; i++) {
        unsigned code = mysql_query(m, settings[i]) ? mysql_errno(m) : 0;
        /* Older servers, and others that speak this protocol, lack some of the settings. */
        if (code == 0 || code == ER_UNKNOWN_SYSTEM_VARIABLE || code == ER_NOT_SUPPORTED_YET ||
            code == ER_SPECIFIC_ACCESS_DENIED_ERROR)
            continue;
        enum sql_fault fault = fault_of_statement(code);
        return note(c, fault == FAULT_VALUE ? FAULT_SESSION : fault, code, mysql_error(m));
    }
    return FAULT_NONE;
}

static enum sql_fault connect_to(struct sql_connection *c, const char *password,
                                 const char *ca_file)
{
    const struct cluster_database *d = c->database;
    struct session *s = c->handle = zalloc_or_abort(sizeof *s);
    MYSQL *m = s->mysql = mysql_init(NULL);
    if (!m)
        return sql_note(c, FAULT_UNREACHABLE, NULL, error_text(ERR_NOMEM));
    set_options(m, d, ca_file);
    if (!mysql_real_connect(m, d->host, d->user, password, d->name, d->port, NULL, 0))
        return note_refusal(c, m);
    sql_watch(c, mysql_get_socket(m));
    const char *version = mysql_get_server_info(m);
    (void)snprintf(c->server, sizeof c->server, "%s %.*s", mysql_get_server_name(m),
                   (int)strspn(version, "0123456789."), version);
    return prepare(c, m);
}

static void close_session(void *handle)
{
    struct session *s = handle;
    mysql_free_result(s->stamps);
    mysql_close(s->mysql);
    arena_close(&s->arena);
    free(s);
}

/* --- the time zone --- */

static int32_t offset_s(const struct session *s, int64_t utc_s)
{
    return zone_offset_s(s->rules, utc_s + zone_offset_s(s->rules, utc_s));
}

/* With one offset, the times of half the year would be wrong by an hour. */
static bool lacks_offsets(const struct session *s)
{
    return *s->name && !s->is_system && s->has_summer_time;
}

static bool is_name_byte(char c)
{
    return isalnum((uint8_t)c) || c == '_' || c == '$' || (uint8_t)c >= 0x80;
}

/* A text within one line does not count, such as a row's key, and neither does a test for NULL. */
static bool uses_name(const char *statement, const char *name)
{
    const size_t len = strlen(name);
    for (const char *p = statement; *p; p++) {
        if (*p == '\'' && p[1 + strcspn(p + 1, "'\n")] == '\'')
            p += 1 + strcspn(p + 1, "'");
        else if ((p == statement || !is_name_byte(p[-1])) && strncasecmp(p, name, len) == 0 &&
                 !is_name_byte(p[len]) &&
                 strncasecmp(p + len + strspn(p + len, "` \n"), "IS N", 4) != 0)
            return true;
    }
    return false;
}

/* An answer does not show that DATE(t) or a condition has read a TIMESTAMP. So no statement may
 * name such a column together with its table, and with its database if that is another one. */
static enum sql_fault find_timestamp(struct sql_connection *c, struct session *s,
                                     const char *statement)
{
    static const char LIST[] = "SELECT table_name, column_name, NULLIF(table_schema, DATABASE()) "
                               "FROM information_schema.columns WHERE data_type = 'timestamp'";
    if (!s->stamps && (mysql_query(s->mysql, LIST) || !(s->stamps = mysql_store_result(s->mysql))))
        return note_error(c, s->mysql);
    mysql_data_seek(s->stamps, 0);
    for (MYSQL_ROW row; (row = mysql_fetch_row(s->stamps)) != NULL;) {
        if (uses_name(statement, row[0]) && uses_name(statement, row[1]) &&
            (!row[2] || uses_name(statement, row[2])))
            return sql_note(c, FAULT_ZONE, s->name, row[1]);
    }
    return FAULT_NONE;
}

static bool try_zone(struct session *s, const char *zone)
{
    struct buf text = {0};
    if (strcmp(s->zone, zone) == 0)
        return true;
    text_put(&text, "SET time_zone = ");
    sql_put_value(DATABASE_MYSQL, SQL_TEXT, bytes_of_str(zone), &text);
    bool is_set = mysql_real_query(s->mysql, (const char *)text.data, text.len) == 0;
    buf_free(&text);
    if (is_set)
        (void)snprintf(s->zone, sizeof s->zone, "%s", zone);
    return is_set;
}

static bool try_offset(struct session *s, int32_t east_s)
{
    char text[24];
    (void)snprintf(text, sizeof text, "%c%02d:%02d", east_s < 0 ? '-' : '+', abs(east_s) / 3600,
                   abs(east_s) / 60 % 60);
    return try_zone(s, text);
}

/* Compares the zone with that of the server's machine, each 14 days since 1970. */
static void study_zone(struct session *s, int64_t now_s)
{
    struct buf text = {0};
    char term[96];
    s->has_summer_time = false;
    text_put(&text, "SELECT 1 FROM DUAL WHERE TRUE");
    for (int64_t t = INT64_C(2) * DAY_S; t < now_s + INT64_C(366) * DAY_S;
         t += INT64_C(14) * DAY_S) {
        s->has_summer_time |=
            t > now_s - INT64_C(3660) * DAY_S && offset_s(s, t) != offset_s(s, now_s);
        (void)snprintf(term, sizeof term,
                       " AND FROM_UNIXTIME(%lld) = '1970-01-01' + INTERVAL %lld SECOND",
                       (long long)t, (long long)t + offset_s(s, t));
        text_put(&text, offset_s(s, t - DAY_S) == offset_s(s, t + DAY_S) ? term : "");
    }
    MYSQL_RES *same =
        try_zone(s, "SYSTEM") && !mysql_real_query(s->mysql, (const char *)text.data, text.len)
            ? mysql_store_result(s->mysql)
            : NULL;
    s->is_system = same && mysql_num_rows(same) > 0;
    mysql_free_result(same);
    buf_free(&text);
}

/* Many servers have no tables of named zones. They get their machine's zone if that is the same,
 * and else the zone's present offset. */
static enum sql_fault set_zone(struct sql_connection *c, struct session *s, const char *zone)
{
    const int64_t now_s = clock_wall_ms() / 1000;
    if (strcmp(s->name, zone) != 0) {
        s->name[0] = '\0';
        if (try_zone(s, zone))
            return FAULT_NONE;
        arena_reset(&s->arena);
        if (mysql_errno(s->mysql) != ER_UNKNOWN_TIME_ZONE ||
            !(s->rules = zone_open(zone, &s->arena)))
            return note_error(c, s->mysql);
        (void)snprintf(s->name, sizeof s->name, "%s", zone);
        study_zone(s, now_s);
    }
    return s->is_system || try_offset(s, offset_s(s, now_s)) ? FAULT_NONE : note_error(c, s->mysql);
}

/* --- the answer --- */

static enum sql_type type_of(const MYSQL_FIELD *f)
{
    switch ((int)f->type) {
    case MYSQL_TYPE_TINY:
    case MYSQL_TYPE_SHORT:
    case MYSQL_TYPE_INT24:
    case MYSQL_TYPE_LONG:
    case MYSQL_TYPE_LONGLONG:
    case MYSQL_TYPE_YEAR:
    case MYSQL_TYPE_BIT:
        return SQL_INTEGER;
    case MYSQL_TYPE_DECIMAL:
    case MYSQL_TYPE_NEWDECIMAL:
        return SQL_DECIMAL;
    case MYSQL_TYPE_FLOAT:
        return SQL_FLOAT;
    case MYSQL_TYPE_DOUBLE:
        return SQL_DOUBLE;
    case MYSQL_TYPE_DATE:
    case MYSQL_TYPE_NEWDATE:
        return SQL_DATE;
    case MYSQL_TYPE_DATETIME:
    case MYSQL_TYPE_TIMESTAMP:
        return SQL_DATETIME;
    case MYSQL_TYPE_TIME:
    case MYSQL_TYPE_JSON:
    case MYSQL_TYPE_NULL:
        return SQL_TEXT;
    default:
        if (f->flags & (ENUM_FLAG | SET_FLAG))
            return f->flags & SET_FLAG ? SQL_SET : SQL_ENUM;
        return f->charsetnr == CHARSET_BINARY ? SQL_BINARY : SQL_TEXT;
    }
}

/* A column of type BIT arrives as bytes, but COALESCE(flag, flag) as digits. MariaDB then sets the
 * flag of binary data, and MySQL does not. Only up to 5 bits can a byte not look like a digit. */
static bool has_bytes(const MYSQL_FIELD *f, const char *text)
{
    return f->length > 5 ? !(f->flags & BINARY_FLAG) : *text < '0';
}

static bool has_unclear_bits(MYSQL *m, const MYSQL_FIELD *f)
{
    return f->type == MYSQL_TYPE_BIT && f->length > 5 && !*f->org_table && !mariadb_connection(m);
}

static void add_cell(struct sql_answer *a, const MYSQL_FIELD *f, enum sql_type type,
                     const char *text, size_t len)
{
    if (text && f->type == MYSQL_TYPE_BIT && has_bytes(f, text)) {
        uint64_t number = 0;
        for (size_t i = 0; i < len; i++)
            number = number << 8 | (uint8_t)text[i];
        sql_add_number(a, number);
    } else if (text && type == SQL_BINARY) {
        (void)sodium_bin2hex(sql_add_cell(a, 2 * len), 2 * len + 1, (const uint8_t *)text, len);
    } else {
        bool is_zero = text && (type == SQL_DATE || type == SQL_DATETIME) &&
                       text_begins_with(bytes_of(text, len), "0000-00-00");
        is_zero |= text && f->type == MYSQL_TYPE_YEAR && strcmp(text, "0000") == 0;
        sql_add_text(a, is_zero ? NULL : text, len);
    }
}

/* The rows end in the same way after an error, such as the timeout. Only mysql_errno tells. */
static enum sql_fault fetch(struct sql_connection *c, struct session *s, MYSQL_RES *result,
                            struct sql_answer *a)
{
    const MYSQL_FIELD *fields = mysql_fetch_fields(result);
    size_t n = mysql_num_fields(result);
    sql_begin_columns(a, n);
    for (size_t i = 0; i < n; i++) {
        if (fields[i].type == MYSQL_TYPE_TIMESTAMP && lacks_offsets(s))
            return sql_note(c, FAULT_ZONE, NULL, s->name);
        if (has_unclear_bits(s->mysql, &fields[i]))
            return sql_note(c, FAULT_BITS, NULL, fields[i].name);
        sql_add_column(a, fields[i].name, type_of(&fields[i]));
        a->columns[i].ignores_case =
            a->columns[i].type == SQL_TEXT && !(fields[i].flags & BINARY_FLAG);
    }
    for (MYSQL_ROW row; (row = mysql_fetch_row(result)) != NULL;) {
        const unsigned long *lengths = mysql_fetch_lengths(result);
        for (size_t i = 0; i < n; i++)
            add_cell(a, &fields[i], a->columns[i].type, row[i], lengths[i]);
        if (sql_end_row(a))
            return FAULT_TOO_LARGE;
    }
    return mysql_errno(s->mysql) ? note_error(c, s->mysql) : FAULT_NONE;
}

/* Only a warning of deprecated syntax says nothing against the answer. */
static enum sql_fault judge_warnings(struct sql_connection *c, MYSQL *m)
{
    unsigned left = mysql_warning_count(m), code = 0;
    if (left == 0)
        return FAULT_NONE;
    MYSQL_RES *result = mysql_query(m, "SHOW WARNINGS") ? NULL : mysql_store_result(m);
    if (!result)
        return note_error(c, m);
    for (MYSQL_ROW row; mysql_num_fields(result) > 1 && left > 0 && (row = mysql_fetch_row(result));
         left--) {
        code = row[1] ? (unsigned)strtoul(row[1], NULL, 10) : 0;
        if (code != ER_WARN_DEPRECATED_SYNTAX && code != ER_WARN_DEPRECATED_SYNTAX_NO_REPLACEMENT &&
            (!code || mariadb_connection(m) || !strstr(MYSQL_DEPRECATIONS, row[1])))
            break;
    }
    mysql_free_result(result);
    if (left == 0)
        return FAULT_NONE;
    return code ? note(c, fault_of_statement(code), code, NULL) : FAULT_VALUE; /* it lists none */
}

static enum sql_fault run(struct sql_connection *c, const char *statement, struct sql_answer *a)
{
    struct session *s = c->handle;
    MYSQL *m = s->mysql;
    MYSQL_RES *result = mysql_query(m, statement) ? NULL : mysql_use_result(m);
    if (!result)
        return mysql_errno(m) ? note_error(c, m) : FAULT_WRITES;
    enum sql_fault fault = fetch(c, s, result, a);
    if (fault && !mysql_errno(m))
        sql_break(c);
    mysql_free_result(result);
    if (fault)
        return fault;
    return mysql_more_results(m) ? FAULT_WRITES : judge_warnings(c, m);
}

/* The local time with which a cell begins, or 0. A date counts from 23:00, to cover summer's eve.
 */
static int64_t time_of(struct bytes cell)
{
    int year, month, day, hour = 23;
    if (cell.len < 10 || cell.data[4] != '-' ||
        /* NOLINTNEXTLINE(cert-err34-c): four digits cannot overflow */
        sscanf((const char *)cell.data, "%4d-%2d-%2d %2d", &year, &month, &day, &hour) < 3 ||
        year < 1970)
        return 0;
    return (int64_t)clock_day_of_date(year, month, day) * DAY_S + hour * INT64_C(3600);
}

/* China had summer time from 1986 to 1991. With today's offset, a birthday of those summers is a
 * day early. So a cell of a time with another offset comes from a second run, with that one. */
static enum sql_fault mend_times(struct sql_connection *c, const char *statement,
                                 struct sql_answer *a)
{
    struct session *s = c->handle;
    struct sql_answer other = {0};
    struct bytes *cells = (void *)a->cells.data;
    enum sql_fault fault = FAULT_NONE;
    int32_t present = offset_s(s, clock_wall_ms() / 1000), ran = present;
    for (size_t i = 0; !fault && i < a->n_rows * a->n_columns; i++) {
        const int64_t t = time_of(cells[i]);
        if (t == 0 || zone_offset_s(s->rules, t) == present)
            continue;
        if (ran != zone_offset_s(s->rules, t)) {
            sql_answer_free(&other);
            fault = try_offset(s, ran = zone_offset_s(s->rules, t)) ? run(c, statement, &other)
                                                                    : FAULT_LOST;
        }
        if (!fault &&
            (other.cells.len != a->cells.len || llabs(time_of(sql_cell(&other, 0, i)) - t) > DAY_S))
            fault = FAULT_CONFLICT; /* the rows have changed meanwhile */
        if (fault)
            break;
        const struct bytes cell = sql_cell(&other, 0, i);
        cells[i] = cell;
        if (cell.data) /* with its NUL */
            cells[i].data = arena_must_copy(&a->arena, bytes_of(cell.data, cell.len + 1)).data;
    }
    sql_answer_free(&other);
    return fault;
}

static enum sql_fault query(struct sql_connection *c, const char *zone, const char *statement,
                            struct sql_answer *a)
{
    struct session *s = c->handle;
    enum sql_fault fault = set_zone(c, s, zone);
    if (!fault && lacks_offsets(s))
        fault = uses_name(statement, "FROM_UNIXTIME") || uses_name(statement, "UNIX_TIMESTAMP")
                    ? sql_note(c, FAULT_ZONE, NULL, s->name)
                    : find_timestamp(c, s, statement);
    fault = fault ? fault : run(c, statement, a);
    return fault || !*s->name || s->is_system || s->has_summer_time ? fault
                                                                    : mend_times(c, statement, a);
}

const struct sql_driver SQL_MYSQL = {connect_to, query, close_session};
