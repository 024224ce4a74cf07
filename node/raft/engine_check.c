/* Development versions of libraft still call themselves 0.22.1 and libraft.so.0, but follow other
 * rules of ownership. So the loaded library is recognised by what it does. */
#include "replica_internal.h"
#include "progress.h"

#include <limits.h>

enum { LAST_INDEX = 5 };

/* Release 0.22.1 adopts the configuration of a START's snapshot. Copying it was the first change of
 * the rules, so every version with any of them copies it. */
static int start(struct raft *engine, bool *adopts)
{
    struct raft_snapshot_metadata snapshot = {
        .index = LAST_INDEX, .term = 1, .configuration_index = 1};
    struct raft_event event = {
        .type = RAFT_START,
        .start = {.term = 1, .metadata = &snapshot, .start_index = LAST_INDEX + 1}};
    struct raft_update update;
    raft_configuration_init(&snapshot.configuration);
    int rv = raft_configuration_add(&snapshot.configuration, 1, "1", RAFT_VOTER);
    if (rv == 0)
        rv = raft_configuration_add(&snapshot.configuration, 2, "2", RAFT_SPARE);
    if (rv == 0)
        rv = raft_step(engine, &event, &update);
    *adopts = engine->configuration.servers == snapshot.configuration.servers;
    if (!*adopts)
        raft_configuration_close(&snapshot.configuration);
    return rv;
}

/* The only voter leads at once, and has sent nothing to the spare. */
static bool has_known_progress(const struct raft *engine)
{
    for (unsigned i = 0; engine->state == RAFT_LEADER && i < 2; i++) {
        const struct raft_progress *p = &engine->leader_state.progress[i];
        if (p->state != PROGRESS_PROBE || p->next_index != LAST_INDEX + 1 ||
            p->match_index != (i == 0 ? LAST_INDEX : 0) || p->last_recv != ULLONG_MAX ||
            p->snapshot_index != 0 || p->snapshot_last_send != ULLONG_MAX)
            return false;
    }
    return engine->state == RAFT_LEADER;
}

enum error_code replica_check_engine(struct error *err)
{
    struct raft engine = {0};
    bool adopts = false;
    if (raft_init(&engine, NULL, NULL, 1, "1") != 0)
        return error_set(err, ERR_NOMEM, "libraft");
    engine.tracer = NULL;
    int rv = start(&engine, &adopts);
    bool is_known = rv == 0 && adopts && has_known_progress(&engine);
    raft_close(&engine, NULL);
    if (rv == RAFT_NOMEM)
        return error_set(err, ERR_NOMEM, "libraft");
    if (!is_known)
        return error_set(err, ERR_MISMATCH,
                         "the loaded libraft is not release 0.22.1, and may use memory in another "
                         "way; install that release, such as Debian's libraft0");
    return ERR_OK;
}
