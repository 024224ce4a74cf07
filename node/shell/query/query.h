/* Runs one query on one shard's index. */
#ifndef QUERY_QUERY_H
#define QUERY_QUERY_H

#include <segment/catalogue.h>
#include <state/state.h>

struct query_run {
    const struct schema *schema;
    struct expr_scope scope; /* for parsing the command's texts */
    struct state *state;
    const struct command *command;
    struct catalogue *catalogue; /* of the shard, for as long as the query runs */
    const bool *cancelled;       /* as in index_query */
    msec_t received_ms;          /* monotonic: the deadline counts from here */
    struct arena *arena;
    struct index_query query; /* all but the expression */
    struct error err;
};

/* True: the shard has another schema or catalogue than the query needs; `out` says so. */
bool query_is_other_version(const struct query_run *r, struct reply *out);
/* Sets `scope` and `query` from the other fields, and begins the reply. */
void query_begin(struct query_run *r, struct reply *out);
/* The answer to r->command lives in r->arena; the error is in r->err. */
enum error_code query_run(struct query_run *r, struct reply *out);

/* Refuses a row's name in place of its key (segment/row_names.h). `e` and `m` may be NULL. */
enum error_code query_check_names(struct query_run *r, const struct expr *e,
                                  const struct measure *m);
/* A field of an export, and its value in a row (proto/rows.h). */
enum error_code query_find_field(struct query_run *r, struct bytes name, struct index_field *out);
void query_put_cell(struct buf *out, const struct index_field *f, const struct index_cell *c);

#endif
