# Real processes. Each case of each test_*.py is a test of its own. Its decorators (marks.py) say where it runs.
if(ONEID_FUZZ)
    return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)

add_executable(oneid-test-digest digest.c)
target_link_libraries(oneid-test-digest PRIVATE oneid_warnings oneid_store oneid_cluster)
add_executable(oneid-test-archive archive_writer.c)
target_link_libraries(oneid-test-archive PRIVATE oneid_warnings oneid_archive)
add_executable(oneid-test-crowd crowd.c)
target_link_libraries(oneid-test-crowd PRIVATE oneid_warnings oneid_client oneid_formats)
add_executable(oneid-test-train train_probe.c)
target_link_libraries(oneid-test-train PRIVATE oneid_warnings oneid_client oneid_trainer)
if(TARGET oneid_feed_sql)
    add_executable(oneid-test-sql sql_probe.c)
    target_link_libraries(oneid-test-sql PRIVATE oneid_warnings oneid_feed_sql oneid_cluster Threads::Threads)
endif()
add_library(oneid-test-probe OBJECT ../releases/probe.c) # for the linter; test_releases.py builds frozen copies
target_link_libraries(oneid-test-probe PRIVATE oneid_warnings oneid)
add_executable(oneid-test-other-rules other_rules.c ${PROJECT_SOURCE_DIR}/node/main.c)
target_include_directories(oneid-test-other-rules PRIVATE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/node/core
    ${PROJECT_SOURCE_DIR}/node/shell)
target_link_libraries(oneid-test-other-rules PRIVATE oneid_warnings oneid_node_shell oneid_router_shell)
add_executable(oneid-test-failing-sync failing_sync.c ${PROJECT_SOURCE_DIR}/router/main.c)
target_link_libraries(oneid-test-failing-sync PRIVATE oneid_warnings oneid_router_shell Threads::Threads)
target_link_options(oneid-test-failing-sync PRIVATE LINKER:--wrap=fsync)
add_executable(oneid-test-hanging-sync hanging_sync.c ${PROJECT_SOURCE_DIR}/node/main.c)
target_link_libraries(oneid-test-hanging-sync PRIVATE oneid_warnings oneid_node_shell oneid_router_shell)
target_link_options(oneid-test-hanging-sync PRIVATE LINKER:--wrap=fsync,--wrap=fdatasync,--wrap=write)
add_dependencies(threaded_tests oneid-test-hanging-sync)

add_custom_target(examples)
foreach(program ingest lookup watch)
    add_executable(oneid-example-${program} ${PROJECT_SOURCE_DIR}/client/example/${program}.c)
    target_link_libraries(oneid-example-${program} PRIVATE oneid_warnings oneid)
    add_dependencies(examples oneid-example-${program})
endforeach()
target_link_libraries(oneid-example-lookup PRIVATE PkgConfig::MICROHTTPD)

# A future liboneid for test_library.py: the same sources, with one more field in each growable struct.
set(grown ${CMAKE_CURRENT_BINARY_DIR}/grown)
get_target_property(client_sources oneid_client SOURCES)
get_target_property(client_headers oneid_client HEADER_SET)
get_target_property(soversion oneid SOVERSION)
list(FILTER client_sources INCLUDE REGEX "\\.c$")
list(TRANSFORM client_sources PREPEND ${PROJECT_SOURCE_DIR}/client/)
list(FILTER client_headers INCLUDE REGEX "/oneid/[^/]+$")
list(TRANSFORM client_headers REPLACE "^.*/" ${grown}/oneid/ OUTPUT_VARIABLE grown_headers)
add_custom_command(OUTPUT ${grown_headers} DEPENDS abi.py ${client_headers}
    COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/abi.py grow ${grown})
add_library(oneid-test-grown SHARED ${client_sources} ${grown_headers})
set_source_files_properties(${PROJECT_SOURCE_DIR}/client/driver.c PROPERTIES COMPILE_DEFINITIONS _GNU_SOURCE) # ppoll
target_include_directories(oneid-test-grown PRIVATE ${grown} ${PROJECT_SOURCE_DIR}/client/include)
target_compile_options(oneid-test-grown PRIVATE "-D_Static_assert(...)=") # they name today's last fields
target_link_libraries(oneid-test-grown PRIVATE oneid_flags oneid_net oneid_proto oneid_cluster oneid_base)
target_link_options(oneid-test-grown PRIVATE LINKER:--version-script=${PROJECT_SOURCE_DIR}/client/oneid.map)
set_target_properties(oneid-test-grown PROPERTIES OUTPUT_NAME oneid SOVERSION ${soversion}
    LIBRARY_OUTPUT_DIRECTORY ${grown} EXPORT_COMPILE_COMMANDS OFF)

file(GLOB files CONFIGURE_DEPENDS test_*.py)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${files} cases.py marks.py)
execute_process(COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/cases.py OUTPUT_VARIABLE cases
    COMMAND_ERROR_IS_FATAL ANY)

foreach(case ${cases})
    string(REPLACE "," ";" marks ${case})
    list(POP_FRONT marks name)
    if((ONEID_SANITIZE OR ONEID_COVERAGE) AND unsanitized IN_LIST marks)
        continue()
    endif()
    list(TRANSFORM marks REPLACE "^(optimised|unsanitized)$" release)
    list(TRANSFORM marks REPLACE "^threaded$" threads)
    # Hundreds of cases share the compiled modules. -E ignores PYTHONDONTWRITEBYTECODE.
    oneid_cluster_test(NAME ${name} LABELS ${marks} COMMAND ${Python3_EXECUTABLE} -E
        -X pycache_prefix=${CMAKE_CURRENT_BINARY_DIR}/pycache ${CMAKE_CURRENT_SOURCE_DIR}/cases.py ${name})
endforeach()
