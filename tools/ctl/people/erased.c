/* erased: the receipt of an erase. */
#include "commands.h"
#include "person.h"
#include "session.h"

#include <inttypes.h>

static void receipt_emit(uint64_t person, const struct oneid_receipt *r)
{
    struct emit e = emit_begin(stdout);
    people_emit_receipt(&e, person, r);
    emit_end(&e);
}

static void receipt_show(uint64_t person, const struct oneid_receipt *r)
{
    (void)printf("%-10s %016" PRIx64 "\n%-10s ", "One-ID", person, "erased");
    show_time(stdout, r->at_ms);
    operator_show(stdout, r->by);
    (void)printf("%s\n%-10s identities: %" PRIu64 ", messages: %" PRIu64 "\n",
                 r->forever ? ", for ever" : "", "removed", r->identities, r->messages);
    for (size_t i = 0; i < r->n_nodes; i++)
        (void)printf("%-10s node %u: %s\n", i ? "" : "files", r->nodes[i]->node,
                     people_files_state(r->nodes[i]));
    if (r->n_nodes == 0)
        (void)printf("%-10s are being rewritten; see 'oneidctl erased %016" PRIx64 "'\n", "files",
                     person);
}

void receipt_print(const struct options *o, uint64_t person, const struct oneid_receipt *r)
{
    (o->json ? receipt_emit : receipt_show)(person, r);
}

static int run_erased(const struct options *o)
{
    struct session s;
    struct person_key key;
    if (!person_parse_key(o->args[0], &key))
        return EXIT_USAGE;
    int rc = session_open(&s, o);
    if (rc == EXIT_OK) {
        struct oneid_result *r = session_wait(oneid_erased(s.client, key.id, key.one_id, 0));
        rc = result_check(r);
        const struct oneid_receipt *receipt = oneid_result_receipt(r);
        if (rc == EXIT_OK && receipt)
            receipt_print(o, oneid_result_one_id(r), receipt);
        oneid_result_free(r);
    }
    session_close(&s);
    return rc;
}

COMMAND(ERASED_COMMAND, "erased", "KEY",
        "Show the receipt of an erase, and which nodes' files are clean", .run = run_erased,
        .n_args = 1);
