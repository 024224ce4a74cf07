# oneid-convert. It writes with the node's own encoders, so it sees their private headers.
include(GNUInstallDirs)
add_library(oneid_convert OBJECT
    cluster_file.c folders.c fragments.c identities.c main.c nodes.c old_cluster.c old_file.c shards.c)
target_include_directories(oneid_convert PRIVATE
    ${PROJECT_SOURCE_DIR}/proto/cluster $<TARGET_PROPERTY:oneid_profiles,PRIVATE_DIRS> ${PROJECT_SOURCE_DIR}/node/store)
target_link_libraries(oneid_convert PUBLIC oneid_warnings oneid_node_core PkgConfig::LMDB)

add_executable(oneid-convert)
target_link_libraries(oneid-convert PRIVATE oneid_convert)
add_dependencies(programs oneid-convert)
install(TARGETS oneid-convert RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})

if(BUILD_TESTING AND NOT ONEID_FUZZ)
    add_executable(oneid-test-failing-convert ${PROJECT_SOURCE_DIR}/tests/integration/failing_convert.c)
    target_link_libraries(oneid-test-failing-convert PRIVATE oneid_convert)
    target_link_options(oneid-test-failing-convert PRIVATE LINKER:--wrap=mkdir,--wrap=rename,--wrap=rmdir,--wrap=unlink)
endif()
