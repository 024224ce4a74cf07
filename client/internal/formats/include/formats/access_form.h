/* The body of PUT /v1/accounts/NAME or /v1/sources/NAME (docs/reference/routes.md). */
#ifndef FORMATS_ACCESS_FORM_H
#define FORMATS_ACCESS_FORM_H

#include <cluster/accounts.h>

/* The wish for the password or the key. */
enum access_secret { ACCESS_KEEP, ACCESS_MAKE, ACCESS_NONE, ACCESS_GIVEN };

struct access_form {
    uint64_t version; /* that it replaces; 0: none */
    enum access_secret secret;
    struct bytes password; /* of ACCESS_GIVEN */
};

/* Results live in the arena, and lack the hash of the password or key. The checks are those of the
 * files. No error quotes a password. */
enum error_code access_form_account(struct bytes body, const char *name, struct arena *arena,
                                    struct access_form *form, struct account *out,
                                    struct error *err);
enum error_code access_form_source(struct bytes body, const char *name, struct arena *arena,
                                   struct access_form *form, struct cluster_source *out,
                                   struct error *err);

#endif
