/* The calls on predictions and recommenders (docs/internals/models.md). liboneid does not export
 * them. They borrow their arguments, and have the client's usual deadline.
 *
 * Each result is a ModelPage. That of a change has the model as it is afterwards.
 * ONEID_ERR_NOT_FOUND: there is no such model. ONEID_ERR_CONFLICT: its state forbids the change. */
#ifndef CLIENT_MODELS_H
#define CLIENT_MODELS_H

#include <oneid/oneid.h>
#include <proto/model.h>

/* It lives as long as the result. NULL: the call has failed. */
const Oneid__V1__ModelPage *models_of(const struct oneid_result *r);
/* The first model of that page; NULL: there is none. */
const Oneid__V1__Model *models_first(const struct oneid_result *r);

/* Role reader. One model with all its reports. With NULL, all models, each with its newest report,
 * and without the `trait` and `measures` of its scorecards.
 * A scoped or restricted caller gets no reports, failures, waiting versions or conditions of
 * predictions, and only the predictions whose trait she may see. */
struct oneid_call *models_get(struct oneid_client *c, const char *name);
/* All models, with a deadline. */
struct oneid_call *models_list(struct oneid_client *c, uint32_t deadline_ms);

/* --- changing: role admin, without a scope. Both kinds share one space of names --- */

struct models_definition {
    struct bytes text; /* YAML or JSON */
    const char *path;  /* its name in errors; NULL: "definition" */
    bool is_recommender;
    bool only_new; /* ONEID_ERR_CONFLICT if the name is taken */
};
/* Defines or replaces a model. A new `will`, `within`, `for`, `of` or `consent` discards its
 * weights and reports. That, or new `measures`, ends its run and makes its training due. */
struct oneid_call *models_define(struct oneid_client *c, const char *name,
                                 const struct models_definition *d);
/* The page is empty. */
struct oneid_call *models_delete(struct oneid_client *c, const char *name);
/* Puts the waiting version into use, if its report has this `ended_ms`. 0: whichever waits. */
struct oneid_call *models_accept(struct oneid_client *c, const char *name, int64_t ended_ms);
struct oneid_call *models_make_due(struct oneid_client *c, const char *name);

/* --- training: role admin. `token` is a random number other than 0, new for each run --- */

/* Takes the cluster's lease for MODEL_LEASE_MS. Train the model of this answer. ONEID_ERR_CONFLICT:
 * another run has the lease, the cluster is held after a restore, or `only_due` and it is not. */
struct oneid_call *models_begin(struct oneid_client *c, const char *name, uint64_t token,
                                const char *holder, bool only_due);
/* Renews the lease, even late, so call it every few seconds. The page has no model.
 * ONEID_ERR_CONFLICT: another run has taken the lease, or the model has changed, so stop. */
struct oneid_call *models_progress(struct oneid_client *c, const char *name, uint64_t token,
                                   const char *stage, uint32_t percent);
/* Frees the lease. It stores `result` and schedules the next training, or notes `failure`. With
 * both NULL the run was stopped. A scorecard waits for models_accept if an automation uses the
 * prediction and `moved` exceeds MODEL_MOVED_MAX. If the cluster refuses the scorecard's trait, the
 * call fails and the run keeps the lease. ONEID_ERR_CONFLICT also as above. */
struct oneid_call *models_finish(struct oneid_client *c, const char *name, uint64_t token,
                                 const Oneid__V1__ModelVersion *result, const char *failure);

#endif
