oneid_test(NAME test_ctl SOURCES test_ctl.c USES oneid_ctl)
oneid_test(NAME test_ctl_plan SOURCES test_ctl_plan.c USES oneid_ctl)
oneid_test(NAME test_support_allowed SOURCES test_support_allowed.c USES oneid_ctl)
oneid_test(NAME test_health SOURCES test_health.c USES oneid_ctl)
oneid_test(NAME test_health_backups SOURCES test_health_backups.c USES oneid_ctl)
oneid_test(NAME test_health_stuck SOURCES test_health_stuck.c USES oneid_ctl)
oneid_test(NAME test_patience SOURCES test_patience.c USES oneid_ctl)
oneid_test(NAME test_health_causes SOURCES test_health_causes.c USES oneid_ctl)
oneid_test(NAME test_health_growth SOURCES test_health_growth.c USES oneid_ctl)
oneid_test(NAME test_top SOURCES test_top.c USES oneid_ctl)
oneid_test(NAME test_shared_keys SOURCES test_shared_keys.c USES oneid_ctl)

oneid_test(NAME test_gen SOURCES test_gen.c USES oneid_gen PkgConfig::JANSSON)
oneid_test(NAME test_histogram SOURCES test_histogram.c USES oneid_load)
oneid_test(NAME test_load SOURCES test_load.c USES oneid_load oneid_segment)
target_compile_definitions(test_load PRIVATE DEFAULT_CLUSTER_FILE="${CMAKE_SOURCE_DIR}/cluster.yml")
oneid_test(NAME test_mix SOURCES test_mix.c USES oneid_load)
oneid_test(NAME test_skew SOURCES test_skew.c USES oneid_load m)
oneid_test(NAME test_watermark SOURCES test_watermark.c USES oneid_load)
oneid_test(NAME test_series SOURCES test_series.c USES oneid_load)
oneid_test(NAME test_result SOURCES test_result.c load_rig.c USES oneid_load)
oneid_test(NAME test_page SOURCES test_page.c load_rig.c USES oneid_load PkgConfig::JANSSON)
oneid_test(NAME test_processes SOURCES test_processes.c load_rig.c USES oneid_load)
oneid_test(NAME test_workload SOURCES test_workload.c USES oneid_load)

if(NOT ONEID_FUZZ AND NOT ONEID_COVERAGE)
    if(NOT ONEID_SANITIZE)
        add_test(NAME test_hardened COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_hardened.sh ${oneid_is_fortified}
            $<TARGET_FILE:oneid-node> $<TARGET_FILE:oneid-router> $<TARGET_FILE:oneid-gateway> $<TARGET_FILE:oneidctl> $<TARGET_FILE:oneid-load>
            $<TARGET_FILE:oneid>)
        set_tests_properties(test_hardened PROPERTIES TIMEOUT 60 LABELS release)
    endif()
    oneid_cluster_test(NAME test_cluster_script
        COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_cluster_script.sh ${CMAKE_SOURCE_DIR} ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
endif()

if(CMAKE_GENERATOR STREQUAL Ninja)
    add_test(NAME test_duplicate_symbols COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_duplicate_symbols.sh
        ${CMAKE_BINARY_DIR} ${CMAKE_NM} oneid-node oneid-router oneid-gateway oneidctl oneid-load)
endif()

add_test(NAME test_lint COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_lint.py)
set_tests_properties(test_lint PROPERTIES TIMEOUT 600 LABELS release)
add_test(NAME test_planted_list COMMAND ${PROJECT_SOURCE_DIR}/tests/planted --check)
