oneid_test(NAME test_event_reports SOURCES test_event_reports.c report_rig.c ../node/index_rig.c
    USES oneid_count oneid_node_shell)
target_include_directories(test_event_reports PRIVATE $<TARGET_PROPERTY:oneid_node_shell,SOURCE_DIR>)
