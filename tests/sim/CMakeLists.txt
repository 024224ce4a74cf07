# The simulation reads the machine's records as they are stored and changes members as nodes do, so it
# sees the private headers of node/machine and node/host.
add_executable(sim main.c world.c plan.c net.c chaos.c state.c shard.c replica.c node.c admin.c
    front.c lies.c routers.c calls.c
    client.c count.c history.c ghost.c check.c schema.c operator.c people.c sights.c)
target_include_directories(sim PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
get_target_property(machine_dir oneid_machine SOURCE_DIR)
get_target_property(host_dir oneid_host SOURCE_DIR)
target_include_directories(sim PRIVATE ${machine_dir} ${host_dir})
target_link_libraries(sim PRIVATE oneid_warnings oneid_test_relaxed oneid_fake_replica
    oneid_host oneid_replica oneid_route oneid_gather oneid_index oneid_machine oneid_store oneid_proto
    oneid_cluster oneid_base)
target_link_options(sim PRIVATE -Wl,--wrap=schema_version_open)
set_target_properties(sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests/sim)
add_test(NAME test_sim COMMAND sim)
# A sanitizer makes a seed ten times as dear.
if(ONEID_SANITIZE OR ONEID_COVERAGE)
    target_compile_definitions(sim PRIVATE SEEDS_DEFAULT=50)
else()
    target_compile_definitions(sim PRIVATE SEEDS_DEFAULT=2000)
    add_test(NAME test_sim_mutations COMMAND sim --mutations)
    set_tests_properties(test_sim test_sim_mutations PROPERTIES TIMEOUT 600 LABELS release)
endif()
set_tests_properties(test_sim PROPERTIES TIMEOUT 3600 COST 300)
