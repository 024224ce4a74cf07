oneid_test(NAME test_planner SOURCES test_planner.c USES oneid_planner)
oneid_test(NAME test_planner_random SOURCES test_planner_random.c USES oneid_planner)
oneid_test(NAME test_planner_scale SOURCES test_planner_scale.c USES oneid_planner)
