# bin/rules-25/oneid-node founds a cluster that can still store the models of 0.5 (harness.py).
if(ONEID_FUZZ)
    return()
endif()
add_executable(oneid-test-rules-25 founder.c ${PROJECT_SOURCE_DIR}/node/main.c)
target_include_directories(oneid-test-rules-25 PRIVATE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/node/core
    ${PROJECT_SOURCE_DIR}/node/shell)
target_link_libraries(oneid-test-rules-25 PRIVATE oneid_warnings oneid_node_shell oneid_router_shell)
set_target_properties(oneid-test-rules-25 PROPERTIES OUTPUT_NAME oneid-node
    RUNTIME_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/rules-25)
add_dependencies(threaded_tests oneid-test-rules-25)
