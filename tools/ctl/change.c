/* unlink, free, erase and link: show, ask, do. */
#include "commands.h"
#include "person.h"
#include "session.h"

#include <inttypes.h>

/* Standard output has one JSON value and nothing else. */
static FILE *stream_for_people(const struct options *o)
{
    return o->json ? stderr : stdout;
}

/* Either may be NULL. */
static void emit_outcome(const struct oneid_result *seen, const struct oneid_result *done)
{
    struct emit e;
    emit_init(&e, stdout);
    emit_object(&e, NULL);
    emit_bool(&e, "done", done != NULL);
    if (done)
        emit_one_id(&e, "one_id", done->one_id);
    if (seen && seen->preview)
        preview_emit(&e, seen);
    emit_end(&e);
}

static int check_change(const struct options *o, const struct oneid_result *r)
{
    int rc = result_check(r);
    if (r && r->n_refused > 0 && !o->force)
        complain("reason: %s; 'oneidctl link A B --force' passes over it", r->refused[0].reason);
    if (r && (r->code == ONEID_ERR_TIMEOUT || r->code == ONEID_ERR_UNAVAILABLE))
        complain("the change may have been made: look before you repeat it");
    return rc;
}

/* --- unlink, free, erase --- */

static void tell_done(const struct options *o, const struct oneid_change *change,
                      const struct oneid_result *seen, const struct oneid_result *done)
{
    if (done->receipt)
        receipt_print(o, done);
    else if (o->json)
        emit_outcome(seen, done);
    else if (change->kind == ONEID_UNLINK)
        (void)printf("\nUnlinked. The person who left is %016" PRIx64 ".\n", done->one_id);
    else if (change->to)
        (void)printf("\nFreed. The new owner is %016" PRIx64 ".\n", done->one_id);
    else
        (void)printf("\nFreed. The next event that names it gets it.\n");
}

/* A script's log must not get the data that is being erased. */
static bool is_shown(const struct options *o, const struct oneid_change *change)
{
    if (o->preview)
        return !o->json;
    return !o->yes || (!o->json && change->kind != ONEID_ERASE);
}

static int offer(struct session *s, const struct options *o, const struct oneid_change *change,
                 const struct oneid_result *seen)
{
    static const char *const QUESTIONS[] = {[ONEID_UNLINK] = "Make them two people?",
                                            [ONEID_FREE] = "Hand the identity over?",
                                            [ONEID_ERASE] =
                                                "Erase this person? It cannot be undone."};
    if (is_shown(o, change) && seen->preview->one_id)
        preview_show(stream_for_people(o), seen);
    else if (is_shown(o, change))
        (void)fprintf(stream_for_people(o),
                      "No old owner has the identity; it only gets linked.\n");
    if (is_shown(o, change) && change->to)
        (void)fprintf(stream_for_people(o), "\nThe person of %s gets it.\n", o->to);
    if (is_shown(o, change) && change->forever)
        (void)fprintf(stream_for_people(o), "\nThese identities will be refused for ever.\n");
    if (o->preview && o->json)
        emit_outcome(seen, NULL);
    if (o->preview)
        return EXIT_OK;
    if (!is_agreed(o, QUESTIONS[change->kind]))
        return EXIT_PROBLEM;
    struct oneid_result *done = oneid_make_change(s->client, change, o->yes ? NULL : seen->preview);
    int rc = check_change(o, done);
    if (rc == EXIT_OK)
        tell_done(o, change, seen, done);
    oneid_result_free(done);
    return rc;
}

/* An erase that is repeated gives the receipt again. */
static int repeat_receipt(struct session *s, const struct options *o,
                          const struct oneid_change *change, const struct oneid_result *not_found)
{
    struct oneid_result *r = oneid_erased(s->client, change->ids, change->one_id);
    int rc = result_check(r && r->code == ONEID_ERR_NOT_FOUND ? not_found : r);
    if (r && rc == EXIT_OK) {
        complain("the person was erased before");
        receipt_print(o, r);
        if (change->forever && !r->receipt->forever) {
            complain("--forever cannot be added now: the identities are gone");
            rc = EXIT_PROBLEM;
        }
    }
    oneid_result_free(r);
    return rc;
}

static int run_change(const struct options *o, const struct oneid_change *change)
{
    struct session s;
    int rc = session_open(&s, o);
    if (rc == EXIT_OK) {
        struct oneid_result *seen = oneid_preview_change(s.client, change);
        if (seen && seen->code == ONEID_OK)
            rc = offer(&s, o, change, seen);
        else if (seen && seen->code == ONEID_ERR_NOT_FOUND && change->kind == ONEID_ERASE)
            rc = repeat_receipt(&s, o, change, seen);
        else
            rc = result_check(seen);
        oneid_result_free(seen);
    }
    session_close(&s);
    return rc;
}

int run_unlink(const struct options *o)
{
    struct person_key keys[ARGS_MAX];
    struct oneid_identity ids[ARGS_MAX];
    for (size_t i = 0; i < o->n_args; i++) {
        if (!person_parse_identity(o->args[i], &keys[i]))
            return EXIT_USAGE;
        ids[i] = keys[i].identity;
    }
    return run_change(o,
                      &(struct oneid_change){.kind = ONEID_UNLINK, .ids = ids, .n_ids = o->n_args});
}

int run_free(const struct options *o)
{
    struct person_key key, to = {0};
    if (!person_parse_identity(o->args[0], &key) || (o->to && !person_parse_identity(o->to, &to)))
        return EXIT_USAGE;
    return run_change(
        o, &(struct oneid_change){.kind = ONEID_FREE, .ids = key.id, .n_ids = 1, .to = to.id});
}

int run_erase(const struct options *o)
{
    struct person_key key;
    if (!person_parse_key(o->args[0], &key))
        return EXIT_USAGE;
    struct oneid_change change = {.kind = ONEID_ERASE,
                                  .ids = key.id,
                                  .n_ids = key.id != NULL,
                                  .one_id = key.one_id,
                                  .forever = o->forever};
    return run_change(o, &change);
}

/* --- link --- */

/* A typing mistake must not become an identity. */
static int show_party(struct session *s, const struct options *o, const struct oneid_identity *id,
                      const char *name, bool may_be_new)
{
    struct oneid_result *r = oneid_profile_of_identity(s->client, id);
    int rc = may_be_new ? EXIT_OK : EXIT_PROBLEM;
    if (r && r->code == ONEID_ERR_NOT_FOUND)
        complain("link: nobody has the %s identity", name);
    else
        rc = result_check(r);
    if (r && r->profile && !(o->yes && o->json)) {
        (void)fprintf(stream_for_people(o), "\nThe %s person:\n", name);
        person_show(stream_for_people(o), r->profile);
    }
    oneid_result_free(r);
    return rc;
}

static int link_pair(struct session *s, const struct options *o, const struct oneid_identity *a,
                     const struct oneid_identity *b)
{
    if (show_party(s, o, a, "first", false) != EXIT_OK ||
        show_party(s, o, b, "second", o->force) != EXIT_OK)
        return EXIT_PROBLEM;
    if (o->preview && o->json)
        emit_outcome(NULL, NULL);
    if (o->preview)
        return EXIT_OK;
    if (!is_agreed(o, "Make them one person?"))
        return EXIT_PROBLEM;
    struct oneid_result *r = oneid_link(s->client, a, b, o->force);
    int rc = check_change(o, r);
    if (rc == EXIT_OK && o->json)
        emit_outcome(NULL, r);
    else if (rc == EXIT_OK)
        (void)printf("Linked. The person is %016" PRIx64 ".\n", r->one_id);
    oneid_result_free(r);
    return rc;
}

int run_link(const struct options *o)
{
    struct session s;
    struct person_key a, b;
    if (!person_parse_identity(o->args[0], &a) || !person_parse_identity(o->args[1], &b))
        return EXIT_USAGE;
    int rc = session_open(&s, o);
    if (rc == EXIT_OK)
        rc = link_pair(&s, o, a.id, b.id);
    session_close(&s);
    return rc;
}
