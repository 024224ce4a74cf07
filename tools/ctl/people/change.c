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

/* Each may be NULL. */
static void emit_outcome(const struct oneid_preview *p, const struct oneid_graph *g,
                         const struct oneid_result *done, const struct others *others)
{
    struct emit e = emit_begin(stdout);
    emit_bool(&e, "done", done != NULL);
    if (done)
        emit_one_id(&e, "one_id", oneid_result_one_id(done));
    if (p && g)
        people_emit_preview(&e, p, &(struct graph_view){.graph = g});
    if (others)
        others_emit(&e, others);
    emit_end(&e);
}

static int check_change(const struct options *o, const struct oneid_result *r)
{
    int rc = result_check(r);
    const struct oneid_outcome *outcome = oneid_result_outcome(r);
    enum oneid_code code = oneid_result_code(r);
    if (outcome && outcome->n_refused > 0 && !o->force)
        complain("reason: %s; 'oneidctl link A B --force' overrides it",
                 outcome->refused[0]->reason);
    if (code == ONEID_ERR_TIMEOUT || code == ONEID_ERR_UNAVAILABLE)
        complain("the change may have been made: check before you retry");
    return rc;
}

/* --- unlink, free, erase --- */

static void tell_done(const struct options *o, const struct oneid_change *change,
                      const struct oneid_preview *p, const struct oneid_graph *g,
                      const struct oneid_result *done)
{
    const struct oneid_receipt *receipt = oneid_result_receipt(done);
    uint64_t person = oneid_result_one_id(done);
    if (receipt)
        receipt_print(o, person, receipt);
    else if (o->json)
        emit_outcome(p, g, done, NULL);
    else if (change->kind == ONEID_UNLINK)
        (void)printf("\nUnlinked. The person who left is %016" PRIx64 ".\n", person);
    else if (change->to)
        (void)printf("\nFreed. The new owner is %016" PRIx64 ".\n", person);
    else
        (void)printf("\nFreed. The next event that names it gets it.\n");
}

/* Erased data must not end up in a script's log. */
static bool is_shown(const struct options *o, const struct oneid_change *change)
{
    if (o->preview)
        return !o->json;
    return !o->yes || (!o->json && change->kind != ONEID_ERASE);
}

static int offer(struct session *s, const struct options *o, const struct oneid_change *change,
                 const struct oneid_preview *p, const struct oneid_graph *g,
                 const struct others *others)
{
    static const char *const QUESTIONS[] = {[ONEID_UNLINK] = "Make them two people?",
                                            [ONEID_FREE] = "Hand the identity over?",
                                            [ONEID_ERASE] =
                                                "Erase this person? It cannot be undone."};
    if (is_shown(o, change) && g && p->one_id)
        preview_show(stream_for_people(o), p, g);
    else if (is_shown(o, change))
        (void)fprintf(stream_for_people(o),
                      "No old owner has the identity; it only gets linked.\n");
    if (is_shown(o, change) && change->to)
        (void)fprintf(stream_for_people(o), "\nThe person of %s gets it.\n", o->to);
    if (is_shown(o, change) && change->forever)
        (void)fprintf(stream_for_people(o), "\nThese identities will be refused for ever.\n");
    if (is_shown(o, change))
        others_show(stream_for_people(o), others, false);
    else if (!o->preview)
        others_show(stderr, others, true);
    if (o->preview && o->json)
        emit_outcome(p, g, NULL, others);
    if (o->preview)
        return EXIT_OK;
    if (!is_agreed(o, QUESTIONS[change->kind]))
        return EXIT_PROBLEM;
    struct oneid_result *done =
        session_wait(oneid_make_change(s->client, change, o->yes ? NULL : p, 0));
    int rc = check_change(o, done);
    if (rc == EXIT_OK)
        tell_done(o, change, p, g, done);
    if (rc == EXIT_OK && change->kind == ONEID_ERASE && o->yes && p->closed_orders > 0)
        complain("note: orders that have left closed months: %" PRIu64, p->closed_orders);
    oneid_result_free(done);
    return rc;
}

/* A repeated erase returns the receipt again. */
static int repeat_receipt(struct session *s, const struct options *o,
                          const struct oneid_change *change, const struct oneid_result *not_found)
{
    struct oneid_result *r = session_wait(oneid_erased(s->client, change->ids, change->one_id, 0));
    const struct oneid_receipt *receipt = oneid_result_receipt(r);
    int rc = result_check(oneid_result_code(r) == ONEID_ERR_NOT_FOUND ? not_found : r);
    if (receipt && rc == EXIT_OK) {
        complain("the person was erased before");
        receipt_print(o, oneid_result_one_id(r), receipt);
        if (change->forever && !receipt->forever) {
            complain("--forever cannot be added now: the identities are gone");
            rc = EXIT_PROBLEM;
        }
    }
    oneid_result_free(r);
    return rc;
}

/* A look-up also finds a person by a hash of the identity; an erase does not. */
static bool tells_holder_of_hash(struct session *s, const struct oneid_change *change)
{
    if (change->n_ids == 0)
        return false;
    struct oneid_result *r = session_wait(oneid_resolve(s->client, change->ids, 0));
    enum oneid_code code = oneid_result_code(r);
    if (code == ONEID_OK)
        complain("nobody has this identity, but a person has a hash of it: 'oneidctl erase "
                 "%016" PRIx64 "' erases that one",
                 oneid_result_one_id(r));
    oneid_result_free(r);
    return code == ONEID_OK;
}

static int run_change(const struct options *o, const struct oneid_change *change)
{
    struct session s;
    int rc = session_open(&s, o);
    if (rc == EXIT_OK) {
        struct oneid_result *seen = session_wait(oneid_preview_change(s.client, change, 0));
        const struct oneid_preview *p = oneid_result_preview(seen);
        struct others others = {0};
        struct oneid_result *links =
            p && change->kind == ONEID_ERASE ? others_of_graph(s.client, seen, &others) : NULL;
        if (p)
            rc = offer(&s, o, change, p, oneid_result_graph(seen), &others);
        else if (oneid_result_code(seen) == ONEID_ERR_NOT_FOUND && change->kind == ONEID_ERASE)
            rc = tells_holder_of_hash(&s, change) ? EXIT_PROBLEM
                                                  : repeat_receipt(&s, o, change, seen);
        else
            rc = result_check(seen);
        oneid_result_free(links);
        oneid_result_free(seen);
    }
    session_close(&s);
    return rc;
}

static int run_unlink(const struct options *o)
{
    struct person_key keys[ARGS_MAX];
    struct oneid_identity ids[ARGS_MAX];
    for (size_t i = 0; i < o->n_args; i++) {
        if (!person_parse_identity(o->args[i], &keys[i]))
            return EXIT_USAGE;
        ids[i] = *keys[i].id;
    }
    struct oneid_change change = {
        .size = sizeof change, .kind = ONEID_UNLINK, .ids = ids, .n_ids = o->n_args};
    return run_change(o, &change);
}

static int run_free(const struct options *o)
{
    struct person_key key, to = {0};
    if (!person_parse_identity(o->args[0], &key) || (o->to && !person_parse_identity(o->to, &to)))
        return EXIT_USAGE;
    struct oneid_change change = {
        .size = sizeof change, .kind = ONEID_FREE, .ids = key.id, .n_ids = 1, .to = to.id};
    return run_change(o, &change);
}

static int run_erase(const struct options *o)
{
    struct person_key key;
    if (!person_parse_key(o->args[0], &key))
        return EXIT_USAGE;
    struct oneid_change change = {.size = sizeof change,
                                  .kind = ONEID_ERASE,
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
    struct oneid_result *r = session_wait(oneid_get(s->client, id, 0, 0));
    const struct oneid_profile *p = oneid_result_profile(r);
    int rc = may_be_new ? EXIT_OK : EXIT_PROBLEM;
    if (oneid_result_code(r) == ONEID_ERR_NOT_FOUND)
        complain("link: nobody has the %s identity", name);
    else
        rc = result_check(r);
    if (p && !(o->yes && o->json)) {
        (void)fprintf(stream_for_people(o), "\nThe %s person:\n", name);
        person_show(stream_for_people(o), p);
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
        emit_outcome(NULL, NULL, NULL, NULL);
    if (o->preview)
        return EXIT_OK;
    if (!is_agreed(o, "Make them one person?"))
        return EXIT_PROBLEM;
    struct oneid_result *r = session_wait(oneid_link(s->client, a, b, o->force, 0));
    int rc = check_change(o, r);
    if (rc == EXIT_OK && o->json)
        emit_outcome(NULL, NULL, r, NULL);
    else if (rc == EXIT_OK)
        (void)printf("Linked. The person is %016" PRIx64 ".\n", oneid_result_one_id(r));
    oneid_result_free(r);
    return rc;
}

static int run_link(const struct options *o)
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

static const struct command_option CHANGE_OPTIONS[] = {
    OPTION_FLAG("preview", preview, "show what would happen, and change nothing"), OPTION_YES,
    OPTIONS_END};

static const char UNLINK_ABOUT[] =
    "STAYS and LEAVES are ns:value. STAYS keeps the One-ID. LEAVES become one other person, with\n"
    "the identities that only they connect to STAYS. Events do not join the two again.";
COMMAND(UNLINK_COMMAND, "unlink", "STAYS LEAVES...",
        "Undo a wrong merge: each person gets their own data back", .run = run_unlink, .n_args = 2,
        .takes_more = true, .about = UNLINK_ABOUT, .shared = CHANGE_OPTIONS);

static const struct command_option LINK_OPTIONS[] = {
    OPTION_FLAG("force", force,
                "override limits, bridges: false, frees and erasures, and accept\n"
                "an unknown B"),
    OPTIONS_END};
COMMAND(LINK_COMMAND, "link", "A B", "Merge two people, also after an unlink", .run = run_link,
        .n_args = 2, .options = LINK_OPTIONS, .shared = CHANGE_OPTIONS);

static const struct command_option FREE_OPTIONS[] = {
    OPTION_TEXT("to", "ns:value", to,
                "the new owner; otherwise the next event that names it decides"),
    OPTIONS_END};
static const char FREE_ABOUT[] =
    "The old owner keeps all data recorded under it, and cannot get it back.";
COMMAND(FREE_COMMAND, "free", "IDENTITY", "Detach a reassigned identity from its old owner",
        .run = run_free, .n_args = 1, .about = FREE_ABOUT, .options = FREE_OPTIONS,
        .shared = CHANGE_OPTIONS);

static const struct command_option ERASE_OPTIONS[] = {
    OPTION_FLAG("forever", forever, "new events of these identities are refused, too"),
    OPTIONS_END};
static const char ERASE_ABOUT[] =
    "Old events of the person are refused from now on; a new one begins a new person.";
COMMAND(ERASE_COMMAND, "erase", "KEY", "Delete a person and all their data", .run = run_erase,
        .n_args = 1, .about = ERASE_ABOUT, .options = ERASE_OPTIONS, .shared = CHANGE_OPTIONS);
