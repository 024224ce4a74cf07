/* Lines of the audit log, in JSON: changes of people, actions of admins, and summaries of reads.
 * They hold no personal data: One-IDs, names of segments and fields, and redacted conditions.
 *
 * Each function returns false if its line was not written, and has logged that. */
#ifndef ROUTE_AUDIT_H
#define ROUTE_AUDIT_H

#include "turn.h"

#include <base/emit.h>

/* The reads and denials of one key since its last summary. */
struct tally {
    msec_t since_ms;                     /* wall clock of the first; 0: there are none */
    uint64_t requests[REQUEST_TYPE_END]; /* answered reads */
    uint64_t people;                     /* in these answers, repeats included */
    uint64_t in_graphs;                  /* of these, in answers that a gateway filters */
    uint64_t resolved;                   /* of these, a source has got only the One-ID */
    uint64_t not_found;                  /* look-ups that found nobody */
    uint64_t denied;
};

/* Notes a change of a person, or an undo, beforehand, since the router may not live to see its end.
 * The `subject` of such a change may go on with its reason and its ticket, each on a line. That of
 * an account or a source may go on with a line feed, a byte for its kind, and its entry's text. */
bool audit_begin(const struct turn *t, const struct router_client *who, enum request_type type,
                 const char *subject);
bool audit_note(const struct turn *t, const struct router_client *who, enum request_type type,
                const char *subject, const struct response *answer);
/* Notes a SCHEMA_APPLY that has succeeded, with the version and its difference. */
bool audit_schema(const struct turn *t, const struct router_client *who,
                  const struct response *answer);
/* Notes an IMPORT_BEGIN or IMPORT_END that has succeeded. A file's name may be personal data. */
bool audit_import(const struct turn *t, const struct router_client *who, enum request_type type,
                  const struct response *answer);
/* Notes an enrolment, with the person whom its caller is not told. */
bool audit_enrolment(const struct turn *t, const struct router_client *who, const char *subject,
                     const struct response *answer);
bool audit_summary(const struct turn *t, const struct router_client *who, const struct tally *tally,
                   const struct grant *grant, const struct schema *schema);

/* A line whose keys another module writes. */
struct audit_line {
    struct buf text;
    struct emit json; /* appends to `text` */
    struct router_key_name key;
    const char *action;
};

void audit_line_begin(struct audit_line *l, const struct turn *t, const struct router_client *who,
                      const char *action);
/* Writes it. Returns 0, or an errno that it has logged. The caller frees `text`. */
int audit_line_end(struct audit_line *l, const struct turn *t, const char *outcome,
                   enum audit_sync sync);

/* 0, or the errno for which lines cannot be written. */
int audit_trouble(const struct turn *t);
/* A sentence with the router, the cause and the remedy. `sys` 0: the cause has gone. */
void audit_describe(const struct turn *t, int sys, char *out, size_t size);
/* ERR_IO, for a request whose line was not written. `outcome`: as "nothing was changed". */
enum error_code audit_refuse(const struct turn *t, const char *outcome, struct error *err);

#endif
