oneid_test(NAME test_saga_ingest SOURCES test_saga_ingest.c USES oneid_merge)
oneid_test(NAME test_saga_read SOURCES test_saga_read.c USES oneid_merge)
oneid_test(NAME test_saga_sweep SOURCES test_saga_sweep.c USES oneid_merge)

oneid_test(NAME test_prepare SOURCES test_prepare.c USES oneid_prepare)
oneid_test(NAME test_hashers SOURCES test_hashers.c USES oneid_hashing oneid_prepare oneid_proto)
oneid_test(NAME test_gather_measures SOURCES test_gather_measures.c USES oneid_count)
oneid_test(NAME test_activity_table SOURCES test_activity_table.c USES oneid_count)
target_include_directories(test_activity_table PRIVATE $<TARGET_PROPERTY:oneid_count,SOURCE_DIR>)
oneid_test(NAME test_permit SOURCES test_permit.c USES oneid_permit oneid_count)
oneid_test(NAME test_scopes SOURCES test_scopes.c USES oneid_permit oneid_count oneid_merge)
oneid_test(NAME test_sidebar_request SOURCES test_sidebar_request.c USES oneid_prepare oneid_permit oneid_net)
oneid_test(NAME test_table_cells SOURCES test_table_cells.c USES oneid_prepare oneid_permit oneid_net)
oneid_test(NAME test_history_request SOURCES test_history_request.c USES oneid_prepare oneid_permit oneid_net)
oneid_test(NAME test_audit_file SOURCES test_audit_file.c USES oneid_router_shell Threads::Threads THREADS)
target_include_directories(test_audit_file PRIVATE $<TARGET_PROPERTY:oneid_router_shell,SOURCE_DIR>)
target_link_options(test_audit_file PRIVATE LINKER:--wrap=fsync)
oneid_test(NAME test_gather SOURCES test_gather.c USES oneid_count)
oneid_test(NAME test_gather_merges SOURCES test_gather_merges.c ../node/machine_rig.c
    USES oneid_count oneid_profiles)
oneid_test(NAME test_gather_models SOURCES test_gather_models.c ../node/machine_rig.c
    USES oneid_count oneid_profiles)
oneid_test(NAME test_gather_segments SOURCES test_gather_segments.c USES oneid_count)
oneid_test(NAME test_status_poll SOURCES test_status_poll.c USES oneid_admin)
oneid_test(NAME test_upgrade SOURCES test_upgrade.c USES oneid_admin)
oneid_test(NAME test_watch_batch SOURCES test_watch_batch.c USES oneid_watch)
oneid_test(NAME test_watch_splits SOURCES test_watch_splits.c USES oneid_watch)
oneid_test(NAME test_gather_pages SOURCES test_gather_pages.c USES oneid_count)
oneid_test(NAME test_gather_tables SOURCES test_gather_tables.c USES oneid_count)
oneid_test(NAME test_map_request SOURCES test_map_request.c USES oneid_admin)
foreach(module adjustments audit timers firsts gate idcache known router shards share turn)
    oneid_test(NAME test_${module} SOURCES test_${module}.c USES oneid_router_core)
    target_include_directories(test_${module} PRIVATE $<TARGET_PROPERTY:oneid_router_core,SOURCE_DIR>)
endforeach()
foreach(test test_audit test_gate test_gather_measures test_permit test_scopes)
    target_link_libraries(${test} PRIVATE oneid_net) # grant_rig.h parses allowed keys
endforeach()

# base/ has clocks and files beside its pure parts, so the linker alone would allow them.
add_test(NAME router_has_no_io COMMAND ${CMAKE_NM} --undefined-only $<TARGET_FILE:oneid_router_core>
    $<TARGET_FILE:oneid_merge> $<TARGET_FILE:oneid_count> $<TARGET_FILE:oneid_watch> $<TARGET_FILE:oneid_prepare>
    $<TARGET_FILE:oneid_permit> $<TARGET_FILE:oneid_report> $<TARGET_FILE:oneid_admin> $<TARGET_FILE:oneid_hashing>)
set(io_symbols
    " U (net|server|endpoint|frame|inbox|outbox|security|http|whole_file|pthread|epoll|zmq)_"
    " U (clock_(wall|mono|gettime|set_timezone)|link_(open|send|recv|flush)|log_(re)?open)"
    " U (f?open(64)?|read|write|socket|poll|time|gettimeofday|nanosleep|rand|random|getrandom|getenv|emit_init)\n")
set_tests_properties(router_has_no_io PROPERTIES FAIL_REGULAR_EXPRESSION "${io_symbols}")
oneid_test(NAME test_router_restored SOURCES test_router_restored.c USES oneid_router_core)
oneid_test(NAME test_reports SOURCES test_reports.c report_rig.c ../node/index_rig.c USES oneid_count oneid_node_shell)
target_include_directories(test_reports PRIVATE $<TARGET_PROPERTY:oneid_node_shell,SOURCE_DIR>)
oneid_test(NAME test_report_sets SOURCES test_report_sets.c report_rig.c ../node/index_rig.c
    USES oneid_count oneid_node_shell)
target_include_directories(test_report_sets PRIVATE $<TARGET_PROPERTY:oneid_node_shell,SOURCE_DIR>)
oneid_test(NAME test_router_splits SOURCES test_router_splits.c fake_cluster.c USES oneid_router_core)
oneid_test(NAME test_effect_request SOURCES test_effect_request.c fake_cluster.c USES oneid_router_core)
oneid_test(NAME test_import_requests SOURCES test_import_requests.c fake_cluster.c USES oneid_router_core)
oneid_test(NAME test_sent_requests SOURCES test_sent_requests.c fake_cluster.c USES oneid_router_core)
oneid_test(NAME test_peeks SOURCES test_peeks.c fake_cluster.c USES oneid_router_core)
target_include_directories(test_peeks PRIVATE $<TARGET_PROPERTY:oneid_router_core,SOURCE_DIR>)
oneid_test(NAME test_router_scale SOURCES test_router_scale.c fake_cluster.c USES oneid_router_core)
oneid_test(NAME test_router_slow SOURCES test_router_slow.c fake_cluster.c USES oneid_router_core)
oneid_test(NAME test_permit_consent SOURCES test_permit_consent.c USES oneid_permit oneid_count oneid_net)
target_include_directories(test_permit_consent PRIVATE $<TARGET_PROPERTY:test_permit,INCLUDE_DIRECTORIES>)
oneid_test(NAME test_event_reports SOURCES test_event_reports.c report_rig.c ../node/index_rig.c
    USES oneid_count oneid_node_shell)
target_include_directories(test_event_reports PRIVATE $<TARGET_PROPERTY:oneid_node_shell,SOURCE_DIR>)
oneid_test(NAME test_best_sellers SOURCES test_best_sellers.c report_rig.c ../node/index_rig.c
    USES oneid_count oneid_node_shell)
target_include_directories(test_best_sellers PRIVATE $<TARGET_PROPERTY:oneid_node_shell,SOURCE_DIR>)
oneid_test(NAME test_prepare_orders SOURCES test_prepare_orders.c USES oneid_prepare)
oneid_test(NAME test_prepare_consent SOURCES test_prepare_consent.c USES oneid_prepare)
oneid_test(NAME test_unserved SOURCES test_unserved.c fake_cluster.c USES oneid_router_core)
