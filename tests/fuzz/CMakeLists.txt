# oneid_fuzz(NAME fuzz_x CORPUS corpus/x USES oneid_x ...): one fuzz_x.c with LLVMFuzzerTestOneInput.
# In the fuzz preset it is a libFuzzer program that ctest runs for ONEID_FUZZ_SECONDS (environment;
# 10) from its corpus; everywhere else a plain program that replays the corpus, so that a crash that
# was found once stays found.
add_custom_target(fuzzers)
add_library(oneid_fuzz_replay STATIC replay.c)
target_link_libraries(oneid_fuzz_replay PRIVATE oneid_warnings)

function(oneid_fuzz)
    cmake_parse_arguments(F "" "NAME;CORPUS" "USES" ${ARGN})
    add_executable(${F_NAME} ${F_NAME}.c)
    target_link_libraries(${F_NAME} PRIVATE oneid_warnings oneid_test_support ${F_USES})
    file(GLOB inputs CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${F_CORPUS}/*)
    if(ONEID_FUZZ)
        target_link_options(${F_NAME} PRIVATE -fsanitize=fuzzer)
    else()
        target_link_libraries(${F_NAME} PRIVATE oneid_fuzz_replay)
    endif()
    if(ONEID_FUZZ)
        add_test(NAME ${F_NAME} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run $<TARGET_FILE:${F_NAME}>
                 ${CMAKE_CURRENT_SOURCE_DIR}/${F_CORPUS} ${CMAKE_CURRENT_BINARY_DIR}/${F_NAME}-found)
        set_tests_properties(${F_NAME} PROPERTIES PROCESSORS 2) # a whole core
        add_dependencies(fuzzers ${F_NAME})
    else()
        add_test(NAME ${F_NAME} COMMAND ${F_NAME} ${inputs})
    endif()
    set_tests_properties(${F_NAME} PROPERTIES TIMEOUT 3600 LABELS fuzz)
endfunction()

# One list per target, so that a folder's fuzzing changes with it.
file(GLOB fuzz_lists CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cmake)
foreach(list ${fuzz_lists})
    include(${list})
endforeach()
