# The fuzzer for running clusters (see run_live): a malicious peer with valid keys.
if(CMOCKA_FOUND AND NOT ONEID_FUZZ)
    add_executable(oneid-fuzz-hostile live/hostile.c live/messages.c live/spoil.c live/forge.c
                   ${PROJECT_SOURCE_DIR}/tests/unit/proto/wire_random.c ${PROJECT_SOURCE_DIR}/tests/unit/net/libzmq_tsan.c)
    target_include_directories(oneid-fuzz-hostile PRIVATE ${PROJECT_SOURCE_DIR}/tests/unit ${PROJECT_SOURCE_DIR}/node/raft)
    target_link_libraries(oneid-fuzz-hostile PRIVATE oneid_warnings oneid_node_core oneid_raft oneid_net oneid_proto
                          oneid_proto_generated oneid_cluster oneid_base PkgConfig::RAFT PkgConfig::ZMQ)
endif()

# A short run in every preset; by hand: run_live --minutes 5
if(CMOCKA_FOUND AND NOT ONEID_FUZZ)
    find_package(Python3 REQUIRED COMPONENTS Interpreter)
    add_test(NAME test_live_judge COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/live/test_judge.py)
    set_tests_properties(test_live_judge PROPERTIES TIMEOUT 60 LABELS fuzz ENVIRONMENT "PYTHONDONTWRITEBYTECODE=1")
    oneid_cluster_test(NAME test_live LABELS heavy crowded
        COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run_live --minutes 0.4 --seed 1)
endif()
