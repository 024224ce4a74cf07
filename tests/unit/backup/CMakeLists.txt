# Tests of tools/backup/.
oneid_test(NAME test_archive SOURCES test_archive.c archive_rig.c USES oneid_archive_inside THREADS)
target_link_options(test_archive PRIVATE -Wl,--wrap=link)
oneid_test(NAME test_archive_stores SOURCES test_archive_stores.c archive_rig.c USES oneid_archive_inside)
target_link_options(test_archive_stores PRIVATE -Wl,--wrap=link)
oneid_test(NAME test_archive_history SOURCES test_archive_history.c archive_rig.c USES oneid_archive_inside)

set(node_rigs imports_rig.c machine_rig.c records_rig.c saga_rig.c)
list(TRANSFORM node_rigs PREPEND ${PROJECT_SOURCE_DIR}/tests/unit/node/)
add_library(oneid_erased_rig STATIC erased_rig.c ${node_rigs})
target_include_directories(oneid_erased_rig PUBLIC ${PROJECT_SOURCE_DIR}/tests/unit)
target_link_libraries(oneid_erased_rig PUBLIC oneid_offline oneid_prepare
    PRIVATE oneid_warnings oneid_test_relaxed oneid_test_support PkgConfig::CMOCKA)
foreach(name test_erased test_erased_gaps test_erased_moves test_erased_random test_restored_imports test_settle)
    oneid_test(NAME ${name} SOURCES ${name}.c USES oneid_erased_rig)
endforeach()
oneid_test(NAME test_audit_log SOURCES test_audit_log.c ${PROJECT_SOURCE_DIR}/tools/backup/cli/audit_log.c
    USES oneid_erased_rig PkgConfig::JANSSON)
target_include_directories(test_audit_log PRIVATE ${PROJECT_SOURCE_DIR}/tools/backup/cli)
set(node_tests ${PROJECT_SOURCE_DIR}/tests/unit/node)
oneid_test(NAME test_follow SOURCES test_follow.c ${node_tests}/node_rig.c USES oneid_follow oneid_node_core)
target_include_directories(test_follow PRIVATE ${node_tests})
target_link_options(test_follow PRIVATE -Wl,--wrap=replica_drop_cache)
oneid_test(NAME test_withdrawals SOURCES test_withdrawals.c ${node_tests}/consent_rig.c USES oneid_erased_rig)
oneid_test(NAME test_choice SOURCES test_choice.c USES oneid_restore)
oneid_test(NAME test_lines SOURCES test_lines.c USES oneid_restore)
oneid_test(NAME test_replay_forks SOURCES test_replay_forks.c archive_rig.c ${node_tests}/split_rig.c
    USES oneid_restore oneid_archive_inside oneid_erased_rig)
oneid_test(NAME test_reshard SOURCES test_reshard.c ${node_tests}/split_rig.c USES oneid_erased_rig)

set(race_rigs machine_rig.c saga_rig.c saga_race.c)
list(TRANSFORM race_rigs PREPEND ${PROJECT_SOURCE_DIR}/tests/unit/node/)
add_library(oneid_cross_rig STATIC cross_rig.c ${race_rigs})
target_include_directories(oneid_cross_rig PUBLIC ${PROJECT_SOURCE_DIR}/tests/unit)
target_link_libraries(oneid_cross_rig PUBLIC oneid_offline oneid_prepare
    PRIVATE oneid_warnings oneid_test_relaxed oneid_test_support PkgConfig::CMOCKA)
foreach(name test_cross_check test_cross_check_random)
    oneid_test(NAME ${name} SOURCES ${name}.c USES oneid_cross_rig)
endforeach()
