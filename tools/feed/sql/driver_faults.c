/* The texts of the drivers' errors. The database's code and words follow where they are safe. */
#include "driver_internal.h"

#include <stdio.h>

static const struct {
    enum error_code code;
    const char *text;
} FAULTS[] = {
    [FAULT_HOST] = {ERR_UNAVAILABLE,
                    CODED(sql_host_unknown,
                          "the host's name is unknown; check the feed's key database")},
    [FAULT_UNREACHABLE] = {ERR_UNAVAILABLE,
                           CODED(sql_unreachable,
                                 "the database does not answer; check that it runs, its host, port "
                                 "and kind, and the firewall")},
    [FAULT_FULL] =
        {ERR_UNAVAILABLE,
         CODED(sql_no_room,
               "the database takes no connection now; wait, or raise its limit of connections")},
    [FAULT_PASSWORD] =
        {ERR_DENIED,
         CODED(sql_password_refused,
               "the database refuses the user or the password; check password_file, "
               "that the account may connect from this machine, and whether it needs tls: on")},
    [FAULT_ACCOUNT] =
        {ERR_DENIED,
         CODED(
             sql_account_refused,
             "the database does not admit this account from this machine; ask its administrator")},
    [FAULT_DATABASE] =
        {ERR_CONFIG,
         CODED(
             sql_database_unknown,
             "the account sees no database of this name; check the name, and GRANT SELECT on it")},
    [FAULT_NO_TLS] = {ERR_CONFIG, CODED(sql_no_tls, "the database offers no TLS; turn it on there, "
                                                    "or write tls: off if the network is private")},
    [FAULT_NEEDS_TLS] = {ERR_CONFIG,
                         CODED(sql_needs_tls,
                               "the database requires TLS; write tls: on, and give ca_file")},
    [FAULT_CERTIFICATE] =
        {ERR_CONFIG,
         CODED(sql_certificate,
               "the database's certificate is not trusted; put its authority "
               "into ca_file, and use a host that it names. The one that MySQL generates names "
               "none, so issue another or use an SSH tunnel")},
    [FAULT_SESSION] = {ERR_CONFIG, CODED(sql_session_refused,
                                         "the database refuses the settings of a read-only "
                                         "session; connect to it without a proxy")},
    [FAULT_LOST] =
        {ERR_UNAVAILABLE,
         CODED(sql_connection_lost,
               "the connection to the database was lost; if this repeats, see the database's log")},
    [FAULT_CANCELLED] = {ERR_CANCELLED, CODED(word_cancelled, "cancelled")},
    [FAULT_QUERY] = {ERR_SYNTAX,
                     CODED(sql_query_wrong,
                           "the database refuses the SQL; correct it in the query's file")},
    [FAULT_GRANT] = {ERR_DENIED,
                     CODED(
                         sql_grant_missing,
                         "the account may not read this; check the name, and GRANT SELECT on it")},
    [FAULT_POLICY] = {ERR_DENIED,
                      CODED(sql_row_security, "row security would hide rows from the account; run "
                                              "ALTER ROLE with BYPASSRLS for it")},
    [FAULT_WRITES] = {ERR_SYNTAX,
                      CODED(sql_not_select,
                            "a feed only reads; write one SELECT that changes and locks nothing")},
    [FAULT_ZONE] = {ERR_SYNTAX,
                    CODED(sql_zone_unknown,
                          "the database does not know the time zone; load its zone "
                          "tables, or give the query's file an offset as its timezone")},
    [FAULT_BITS] =
        {ERR_SYNTAX,
         CODED(sql_bits_unclear,
               "MySQL does not say how it writes this expression of type BIT; add + 0 to it")},
    [FAULT_MONEY] =
        {ERR_SYNTAX,
         CODED(sql_money_type,
               "the type money is written in the server's locale; add ::numeric to the column")},
    [FAULT_CONFLICT] = {ERR_UNAVAILABLE,
                        CODED(sql_gave_up, "the database gave up the statement, as for a lock or a "
                                           "lack of room; if this repeats, see its log")},
    [FAULT_TIMEOUT] = {ERR_TIMEOUT,
                       CODED(sql_timeout, "the statement took too long; index the columns of its "
                                          "key and joins, or raise the feed's timeout")},
    [FAULT_TOO_LARGE] = {ERR_TOO_LARGE,
                         CODED(sql_answer_too_large,
                               "the answer has over 64 MiB, or a value exceeds max_allowed_packet; "
                               "select fewer or shorter columns, and check the joins")},
    [FAULT_CUT] = {ERR_INVALID,
                   CODED(sql_concat_cut,
                         "the database cut a GROUP_CONCAT; raise its group_concat_max_len")},
    [FAULT_CONVERSION] = {ERR_INVALID,
                          CODED(sql_conversion, "the database cannot convert a value; check casts, "
                                                "dates, and texts that are compared with numbers")},
    [FAULT_DIVISION] = {ERR_INVALID,
                        CODED(sql_division, "the query divides by zero; write NULLIF(divisor, 0)")},
    [FAULT_SUBQUERY] = {ERR_INVALID,
                        CODED(sql_subquery_rows,
                              "a subquery gives several rows for one value; aggregate them")},
    [FAULT_VALUE] = {ERR_INVALID, CODED(sql_error_withheld,
                                        "the database reports an error or warning whose text may "
                                        "quote a row; run the query in its client to read it")},
};

enum sql_fault sql_note(struct sql_connection *c, enum sql_fault fault, const char *code,
                        const char *text)
{
    int shown = text ? (int)strcspn(text, "\r\n") : 0;
    (void)snprintf(c->detail, sizeof c->detail, "%s%s%.*s", code ? code : "",
                   code && shown ? " " : "", shown, text ? text : "");
    return fault;
}

/* A text may be cut within a character, and a server may greet in its own encoding. A log's line
 * has the text within double quotes. */
static void make_printable(char *text)
{
    bool is_utf8 = bytes_is_utf8(bytes_of_str(text));
    for (; *text; text++) {
        if ((uint8_t)*text < ' ' || (!is_utf8 && (uint8_t)*text > '~'))
            *text = '?';
        else if (*text == '"')
            *text = '\'';
    }
}

enum error_code sql_explain(const struct sql_connection *c, enum sql_fault fault, struct error *err)
{
    if (fault == FAULT_NONE)
        return ERR_OK;
    (void)error_set(err, FAULTS[fault].code, "%s%s%s", FAULTS[fault].text, *c->detail ? ": " : "",
                    c->detail);
    make_printable(err->msg);
    return err->code;
}
