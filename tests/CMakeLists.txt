# Benchmarks and fault runs need no cmocka, and run where only tools/quickstart has installed packages.
pkg_check_modules(CMOCKA IMPORTED_TARGET cmocka)

# The compiler does not know that cmocka's assertions do not return. Linked behind the warnings.
add_library(oneid_test_relaxed INTERFACE)
target_compile_options(oneid_test_relaxed INTERFACE -Wno-null-dereference)

# Tests start these thousands of times, and two shared runtimes give the leak check more memory to scan.
# Without -rdynamic, libzmq would get the sanitizer's `new` but not its `delete`.
if(ONEID_SANITIZE STREQUAL "address,undefined" AND CMAKE_C_COMPILER_ID STREQUAL "GNU")
    foreach(program oneidctl oneid-gateway oneid-node oneid-router)
        target_link_options(${program} PRIVATE -static-libasan -static-libubsan -rdynamic)
    endforeach()
endif()

# Fakes and helpers that tests of several folders share.
add_subdirectory(support)
include(support/cluster_test.cmake)

# protobuf-c judges our codec in tests and fuzzers.
add_library(oneid_wire_oracle STATIC unit/proto/wire_oracle.c)
target_include_directories(oneid_wire_oracle PUBLIC unit PRIVATE ${PROJECT_SOURCE_DIR}/proto)
target_link_libraries(oneid_wire_oracle PUBLIC oneid_proto_generated oneid_base
                      PRIVATE oneid_warnings oneid_proto oneid_cluster)

# Tests with several threads, the only ones that a thread sanitizer can say anything about: label `threads`.
add_custom_target(threaded_tests DEPENDS oneidctl oneid-gateway oneid-load oneid-node oneid-router)

# oneid_test(NAME test_x SOURCES test_x.c ... USES oneid_x ... [THREADS]): one cmocka program, one ctest.
# Sources are named relative to the file that calls it.
function(oneid_test)
    cmake_parse_arguments(T "THREADS" "NAME;TIMEOUT" "SOURCES;USES;LABELS" ${ARGN})
    add_executable(${T_NAME} ${T_SOURCES})
    target_link_libraries(${T_NAME} PRIVATE oneid_warnings oneid_test_relaxed oneid_test_support PkgConfig::CMOCKA ${T_USES}
        oneid_probes) # last, because names in the node recur in the tools
    set_target_properties(${T_NAME} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
    if(ONEID_SANITIZE)
        target_compile_options(${T_NAME} PRIVATE -O0) # most of a test's own code runs only once
    endif()
    add_test(NAME ${T_NAME} COMMAND ${T_NAME})
    if(T_THREADS)
        list(APPEND T_LABELS threads)
        add_dependencies(threaded_tests ${T_NAME})
    endif()
    if(CMAKE_CROSSCOMPILING)
        list(APPEND T_LABELS emulated) # CTest starts only these through the emulator
        set(T_TIMEOUT 1800)
    endif()
    set_tests_properties(${T_NAME} PROPERTIES TIMEOUT 600 LABELS "${T_LABELS}")
    if(T_TIMEOUT)
        set_tests_properties(${T_NAME} PROPERTIES TIMEOUT ${T_TIMEOUT})
    endif()
endfunction()

if(CMOCKA_FOUND)
    add_subdirectory(unit)
else()
    message(STATUS "no unit tests: cmocka is not installed (tools/packages test)")
endif()
foreach(part sim spin rules25 integration releases fault fuzz bench)
    if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${part}/CMakeLists.txt)
        add_subdirectory(${part})
    endif()
endforeach()

# All that the tests with the labels `release`, `previous` and `long` run.
add_custom_target(release_tests DEPENDS programs bench_programs sim oneid-fault-ledger oneid-fault-wire)
foreach(target examples test_compiler oneid-test-archive oneid-test-crowd oneid-test-digest oneid-test-grown
        oneid-test-other-rules oneid-test-failing-sync oneid-test-hanging-sync oneid-test-failing-convert
        oneid-test-rules-25 oneid-test-sql oneid-test-train oneid-fuzz-hostile)
    if(TARGET ${target})
        add_dependencies(release_tests ${target})
    endif()
endforeach()
add_subdirectory(costs)

# Each program of the folder and its sub-folders, if its name begins with oneid, reports its crashes.
function(oneid_witness folder)
    get_directory_property(targets DIRECTORY ${folder} BUILDSYSTEM_TARGETS)
    foreach(target ${targets})
        get_target_property(type ${target} TYPE)
        if(type STREQUAL EXECUTABLE AND target MATCHES "^oneid")
            target_sources(${target} PRIVATE $<TARGET_OBJECTS:oneid_test_witness>)
        endif()
    endforeach()
    get_directory_property(parts DIRECTORY ${folder} SUBDIRECTORIES)
    foreach(part ${parts})
        oneid_witness(${part})
    endforeach()
endfunction()
if(ONEID_WITNESS)
    oneid_witness(${PROJECT_SOURCE_DIR})
endif()
