# A sample of the previous release's own cluster tests, each as previous/NAME, in the optimised builds of the tests.
if(NOT ONEID_WITNESS OR NOT CMAKE_BUILD_TYPE STREQUAL RelWithDebInfo)
    return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(runner ${CMAKE_CURRENT_SOURCE_DIR}/previous.py)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS previous.py breaks.txt ../integration/released.py)
execute_process(COMMAND ${Python3_EXECUTABLE} -B ${runner} OUTPUT_VARIABLE cases COMMAND_ERROR_IS_FATAL ANY)

foreach(case ${cases})
    string(REPLACE "," ";" marks ${case})
    list(POP_FRONT marks name)
    list(FILTER marks INCLUDE REGEX "^(heavy|alone|damages)$")
    oneid_cluster_test(NAME previous/${name} LABELS previous ${marks} COMMAND ${Python3_EXECUTABLE} -E
        -X pycache_prefix=${CMAKE_CURRENT_BINARY_DIR}/pycache ${runner} ${name})
endforeach()
