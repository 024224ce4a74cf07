# oneid_cluster_test(NAME x COMMAND ... [LABELS ...]): a test that starts oneid's programs. It fails if one of them
# crashes (launch). Status 77 means skipped. The labels choose the step of tools/test. A landing runs the cases of
# `clusters`, `release` and `previous` in one order (tests/landing).
#   promise  `asan`, before each commit
#   release  `release`
#   previous `previous`
#   long     the long form
#   none of these: `clusters`; the test gets the label `land`
# These change how it runs:
#   heavy    it takes twice the places of another cluster (run_tests in tools/test)
#   alone    nothing runs beside it
#   damages  a node may restart itself
function(oneid_cluster_test)
    cmake_parse_arguments(T "" "NAME" "COMMAND;LABELS" ${ARGN})
    if(long IN_LIST T_LABELS)
        list(REMOVE_ITEM T_LABELS release)
    elseif(NOT release IN_LIST T_LABELS AND NOT promise IN_LIST T_LABELS AND NOT previous IN_LIST T_LABELS)
        list(APPEND T_LABELS land)
    endif()
    if(damages IN_LIST T_LABELS)
        list(PREPEND T_COMMAND --damages-files)
    endif()
    add_test(NAME ${T_NAME} WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
        COMMAND ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/launch ${CMAKE_BINARY_DIR}/times.log ${T_NAME} ${T_COMMAND})
    set(places 1)
    if(ONEID_SANITIZE MATCHES thread)
        set(places 2)
    endif()
    set_tests_properties(${T_NAME} PROPERTIES TIMEOUT 1200 SKIP_RETURN_CODE 77 LABELS "integration;${T_LABELS}" COST 100
        PROCESSORS ${places} ENVIRONMENT "ONEID_BIN=${CMAKE_BINARY_DIR}/bin;PYTHONDONTWRITEBYTECODE=1")
    if(heavy IN_LIST T_LABELS)
        math(EXPR places "2 * ${places}")
        set_tests_properties(${T_NAME} PROPERTIES PROCESSORS ${places} COST 200)
    endif()
    if(alone IN_LIST T_LABELS)
        set_tests_properties(${T_NAME} PROPERTIES RUN_SERIAL ON)
    endif()
endfunction()
