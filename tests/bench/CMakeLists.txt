# Measurements, not tests: every build compiles them, and tests/bench/run runs them.
add_executable(index_bench index_bench.c index_bench_files.c)
target_link_libraries(index_bench PRIVATE oneid_warnings oneid_probes oneid_test_support oneid_segment_index oneid_segment oneid_cluster Threads::Threads)

# The measuring clients. A peer's client is built only if its library is installed (tools/packages bench).
add_library(oneid_bench_common STATIC clients/common.c clients/pace.c)
set_source_files_properties(clients/pace.c clients/floor.c PROPERTIES COMPILE_DEFINITIONS _GNU_SOURCE) # ppoll, O_DIRECT
target_include_directories(oneid_bench_common PUBLIC clients)
target_link_libraries(oneid_bench_common PRIVATE oneid_warnings)

add_executable(lines_bench lines_bench.c)
target_link_libraries(lines_bench PRIVATE oneid_warnings oneid_bench_common oneid_test_support oneid_segment_index oneid_segment oneid_cluster
    oneid_report oneid_segment_wire)

add_executable(billion_bench billion_bench.c billion_brand.c)
target_link_libraries(billion_bench PRIVATE oneid_warnings oneid_bench_common oneid_segment_index oneid_segment oneid_cluster oneid_proto
    oneid_report oneid_segment_wire)

add_executable(aggregates_bench aggregates_bench.c)
target_link_libraries(aggregates_bench PRIVATE oneid_warnings oneid_probes oneid_bench_common oneid_test_support oneid_segment_index oneid_segment oneid_cluster)

add_executable(measures_bench measures_bench.c)
target_link_libraries(measures_bench PRIVATE oneid_warnings oneid_bench_common oneid_segment_index oneid_segment oneid_cluster)
target_include_directories(measures_bench PRIVATE $<TARGET_PROPERTY:oneid_segment_index,PRIVATE_DIRS>)

add_custom_target(bench_programs DEPENDS measures_bench aggregates_bench lines_bench index_bench oneidctl oneid-load oneid-node oneid-router oneid-gateway
    oneid-backup billion_bench)
if(TARGET oneid-feed)
    add_dependencies(bench_programs oneid-feed)
endif()
function(oneid_bench_client system)
    add_executable(bench_${system} clients/${system}.c)
    target_link_libraries(bench_${system} PRIVATE oneid_warnings oneid_bench_common ${ARGN})
    add_dependencies(bench_programs bench_${system})
endfunction()

oneid_bench_client(oneid oneid_client m)
oneid_bench_client(threads oneid_client Threads::Threads)
oneid_bench_client(floor)
oneid_bench_client(http)
pkg_check_modules(LIBPQ QUIET IMPORTED_TARGET libpq)
if(LIBPQ_FOUND)
    oneid_bench_client(postgresql PkgConfig::LIBPQ Threads::Threads)
    oneid_bench_client(postgresql_single PkgConfig::LIBPQ oneid_gen)
endif()
pkg_check_modules(HIREDIS QUIET IMPORTED_TARGET hiredis)
if(HIREDIS_FOUND)
    oneid_bench_client(redis PkgConfig::HIREDIS)
endif()

# Tests the benchmark on a tiny data set. It checks answers, not timings.
if(NOT ONEID_SANITIZE AND NOT ONEID_COVERAGE AND NOT ONEID_FUZZ)
    oneid_cluster_test(NAME test_bench LABELS release bench heavy COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_bench.py)
endif()
