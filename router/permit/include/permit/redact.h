/* Removes hidden data from the answers about one person. */
#ifndef PERMIT_REDACT_H
#define PERMIT_REDACT_H

#include <proto/grant.h>
#include <proto/request.h>

/* Holds the rewritten parts of the last answer. Zeroed is ready. */
struct redactor {
    struct arena arena;
    struct buf view;
};

void redactor_close(struct redactor *r);
/* Rewrites `resp`, which then borrows from `r` until the next call; `resp->refused` changes in
 * place. A key that sees everything gets the answer unopened. After an error (ERR_DENIED for an
 * unknown aspect, ERR_MALFORMED, ERR_NOMEM) the answer must not be sent. */
enum error_code redact_answer(struct redactor *r, const struct grant *g,
                              const struct schema *schema, struct response *resp);

#endif
