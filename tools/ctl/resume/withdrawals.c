/* Repeats the withdrawals of consent that the restore has taken back: those of its list
 * (tools/backup/offline/withdrawals.c), and the audit logs' after the archive's end. */
#include "admin/schema.h"
#include "resume_internal.h"
#include "show.h"

#include <base/hash.h>
#include <base/iso_time.h>
#include <formats/value.h>
#include <oneid/consent.h>

#include <jansson.h>

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

enum { AT_ONCE = 256, SOURCES_SHOWN = 20 };

struct withdrawal {
    json_t *json;             /* owns the texts */
    size_t line;              /* in the list; 0: it is of an audit log */
    struct oneid_identity id; /* `ns` NULL: it is by One-ID */
    uint64_t one_id;
    const char *consent, *at, *source, *proof;
    msec_t at_ms, received_ms;
    struct oneid_call *call;
};

struct repeating {
    struct resuming *r;
    struct schema_version *schema;
    json_t *sources; /* an object: how many withdrawals each has */
    struct withdrawal batch[AT_ONCE];
    size_t n;
    bool has_failed;
    bool is_list_open; /* a later run must read the list again */
};

/* --- reading --- */

typedef void (*withdrawal_cb)(struct repeating *p, const struct withdrawal *w);

static bool parse(json_t *json, size_t line, struct withdrawal *w)
{
    const char *person = "", *received;
    *w = (struct withdrawal){.json = json, .line = line};
    return json_unpack(json, "{s?s, s?s%, s?s, s:s, s:s, s:s, s:s, s:s}", "namespace", &w->id.ns,
                       "value", &w->id.value.data, &w->id.value.len, "one_id", &person, "consent",
                       &w->consent, "at", &w->at, "received", &received, "source", &w->source,
                       "proof", &w->proof) == 0 &&
           (w->id.ns ? w->id.value.len > 0 : oneid_parse(person, &w->one_id)) &&
           iso_time_parse(bytes_of_str(w->at), &w->at_ms) &&
           iso_time_parse(bytes_of_str(received), &w->received_ms);
}

static void visit_list(struct repeating *p, withdrawal_cb cb)
{
    const char *path = p->r->facts.withdrawals_path;
    FILE *file = fopen(path, "re");
    char *text = NULL;
    size_t cap = 0, line = 0;
    for (ssize_t n; file && !p->has_failed && (n = getline(&text, &cap, file)) >= 0;) {
        json_t *json = json_loadb(text, (size_t)n, JSON_ALLOW_NUL, NULL);
        struct withdrawal w;
        if (parse(json, ++line, &w)) {
            cb(p, &w);
        } else if (text[strspn(text, " \r\n")]) {
            complain("%s, line %zu: this is no withdrawal; correct or delete it", path, line);
            p->has_failed = true;
        }
        json_decref(json);
    }
    if (!file || ferror(file)) {
        struct error err;
        (void)error_set_sys(&err, ERR_IO, errno, "cannot read %s", path);
        complain("%s; put it back, or give --skip withdrawals", err.msg);
        p->has_failed = true;
    }
    if (file)
        (void)fclose(file);
    free(text);
}

/* A list that is done is not read again: its identities may have other owners by now. */
static void visit_all(struct repeating *p, withdrawal_cb cb)
{
    const struct resuming *r = p->r;
    struct withdrawal w;
    if (r->note.n_withdrawals > 0 && r->record.of[RESUME_WITHDRAWALS] != RESUME_DONE)
        visit_list(p, cb);
    for (size_t i = 0; i < json_array_size(r->audited.opt_outs) && !p->has_failed; i++) {
        if (parse(json_array_get(r->audited.opt_outs, i), 0, &w))
            cb(p, &w);
    }
}

/* --- sending --- */

static void tell_unplaced(struct repeating *p, const struct withdrawal *w, const char *why)
{
    p->r->facts.n_unplaced++;
    p->is_list_open |= w->line > 0;
    if (w->line > 0)
        complain("not repeated: %s, line %zu: %s", p->r->facts.withdrawals_path, w->line, why);
    else
        complain("not repeated: the opt-out of %016" PRIx64 " at %s: %s", w->one_id, w->at, why);
}

static void take_result(struct repeating *p, const struct withdrawal *w,
                        const struct oneid_result *result)
{
    enum oneid_code code = oneid_result_code(result);
    if (code == ONEID_ERR_NOT_FOUND || code == ONEID_ERR_INVALID)
        tell_unplaced(p, w, oneid_result_text(result));
    else if (code != ONEID_OK && code != ONEID_ERR_ERASED && !p->has_failed)
        p->has_failed = result_check(result) != EXIT_OK;
}

/* An earlier run has sent it, or its own event has come again. */
static bool is_back(const struct withdrawal *w, const struct oneid_consents *c)
{
    for (size_t i = 0; c && i < c->n_statements; i++) {
        const struct oneid_consent_statement *s = c->statements[i];
        if (!s->is_given && strcmp(s->name, w->consent) == 0 &&
            (s->at_ms ? s->at_ms : s->last_received_ms) >= w->at_ms &&
            is_same_str(s->source, oneid_str_of(w->source)) &&
            is_same_str(s->proof, oneid_str_of(w->proof)) &&
            (!w->id.ns || is_same_str(s->id.value, w->id.value)))
            return true;
    }
    return false;
}

/* The event has the time of the first one, so it revives nobody who was erased since. */
static struct oneid_call *send_event(struct oneid_client *c, const struct withdrawal *w)
{
    const char *const parts[] = {w->id.ns, w->id.value.data, w->consent,
                                 w->at,    w->source,        w->proof};
    uint64_t digest = w->one_id;
    char id[32];
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        digest = hash64_seed(bytes_of_str(parts[i]), digest);
    (void)snprintf(id, sizeof id, "withdrawal-%016" PRIx64, digest);
    struct oneid_consent no = {w->consent, false, oneid_str_of(w->at), oneid_str_of(w->proof)};
    struct oneid_event e = {.size = sizeof e,
                            .message_id = oneid_str_of(id),
                            .ts_ms = w->received_ms,
                            .source = oneid_str_of(w->source),
                            .ids = &w->id,
                            .n_ids = w->id.ns != NULL,
                            .one_id = w->one_id,
                            .consents = &no,
                            .n_consents = 1};
    return oneid_ingest(c, &e, 0);
}

/* While events are sent again, a withdrawal makes no person. A backfill would find that person
 * matching already, and would not keep them out of the automations. */
static bool must_send(struct repeating *p, const struct withdrawal *w,
                      const struct oneid_result *found)
{
    enum oneid_code code = oneid_result_code(found);
    if (code != ONEID_ERR_NOT_FOUND) {
        take_result(p, w, found);
        return code == ONEID_OK && !is_back(w, oneid_result_consents(found));
    }
    bool waits = w->id.ns && p->r->facts.hold == HOLD_KEPT && !p->r->wishes.releases;
    p->r->facts.n_waiting += waits;
    p->is_list_open |= waits;
    return !waits;
}

static void send_batch(struct repeating *p)
{
    bool is_sent[AT_ONCE] = {false};
    for (size_t i = 0; i < p->n; i++) {
        struct withdrawal *w = &p->batch[i];
        struct oneid_result *found = session_wait(w->call);
        is_sent[i] = must_send(p, w, found);
        if (is_sent[i])
            w->call = send_event(p->r->session.client, w);
        oneid_result_free(found);
    }
    for (size_t i = 0; i < p->n; i++) {
        if (is_sent[i]) {
            struct oneid_result *result = session_wait(p->batch[i].call);
            take_result(p, &p->batch[i], result);
            oneid_result_free(result);
        }
        json_decref(p->batch[i].json);
    }
    p->n = 0;
}

static void repeat(struct repeating *p, const struct withdrawal *w)
{
    if (!schema_consent_by_name(schema_version_schema(p->schema), bytes_of_str(w->consent))) {
        tell_unplaced(p, w, "the schema lacks its consent");
        return;
    }
    struct withdrawal *kept = &p->batch[p->n++];
    *kept = *w;
    (void)json_incref(w->json);
    kept->call = oneid_get_consents(p->r->session.client, w->id.ns ? &w->id : NULL, w->one_id, 0);
    if (p->n == AT_ONCE)
        send_batch(p);
}

/* --- the step --- */

static void count(struct repeating *p, const struct withdrawal *w)
{
    const char *source = *w->source ? w->source : "no source";
    if (json_object_size(p->sources) >= SOURCES_SHOWN && !json_object_get(p->sources, source))
        source = "other sources";
    json_int_t n = json_integer_value(json_object_get(p->sources, source));
    (void)json_object_set_new(p->sources, source, json_integer(n + 1));
}

/* RESUME_OPEN: they are to be sent. */
static enum resume_state offer(struct repeating *p)
{
    p->sources = json_object();
    if (resume_consent_to(RESUME_WITHDRAWALS, &p->r->wishes, &p->r->record) != RESUME_STAY) {
        (void)printf("\nWithdrawals of consent after the restored time:\n");
        visit_all(p, count);
    }
    for (void *at = json_object_iter(p->sources); at; at = json_object_iter_next(p->sources, at)) {
        (void)printf("  %lld from ", (long long)json_integer_value(json_object_iter_value(at)));
        show_text(stdout, oneid_str_of(json_object_iter_key(at)));
        (void)printf("\n");
    }
    json_decref(p->sources);
    if (p->has_failed)
        return RESUME_FAILED;
    return resume_get_consent(p->r, RESUME_WITHDRAWALS,
                              "Repeat them? Say yes, unless they came from a wrong list.");
}

enum resume_state resume_withdrawals(struct resuming *r)
{
    struct repeating p = {.r = r};
    bool was_done = r->record.of[RESUME_WITHDRAWALS] == RESUME_DONE;
    if (!was_done && r->note.n_withdrawals == 0 && json_array_size(r->audited.opt_outs) == 0)
        return RESUME_NEEDLESS;
    if (was_done && r->wishes.is_skipped[RESUME_WITHDRAWALS])
        return RESUME_DONE;
    enum resume_state state = was_done ? RESUME_OPEN : offer(&p);
    if (state != RESUME_OPEN)
        return state;
    if (schema_fetch(&r->session, &p.schema) != EXIT_OK)
        return RESUME_FAILED;
    visit_all(&p, repeat);
    send_batch(&p);
    schema_version_drop(p.schema);
    r->is_list_open = p.is_list_open;
    return p.has_failed ? RESUME_FAILED : RESUME_DONE;
}
