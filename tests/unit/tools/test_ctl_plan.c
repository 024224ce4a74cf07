/* The words of oneidctl about a plan that it cannot begin. */
#include "admin/plan.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#define GIB (UINT64_C(1) << 30)

static struct task_plan t;
static char said[2048];

/* One shard of 8 GiB on one node is to become two. */
static int set_up(void **state)
{
    (void)state;
    struct planner_cluster *c = &t.survey.cluster;
    memset(&t, 0, sizeof t);
    t.aim = (struct planner_aim){.kind = NODE_TASK_RESHAPE, .n_shards = 2};
    c->n_replicas = 1;
    c->shards[c->n_shards++] = (struct planner_shard){{0, SLOT_COUNT}, 1, {1}, 8 * GIB, GIB, 0, 0};
    planner_cluster_node(c, 1)->is_in = true;
    return 0;
}

/* Keeps standard error in `said`. */
static bool may_begin(bool force)
{
    static struct options o;
    FILE *f = tmpfile();
    int saved = dup(STDERR_FILENO);
    assert_true(f && saved >= 0 && dup2(fileno(f), STDERR_FILENO) >= 0);
    o.force = force;
    bool may = plan_make(&t, NULL) == EXIT_OK && plan_may_begin(&t, &o);
    assert_true(dup2(saved, STDERR_FILENO) >= 0 && close(saved) == 0);
    rewind(f);
    said[fread(said, 1, sizeof said - 1, f)] = '\0';
    assert_int_equal(fclose(f), 0);
    return may;
}

static void test_a_plan_that_does_not_fit_names_what_would(void **state)
{
    (void)state;
    assert_true(may_begin(false));
    assert_string_equal(said, "");
    t.survey.cluster.nodes[0].disk_free = 12 * GIB;
    t.survey.cluster.nodes[0].memory = 3 * GIB;
    assert_false(may_begin(false));
    assert_string_equal(
        said,
        "oneidctl: node 1 needs 4.0 GiB more disk: 16.0 GiB at the peak, and 12.0 GiB are free\n"
        "oneidctl: node 1 needs 1.0 GiB more memory: restart it with memory_mb: 4096 or more; it "
        "has "
        "3072\n"
        "oneidctl: it would fit with 1 more node like node 1: oneidctl node add\n"
        "oneidctl: the plan does not fit: nothing was done\n");
    assert_true(may_begin(true));
    assert_non_null(strstr(said, "more disk"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_a_plan_that_does_not_fit_names_what_would, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
