/* PostgreSQL, through libpq. Its calls that block have no timeout, so this file does the waiting.
 */
#include "driver_internal.h"

#include <base/alloc.h>
#include <base/text.h>

#include <errno.h>
#include <libpq-fe.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

/* The numbers of the built-in types, which never change. */
enum {
    OID_BOOL = 16,
    OID_BYTEA = 17,
    OID_INT8 = 20,
    OID_INT2 = 21,
    OID_INT4 = 23,
    OID_FLOAT4 = 700,
    OID_FLOAT8 = 701,
    OID_MONEY = 790,
    OID_BPCHAR = 1042,
    OID_DATE = 1082,
    OID_TIMESTAMP = 1114,
    OID_TIMESTAMPTZ = 1184,
    OID_BIT = 1560,
    OID_NUMERIC = 1700,
};
enum { STATE_LEN = 5 };

struct session {
    PGconn *pg;
    msec_t deadline_ms;          /* monotonic */
    char warning[STATE_LEN + 1]; /* the SQLSTATE of the statement's warning; "": none */
};

/* --- errors --- */

/* The first row applies whose text begins an SQLSTATE. */
static const struct {
    const char *state;
    enum sql_fault fault;
} STATES[] = {{"28P01", FAULT_PASSWORD}, {"28", FAULT_ACCOUNT},     {"3D000", FAULT_DATABASE},
              {"53300", FAULT_FULL},     {"57P03", FAULT_FULL},     {"57014", FAULT_TIMEOUT},
              {"57", FAULT_LOST},        {"08", FAULT_LOST},        {"40", FAULT_CONFLICT},
              {"53", FAULT_CONFLICT},    {"55P03", FAULT_CONFLICT}, {"58", FAULT_CONFLICT},
              {"25006", FAULT_WRITES},   {"42501", FAULT_GRANT},    {"42", FAULT_QUERY},
              {"0A", FAULT_QUERY},       {"3F", FAULT_QUERY},       {"55", FAULT_QUERY},
              {"22012", FAULT_DIVISION}, {"22", FAULT_CONVERSION},  {"21000", FAULT_SUBQUERY},
              {"", FAULT_VALUE}};

static enum sql_fault fault_of(const char *state)
{
    size_t i = 0;
    while (!text_begins_with(bytes_of_str(state), STATES[i].state))
        i++;
    return STATES[i].fault;
}

/* A text with a position in the statement comes from the parser, which has seen no row. It may
 * quote a key, so it ends before the first literal. */
static enum sql_fault note_error(struct sql_connection *c, const PGresult *r)
{
    const char *state = PQresultErrorField(r, PG_DIAG_SQLSTATE);
    const char *text = PQresultErrorField(r, PG_DIAG_MESSAGE_PRIMARY);
    char shown[sizeof c->detail];
    if (!state || !text)
        return FAULT_LOST;
    enum sql_fault fault = fault_of(state);
    const char *source = PQresultErrorField(r, PG_DIAG_SOURCE_FUNCTION);
    if (fault == FAULT_GRANT && source && strcmp(source, "check_enable_rls") == 0)
        return sql_note(c, FAULT_POLICY, state, text);
    bool is_of_parser = PQresultErrorField(r, PG_DIAG_STATEMENT_POSITION) != NULL;
    bool is_nested = PQresultErrorField(r, PG_DIAG_CONTEXT) != NULL;
    bool has_names = (fault == FAULT_QUERY && is_of_parser) || fault == FAULT_GRANT;
    (void)snprintf(shown, sizeof shown, "%.*s%s", (int)strcspn(text, "'"), text,
                   strcmp(state, "42601") == 0 && strchr(text, '\'')
                       ? "...\"; an alias needs double quotes"
                       : "");
    return sql_note(c, fault, state, has_names && !is_nested ? shown : NULL);
}

/* libpq gives a refusal only as a text. The server's part is in the server's language, and follows
 * "FATAL:  28P01: ". libpq's own part is English, because the feed sets no locale. */
static enum sql_fault note_refusal(struct sql_connection *c, const char *text)
{
    static const struct {
        const char *words;
        enum sql_fault fault;
    } OWN[] = {
        {"could not translate host", FAULT_HOST},      {"no password supplied", FAULT_PASSWORD},
        {"server does not support SSL", FAULT_NO_TLS}, {"certificate verify", FAULT_CERTIFICATE},
        {"server certificate", FAULT_CERTIFICATE},     {"could not read root", FAULT_CERTIFICATE}};
    const char *at = strstr(text, ":  ");
    if (at && strlen(at) > 3 + STATE_LEN && at[3 + STATE_LEN] == ':') {
        enum sql_fault fault = fault_of(at + 3);
        bool is_known = fault < FAULT_CANCELLED;
        return sql_note(c, is_known ? fault : FAULT_ACCOUNT, NULL, at + 3);
    }
    for (size_t i = 0; i < sizeof OWN / sizeof *OWN; i++) {
        if ((at = strstr(text, OWN[i].words)) != NULL)
            return sql_note(c, OWN[i].fault, NULL, at);
    }
    return sql_note(c, FAULT_UNREACHABLE, NULL, text);
}

/* It also keeps libpq from printing the text. */
static void on_notice(void *session, const PGresult *r)
{
    struct session *s = session;
    const char *severity = PQresultErrorField(r, PG_DIAG_SEVERITY_NONLOCALIZED);
    const char *state = PQresultErrorField(r, PG_DIAG_SQLSTATE);
    if (severity && state && strcmp(severity, "WARNING") == 0)
        (void)snprintf(s->warning, sizeof s->warning, "%s", state);
}

/* --- the session --- */

/* False after the deadline. */
static bool wait_for(const struct session *s, short events)
{
    struct pollfd p = {.fd = PQsocket(s->pg), .events = events};
    int n;
    do {
        msec_t left_ms = s->deadline_ms - clock_mono_ms();
        n = p.fd < 0 ? 0 : poll(&p, 1, left_ms > 0 ? (int)left_ms : 0);
    } while (n < 0 && errno == EINTR);
    return n > 0;
}

static enum sql_fault connect_to(struct sql_connection *c, const char *password,
                                 const char *ca_file)
{
    static const char NO_FILE[] = "/dev/null/none"; /* in place of those in the home folder */
    static const char *const KEYS[] = {
        "host",    "port",        "user",    "dbname",     "password",        "passfile",
        "sslmode", "sslrootcert", "sslcert", "gssencmode", "client_encoding", "application_name",
        NULL};
    const struct cluster_database *d = c->database;
    struct session *s = c->handle = zalloc_or_abort(sizeof *s);
    char port[8];
    (void)snprintf(port, sizeof port, "%u", (unsigned)d->port);
    const char *const values[] = {d->host,
                                  port,
                                  d->user,
                                  d->name,
                                  password,
                                  NO_FILE,
                                  ca_file ? "verify-full" : "disable",
                                  ca_file,
                                  NO_FILE,
                                  "disable",
                                  "UTF8",
                                  "oneid-feed",
                                  NULL};
    s->pg = PQconnectStartParams(KEYS, values, 0);
    s->deadline_ms = clock_mono_ms() + (msec_t)SQL_CONNECT_S * 1000;
    (void)PQsetErrorVerbosity(s->pg, PQERRORS_VERBOSE);
    (void)PQsetNoticeReceiver(s->pg, on_notice, s);
    PostgresPollingStatusType step = PGRES_POLLING_WRITING;
    while (step != PGRES_POLLING_OK) {
        if (step == PGRES_POLLING_FAILED || PQstatus(s->pg) == CONNECTION_BAD)
            return note_refusal(c, PQerrorMessage(s->pg));
        if (!wait_for(s, step == PGRES_POLLING_READING ? POLLIN : POLLOUT))
            return sql_note(c, FAULT_UNREACHABLE, d->host, error_text(ERR_TIMEOUT));
        step = PQconnectPoll(s->pg);
    }
    sql_watch(c, PQsocket(s->pg));
    const char *version = PQparameterStatus(s->pg, "server_version");
    version = version ? version : "";
    (void)snprintf(c->server, sizeof c->server, "PostgreSQL %.*s", (int)strcspn(version, " "),
                   version);
    return PQsetnonblocking(s->pg, 1) == 0 ? FAULT_NONE : FAULT_LOST;
}

static void close_session(void *handle)
{
    struct session *s = handle;
    PQfinish(s->pg);
    free(s);
}

/* --- the answer --- */

static enum sql_type type_of(Oid oid)
{
    switch (oid) {
    case OID_BOOL:
    case OID_INT2:
    case OID_INT4:
    case OID_INT8:
    case OID_BIT:
        return SQL_INTEGER;
    case OID_NUMERIC:
        return SQL_DECIMAL;
    case OID_FLOAT4:
        return SQL_FLOAT;
    case OID_FLOAT8:
        return SQL_DOUBLE;
    case OID_DATE:
        return SQL_DATE;
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ:
        return SQL_DATETIME;
    case OID_BYTEA:
        return SQL_BINARY;
    default:
        return SQL_TEXT;
    }
}

static void add_cell(struct sql_answer *a, const PGresult *r, int column)
{
    const char *text = PQgetvalue(r, 0, column);
    size_t len = (size_t)PQgetlength(r, 0, column);
    enum sql_type type = a->columns[column].type;
    Oid oid = PQftype(r, column);
    while (oid == OID_BPCHAR && len > 0 && text[len - 1] == ' ')
        len--;
    if (PQgetisnull(r, 0, column) ||
        ((type == SQL_DATE || type == SQL_DATETIME) && strstr(text, "infinity")))
        sql_add_text(a, NULL, 0);
    else if (oid == OID_BOOL)
        sql_add_text(a, *text == 't' ? "1" : "0", 1);
    else if (oid == OID_BIT && len <= 64)
        sql_add_number(a, strtoull(text, NULL, 2));
    else if (oid == OID_BYTEA && len >= 2)
        sql_add_text(a, text + 2, len - 2); /* after \x */
    else
        sql_add_text(a, text, len);
}

/* `a` is NULL for the driver's own commands. */
static enum sql_fault take(struct sql_connection *c, const PGresult *r, struct sql_answer *a)
{
    ExecStatusType status = PQresultStatus(r);
    if (status == PGRES_FATAL_ERROR)
        return note_error(c, r);
    if (!a)
        return FAULT_NONE;
    if (status != PGRES_SINGLE_TUPLE && status != PGRES_TUPLES_OK)
        return FAULT_WRITES;
    if (!a->columns) {
        sql_begin_columns(a, (size_t)PQnfields(r));
        for (int i = 0; i < PQnfields(r); i++) {
            if (PQftype(r, i) == OID_MONEY)
                return sql_note(c, FAULT_MONEY, NULL, PQfname(r, i));
            sql_add_column(a, PQfname(r, i), type_of(PQftype(r, i)));
        }
    }
    if (status == PGRES_TUPLES_OK)
        return FAULT_NONE;
    for (int i = 0; i < PQnfields(r); i++)
        add_cell(a, r, i);
    return sql_end_row(a);
}

/* Sends what is queued, and takes all its results. */
static enum sql_fault finish(struct sql_connection *c, struct sql_answer *a)
{
    struct session *s = c->handle;
    for (;;) {
        while (PQisBusy(s->pg)) {
            int unsent = PQflush(s->pg);
            if (unsent < 0 || !wait_for(s, unsent ? POLLIN | POLLOUT : POLLIN) ||
                !PQconsumeInput(s->pg))
                return FAULT_LOST;
        }
        PGresult *r = PQgetResult(s->pg);
        if (!r)
            return FAULT_NONE;
        enum sql_fault fault = take(c, r, a);
        PQclear(r);
        if (fault)
            return fault;
    }
}

static enum sql_fault command(struct sql_connection *c, const char *text)
{
    const struct session *s = c->handle;
    return PQsendQuery(s->pg, text) ? finish(c, NULL) : FAULT_LOST;
}

/* The settings belong to the transaction, so they also hold behind a pool such as PgBouncer.
 * Waiting for a lock ends before the statement's timeout, because fewer keys would not help. A
 * plain '+08:00' would mean eight hours west. */
static enum sql_fault begin(struct sql_connection *c, const char *zone)
{
    struct buf text = {0};
    char timeouts[96];
    unsigned ms = c->database->timeout_ms;
    (void)snprintf(timeouts, sizeof timeouts,
                   "SET LOCAL statement_timeout = %u; SET LOCAL lock_timeout = %u; ", ms, ms / 2);
    /* Without constraint_exclusion, a search for NULL keys scans a table whose key is NOT NULL. */
    text_put(&text, "BEGIN ISOLATION LEVEL READ COMMITTED, READ ONLY; SET LOCAL DateStyle = ISO; "
                    "SET LOCAL bytea_output = hex; SET LOCAL extra_float_digits = 1; "
                    "SET LOCAL constraint_exclusion = on; SET LOCAL row_security = off; "
                    "SET LOCAL random_page_cost = 1.1; "
                    "SET LOCAL client_min_messages = warning; SET LOCAL TIME ZONE ");
    text_put(&text, *zone == '+' || *zone == '-' ? "INTERVAL " : "");
    sql_put_value(DATABASE_POSTGRESQL, SQL_TEXT, bytes_of_str(zone), &text);
    text_put(&text, "; ");
    buf_put(&text, timeouts, strlen(timeouts) + 1);
    enum sql_fault fault = command(c, (const char *)text.data);
    buf_free(&text);
    if (fault == FAULT_CONVERSION)
        return sql_note(c, FAULT_ZONE, NULL, zone);
    return fault == FAULT_QUERY || sql_is_of_value(fault) ? FAULT_SESSION : fault;
}

static enum sql_fault query(struct sql_connection *c, const char *zone, const char *statement,
                            struct sql_answer *a)
{
    struct session *s = c->handle;
    s->deadline_ms = clock_mono_ms() + c->database->timeout_ms + (msec_t)SQL_SILENCE_S * 1000;
    enum sql_fault fault = begin(c, zone);
    if (fault)
        return fault;
    s->warning[0] = '\0';
    /* Unlike PQsendQuery, this takes only one statement, so the text cannot end the transaction
     * and go on. Single rows let the answer's limit apply before all of it is in memory. */
    if (!PQsendQueryParams(s->pg, statement, 0, NULL, NULL, NULL, NULL, 0) ||
        !PQsetSingleRowMode(s->pg))
        return FAULT_LOST;
    fault = finish(c, a);
    if (fault && (!sql_is_of_value(fault) || finish(c, NULL)))
        return sql_is_of_value(fault) ? FAULT_LOST : fault;
    if (!fault && *s->warning)
        fault = sql_note(c, FAULT_VALUE, s->warning, NULL);
    return command(c, "ROLLBACK") ? FAULT_LOST : fault;
}

const struct sql_driver SQL_POSTGRESQL = {connect_to, query, close_session};
