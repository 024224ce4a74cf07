add_library(oneid_test_support STATIC tempdir.c)
target_include_directories(oneid_test_support PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(oneid_test_support PRIVATE oneid_warnings PUBLIC oneid_base)

# One simulated replica, for the simulations of a group (tests/unit) and of clusters (tests/sim). It
# looks inside the core: truncations, and what a new leader has.
add_library(oneid_fake_replica STATIC fake_disk.c fake_replica.c group_check.c)
target_include_directories(oneid_fake_replica PUBLIC ${CMAKE_CURRENT_SOURCE_DIR}
    PRIVATE ${PROJECT_SOURCE_DIR}/node/raft)
target_link_libraries(oneid_fake_replica PRIVATE oneid_warnings oneid_test_relaxed PkgConfig::RAFT
    PUBLIC oneid_raft oneid_base)

add_library(oneid_test_witness OBJECT witness.c)
target_link_libraries(oneid_test_witness PRIVATE oneid_warnings)
target_compile_definitions(oneid_test_witness PRIVATE _GNU_SOURCE) # program_invocation_short_name

add_library(oneid_probes STATIC index_digest.c index_memory.c machine_probes.c)
target_include_directories(oneid_probes PUBLIC .)
set_source_files_properties(index_digest.c index_memory.c
    PROPERTIES INCLUDE_DIRECTORIES $<TARGET_PROPERTY:oneid_segment_index,PRIVATE_DIRS>)
set_source_files_properties(machine_probes.c PROPERTIES INCLUDE_DIRECTORIES $<TARGET_PROPERTY:oneid_profiles,PRIVATE_DIRS>)
target_link_libraries(oneid_probes PRIVATE oneid_warnings oneid_profiles)
