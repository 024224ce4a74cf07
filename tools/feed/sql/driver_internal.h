/* The parts that the two drivers share. A driver knows its library and its database's error codes.
 * driver.c has the rules that hold for both, and driver_faults.c has the texts. */
#ifndef FEED_SQL_DRIVER_INTERNAL_H
#define FEED_SQL_DRIVER_INTERNAL_H

#include "driver.h"

#include <pthread.h>

enum {
    SQL_CONNECT_S = 5, /* less than the time in which a feed must end after SIGTERM */
    SQL_SILENCE_S = 5, /* after the statement's timeout; then the server is taken for lost */
};

enum sql_fault {
    FAULT_NONE,
    /* of a connection */
    FAULT_HOST,
    FAULT_UNREACHABLE,
    FAULT_FULL,
    FAULT_PASSWORD,
    FAULT_ACCOUNT,
    FAULT_DATABASE,
    FAULT_NO_TLS,
    FAULT_NEEDS_TLS,
    FAULT_CERTIFICATE,
    FAULT_SESSION,
    FAULT_LOST,
    FAULT_CANCELLED,
    /* of a statement */
    FAULT_QUERY,
    FAULT_GRANT,
    FAULT_POLICY,
    FAULT_WRITES,
    FAULT_ZONE,
    FAULT_BITS,
    FAULT_MONEY,
    FAULT_CONFLICT,
    FAULT_TIMEOUT,
    FAULT_TOO_LARGE,
    /* of a value */
    FAULT_CUT,
    FAULT_CONVERSION,
    FAULT_DIVISION,
    FAULT_SUBQUERY,
    FAULT_VALUE,
};

static inline bool sql_is_of_value(enum sql_fault fault)
{
    return fault >= FAULT_CUT;
}

struct sql_driver {
    /* Sets `handle`, also if it fails. `ca_file` is NULL without TLS. */
    enum sql_fault (*connect)(struct sql_connection *c, const char *password, const char *ca_file);
    enum sql_fault (*query)(struct sql_connection *c, const char *zone, const char *statement,
                            struct sql_answer *a);
    void (*close)(void *handle);
};

extern const struct sql_driver SQL_MYSQL, SQL_POSTGRESQL;

struct sql_connection {
    const struct cluster_database *database;
    const struct sql_driver *driver;
    void *handle;     /* the driver's; NULL: not connected */
    char server[48];  /* its product and version */
    char detail[160]; /* of the last fault */

    pthread_mutex_t lock; /* of the next two fields */
    int socket;           /* a duplicate, so that the library cannot close it; -1: none */
    bool is_cancelled;
};

/* A driver calls this as soon as it has signed in. From then on, sql_break and sql_cancel work. */
void sql_watch(struct sql_connection *c, int socket);
/* Ends the connection, so that a library does not read the rest of an answer. */
void sql_break(struct sql_connection *c);

/* Sets `detail`, and returns `fault`. `code` is the database's. `text` must not be one that may
 * quote a row. Either may be NULL. */
enum sql_fault sql_note(struct sql_connection *c, enum sql_fault fault, const char *code,
                        const char *text);
/* Words the fault and its detail. FAULT_NONE gives ERR_OK. */
enum error_code sql_explain(const struct sql_connection *c, enum sql_fault fault,
                            struct error *err);

/* Allocates `columns`; sql_add_column fills the next. */
void sql_begin_columns(struct sql_answer *a, size_t n);
void sql_add_column(struct sql_answer *a, const char *name, enum sql_type type);
/* Appends a cell of `len` bytes, and returns them to be filled. */
char *sql_add_cell(struct sql_answer *a, size_t len);
/* Appends a copy; `text` may be NULL. */
void sql_add_text(struct sql_answer *a, const char *text, size_t len);
void sql_add_number(struct sql_answer *a, uint64_t number);
/* FAULT_TOO_LARGE or FAULT_NONE. */
enum sql_fault sql_end_row(struct sql_answer *a);

#endif
