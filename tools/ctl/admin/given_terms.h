/* The options that restrict an account or a source. */
#ifndef CTL_GIVEN_TERMS_H
#define CTL_GIVEN_TERMS_H

#include "options.h"

#include <cluster/accounts.h>
#include <cluster/schema.h>

/* Sets the `permissions`, `assign` and `daily` of `s` to texts in the arena. A term that is not
 * given stays, but --unrestricted drops the lists and the scope. ERR_USAGE. */
enum error_code given_terms_apply(const struct options *o, struct arena *arena,
                                  struct cluster_source *s, struct error *err);
/* The same for an account, which must then pass the checks of a file and of the schema. */
enum error_code given_terms_set_account(const struct options *o, const struct schema *schema,
                                        struct arena *arena, struct account *a, struct error *err);
/* ACCOUNT_ROLES: --role is missing or unknown. */
enum account_role given_terms_role(const struct options *o);
/* False, with a complaint: an option names a cluster, but --in-cluster is missing. */
bool given_terms_have_place(const struct options *o);

extern const struct command_option GIVEN_TERMS_OPTIONS[];

#endif
