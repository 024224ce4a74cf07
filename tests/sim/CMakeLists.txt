# The simulation looks inside machines and shards, so it sees the private headers below node/.
add_executable(sim main.c world.c plan.c net.c chaos.c image.c model.c hosts.c jobs.c files.c spy.c
    groups.c upkeep.c node_lies.c leases.c unguard.c lies.c routers.c calls.c client.c count.c history.c
    ghost.c check.c schema.c operator.c people.c sights.c peeks.c expiry.c
    sale.c shop.c till.c basket.c pages.c book_lies.c inbox_lies.c
    imports.c undos.c relinks.c drill.c undo_lies.c
    rewards.c wishes.c programme_lies.c guides.c tables.c copies.c prediction.c
    causes.c restore.c census.c resend.c generation.c mutation.c archivers.c shelf.c spans.c
    cut.c going_back.c salvage.c forks.c reshape.c split_lies.c watcher.c rollback.c slow_nodes.c lanes.c
    ${PROJECT_SOURCE_DIR}/node/shell/query/range.c ${PROJECT_SOURCE_DIR}/node/shell/query/watch_rows.c
    ${PROJECT_SOURCE_DIR}/node/shell/query/query.c ${PROJECT_SOURCE_DIR}/node/shell/query/reports.c
    ${PROJECT_SOURCE_DIR}/node/shell/query/candidates.c ${PROJECT_SOURCE_DIR}/node/shell/query/table_search.c)
target_include_directories(sim PRIVATE $<TARGET_PROPERTY:oneid_profiles,PRIVATE_DIRS> ${PROJECT_SOURCE_DIR}/node/core/shard
    ${PROJECT_SOURCE_DIR}/node/raft ${PROJECT_SOURCE_DIR}/node/shell ${PROJECT_SOURCE_DIR}/router/watch)
set_source_files_properties(lanes.c PROPERTIES INCLUDE_DIRECTORIES ${PROJECT_SOURCE_DIR}/router/core)
target_link_libraries(sim PRIVATE oneid_warnings oneid_test_relaxed oneid_fake_replica oneid_probes
    oneid_archive_inside oneid_follow oneid_restore oneid_offline oneid_node_core oneid_raft oneid_router_core oneid_watch oneid_count oneid_segment_index oneid_profiles oneid_store oneid_proto
    oneid_segment_wire oneid_cluster oneid_base PkgConfig::RAFT)
# See wrap.h.
foreach(name replica_start replica_tick replica_submit replica_persisted replica_receive
        replica_peer_lost replica_checkpointed replica_trim replica_read replica_installed
        replica_loaded replica_change replica_transfer group_start group_age group_beat reads_next
        writes_step board_take_scrub_turn machine_apply machine_end_entry store_freeze
        store_wants_fold store_fold_begin replica_barrier schema_version_open
        members_common_rules machine_open sheet_has_digest standing_counts_the_same table_remove
        records_export records_merge sheet_of_owners records_emit book_drop records_spends_more
        machine_read peek_fence
        lots_take lots_cover records_expire filing_expiry_day book_put records_hashes
        content_encode inbox_join inbox_drain
        undo_first apply_spare copies_keep memory_add marks_name marks_link marks_begin notes_import
        sheet_borrows_digest import_queue_admits merge_absorb marks_has_undone marks_has_import
        layers_settle behaviour_remove ledger_remove regroup machine_imports_due records_plan
        withdraw_begin stamp_make reversals_are_equal spend_stops
        schema_number board_time_ms bucket_open replica_keep_for_child check_step pulls_step
        board_put_report watch_splits_is_early clock_mono_ms table_copy_get
        shards_send shards_hold shards_is_queued saga_note_copy backlog_push backlog_pop)
    target_link_options(sim PRIVATE -Wl,--wrap=${name})
endforeach()
# Link-time optimisation bypasses --wrap, so the wrappers and their callers are built without it.
if(ONEID_LTO)
    get_target_property(callers oneid_node_core SOURCES)
    list(FILTER callers INCLUDE REGEX "^shard/")
    list(TRANSFORM callers PREPEND node/core/)
    list(APPEND callers node/core/peers.c node/state/state.c node/state/tables.c node/profiles/catalogue/schema.c proto/segment/catalogue_build.c
        tools/backup/offline/offline.c tools/backup/archive/archive.c router/watch/watch_batch.c router/merge/ingest.c
        router/core/sagas.c router/core/shards.c
        node/segment_index/query/hold.c node/segment_index/data/gate.c node/segment_index/query/eval.c)
    foreach(name records/book person/content person/emit identity/erase records/filing upkeep/forgetting
            person/fragment person/read apply apply_links apply_refusals
            machine identity/peek imports/import_queue imports/notes imports/undo
            identity/merge person/profile records/records_apply records/records_move records/records_upkeep records/standing
            points/spend)
        list(APPEND callers node/profiles/${name}.c)
    endforeach()
    list(TRANSFORM callers PREPEND ${PROJECT_SOURCE_DIR}/)
    target_sources(sim PRIVATE ${callers})
    set(of_index ${callers})
    list(FILTER of_index INCLUDE REGEX "/node/segment_index/")
    set_property(SOURCE ${of_index} PROPERTY INCLUDE_DIRECTORIES $<TARGET_PROPERTY:oneid_segment_index,PRIVATE_DIRS>)
    set_source_files_properties(${callers} peeks.c spy.c node_lies.c schema.c book_lies.c inbox_lies.c undo_lies.c programme_lies.c causes.c shelf.c split_lies.c watcher.c copies.c lanes.c
        ${PROJECT_SOURCE_DIR}/node/shell/query/range.c ${PROJECT_SOURCE_DIR}/node/shell/query/watch_rows.c
        PROPERTIES COMPILE_OPTIONS -fno-lto)
endif()
set_target_properties(sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests/sim)
set(timed ${PROJECT_SOURCE_DIR}/tests/support/launch ${CMAKE_BINARY_DIR}/times.log)
# A sanitizer makes a seed ten times slower. With any argument, sim leaves out the kept seeds: a landing runs them
# in the optimised build, and only the long form sanitizes them.
if(ONEID_SANITIZE OR ONEID_COVERAGE)
    target_compile_definitions(sim PRIVATE SEEDS_DEFAULT=25)
    add_test(NAME test_sim COMMAND ${timed} test_sim $<TARGET_FILE:sim> --first 1)
    add_test(NAME test_sim_kept COMMAND ${timed} test_sim_kept $<TARGET_FILE:sim>)
    set_tests_properties(test_sim_kept PROPERTIES TIMEOUT 3600 COST 300 LABELS long ENVIRONMENT ONEID_SIM_SEEDS=0)
else()
    target_compile_definitions(sim PRIVATE SEEDS_DEFAULT=1000)
    add_test(NAME test_sim COMMAND ${timed} test_sim $<TARGET_FILE:sim>)
    add_test(NAME test_sim_mutations COMMAND ${timed} test_sim_mutations $<TARGET_FILE:sim> --mutations)
    set_tests_properties(test_sim PROPERTIES LABELS release)
    set_tests_properties(test_sim_mutations PROPERTIES TIMEOUT 1200 COST 300 LABELS release)
endif()
set_tests_properties(test_sim PROPERTIES TIMEOUT 3600 COST 300)
