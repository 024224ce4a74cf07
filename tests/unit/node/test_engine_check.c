/* A node refuses a libraft with other rules of ownership, or another layout; the linker routes
 * raft_step here. */
#include <raft/replica.h>

#include <raft.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static bool copies, shifts;

int real_step(struct raft *r, struct raft_event *e,
              struct raft_update *u) __asm__("__real_raft_step");
int later_step(struct raft *r, struct raft_event *e,
               struct raft_update *u) __asm__("__wrap_raft_step");

int later_step(struct raft *r, struct raft_event *e, struct raft_update *u)
{
    if (!copies) {
        int rv = real_step(r, e, u);
        char *progress = (char *)r->leader_state.progress;
        if (shifts) /* as if the struct had lost its first fields */
            memmove(progress, progress + 8, 48);
        return rv;
    }
    struct raft_snapshot_metadata copy = *e->start.metadata;
    const struct raft_server *s = copy.configuration.servers;
    struct raft_event event = *e;
    raft_configuration_init(&copy.configuration);
    assert_int_equal(raft_configuration_add(&copy.configuration, s->id, s->address, s->role), 0);
    event.start.metadata = &copy;
    return real_step(r, &event, u);
}

static void test_only_the_release_passes(void **state)
{
    (void)state;
    struct error err;
    assert_int_equal(replica_check_engine(&err), ERR_OK);
    shifts = true;
    assert_int_equal(replica_check_engine(&err), ERR_MISMATCH);
    copies = true;
    assert_int_equal(replica_check_engine(&err), ERR_MISMATCH);
    assert_non_null(strstr(err.msg, "0.22.1"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_the_release_passes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
