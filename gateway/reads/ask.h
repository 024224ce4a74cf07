/* A request that one call of liboneid answers. */
#ifndef READS_ASK_H
#define READS_ASK_H

#include <base/emit.h>
#include <formats/query.h>
#include <http/exchange.h>

struct ask;
struct value_names;
/* Writes the answer from a successful result. */
typedef void (*ask_write_cb)(struct emit *e, const struct oneid_result *r, const struct ask *a);

/* May answer a failed call in another way. True: it ENDS the exchange. */
typedef bool (*ask_recover_cb)(struct ask *a, enum oneid_code code);

/* Takes over after a successful call, and must call ask_answer. It borrows the result. */
typedef void (*ask_delay_cb)(struct ask *a, const struct oneid_result *r);

/* Lives as long as the exchange. */
struct ask {
    struct exchange *x;
    struct query query;
    const void *ctx; /* the handler's */
    ask_write_cb write;
    ask_recover_cb recover;    /* NULL: none */
    ask_delay_cb delay;        /* NULL: none */
    struct oneid_result *held; /* a copy that `delay` keeps for ask_answer_held */
    bool has_free_groups;      /* they show no data of a person, so small ones are not limited */
    struct value_names *names; /* of named.h; NULL: they were not asked for */
    ask_delay_cb after_names;
    uint64_t call;
};

/* Reads the parameters of URL and body; `allowed` as in struct query. NULL: ENDS the exchange. */
struct ask *ask_begin(struct exchange *x, const char *allowed);
/* The same, but it leaves the body to the handler. */
struct ask *ask_begin_with_url(struct exchange *x, const char *allowed);
/* False: the parameter is absent or empty, which ENDS the exchange. */
bool ask_require(const struct ask *a, const char *name, const char *value);
/* The exchange's client, for a change of the version that the parameter `version` names. */
struct oneid_client *ask_versioned(const struct ask *a);
/* False: that parameter names another version than `stored`, which ENDS the exchange. */
bool ask_has_version(const struct ask *a, uint64_t stored);
/* Takes the call, and ENDS the exchange with its result. A client that leaves cancels it. */
void ask_call(struct ask *a, struct oneid_call *call, ask_write_cb write);
/* ENDS the exchange with a successful result. */
void ask_answer(struct ask *a, const struct oneid_result *r);
/* The same with the held result of the struct ask `ctx`, which it frees. */
void ask_answer_held(void *ctx);
/* An ask_write_cb for a change of the catalogue. */
void ask_write_change(struct emit *e, const struct oneid_result *r, const struct ask *a);
/* An ask_delay_cb after a definition: begins the webhooks of the name in the path. */
void ask_begin_webhooks(struct ask *a, const struct oneid_result *r);

/* The caller's relay without her scope. Her name and her other permissions stay. */
const struct oneid_relay *ask_unscoped(const struct ask *a);

/* For an answer that is not a JSON object: one header for each note of the result. */
void ask_add_notes(const struct ask *a, const struct oneid_result *r);

#endif
