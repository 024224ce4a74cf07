/* A request about a person, which may take several calls of liboneid. Its calls are never
 * cancelled, so a change of two steps ends even if its client has left. */
#ifndef PEOPLE_JOB_H
#define PEOPLE_JOB_H

#include <formats/query.h>
#include <formats/value.h>
#include <http/allowance.h>

struct job;
typedef void (*job_step_cb)(struct job *j, const struct oneid_result *r);

enum { JOB_KEPT_MAX = 3 };

/* Lives as long as the exchange, which only the functions marked ENDS may end. */
struct job {
    struct exchange *x;
    struct query query;
    void *ctx;             /* the handler's */
    struct job_turn *turn; /* of turns.h; NULL: none */
    /* private */
    void (*start)(struct job *j);
    job_step_cb then;
    struct oneid_relay relay;
    struct oneid_result *kept[JOB_KEPT_MAX];
    size_t n_kept;
    struct emit json;
};

/* Reads the body, with `allowed` as in struct query, and waits for the schema. Then `start` runs. A
 * failure ENDS the exchange. */
void job_begin(struct exchange *x, const char *allowed, void (*start)(struct job *j));
/* The same for a GET, whose parameters stand in the URL. */
void job_begin_with_url(struct exchange *x, const char *allowed, void (*start)(struct job *j));
/* Borrowed for this turn. */
const struct schema *job_schema(const struct job *j);
/* Copies the source's `assign`, which a reload may change. Returns at most TERMS_PAIRS_MAX. */
size_t job_assigned(const struct job *j, struct oneid_value *out);
/* Refuses a birthday in the future among the traits that staff has typed. False: ENDS. */
bool job_check_birthdays(struct job *j, const struct oneid_value *traits, size_t n);

/* The client for one call in the source's name, but with only the scope of its permissions: sight.h
 * must filter the result. The call carries the query's reason and ticket. */
struct oneid_client *job_client(struct job *j);
/* `then` gets every result, also an error. A call that cannot start ENDS the exchange. */
void job_call(struct job *j, struct oneid_call *call, job_step_cb then);
/* As allowance_reserve. A refusal ENDS the exchange, and `then` does not run. */
void job_reserve(struct job *j, const struct allowance_request *request,
                 void (*then)(struct job *j));
/* A copy that lasts until the exchange ends. */
const struct oneid_result *job_keep(struct job *j, const struct oneid_result *r);

/* False: the result is an error, which ENDS the exchange. */
bool job_check(struct job *j, const struct oneid_result *r);
/* ENDS, as exchange_fail. Returns false. */
bool job_fail(struct job *j, unsigned status, const char *code, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));
/* Opens the object of the answer. */
struct emit *job_answer(struct job *j);
/* ENDS. Closes that object, and sends it. */
void job_send(struct job *j);

/* --- keys --- */

struct key {
    struct oneid_identity id; /* `ns` NULL: by One-ID */
    uint64_t one_id;
};

/* NULL: by One-ID. */
static inline const struct oneid_identity *key_id(const struct key *k)
{
    return k->id.ns ? &k->id : NULL;
}

/* These read the parameter `name`, whose `text` may be NULL. False: ENDS the exchange. */
/* ns:value, or a ref. */
bool job_identity(struct job *j, const char *name, const char *text, struct key *out);
/* The same, or a One-ID, which is never 0. */
bool job_key(struct job *j, const char *name, const char *text, struct key *out);
/* The parameter `key`: a valid identity that the source may write. */
bool job_writable_key(struct job *j, struct key *out);
/* The ref of an identity that is not masked yet. */
const char *job_ref(const struct job *j, const struct oneid_identity *id);

#endif
