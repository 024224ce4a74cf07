add_executable(codes_probe codes_probe.c)
target_link_libraries(codes_probe PRIVATE oneid_warnings oneid_codes)
target_include_directories(codes_probe PRIVATE $<TARGET_PROPERTY:oneid_codes,PRIVATE_DIRS>)
set_target_properties(codes_probe PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

# The console's pure modules. The browser tests are in tests/integration.
if(ONEID_NODE AND EXISTS ${PROJECT_SOURCE_DIR}/gateway/console/node_modules/esbuild)
    add_test(NAME test_console_conditions COMMAND ${ONEID_NODE} ${CMAKE_CURRENT_SOURCE_DIR}/test_conditions.mjs)
    add_test(NAME test_console_drafts COMMAND ${ONEID_NODE} ${CMAKE_CURRENT_SOURCE_DIR}/test_drafts.mjs)
    add_test(NAME test_console_dates COMMAND ${ONEID_NODE} ${CMAKE_CURRENT_SOURCE_DIR}/test_dates.mjs)
    add_test(NAME test_console_campaigns COMMAND ${ONEID_NODE} ${CMAKE_CURRENT_SOURCE_DIR}/test_campaigns.mjs)
    add_test(NAME test_console_values COMMAND ${ONEID_NODE} ${CMAKE_CURRENT_SOURCE_DIR}/test_values.mjs)
    add_test(NAME test_console_table_names COMMAND ${ONEID_NODE} ${CMAKE_CURRENT_SOURCE_DIR}/test_tables.mjs)
    add_test(NAME test_console_csv COMMAND ${ONEID_NODE} ${CMAKE_CURRENT_SOURCE_DIR}/test_csv.mjs)
    add_test(NAME test_console_audit COMMAND ${ONEID_NODE} ${CMAKE_CURRENT_SOURCE_DIR}/test_audit.mjs)
    add_test(NAME test_console_ago COMMAND ${ONEID_NODE} ${CMAKE_CURRENT_SOURCE_DIR}/test_ago.mjs)
    add_test(NAME test_console_format COMMAND ${ONEID_NODE} ${CMAKE_CURRENT_SOURCE_DIR}/test_format.mjs)
    add_test(NAME test_console_reasons COMMAND ${ONEID_NODE} ${CMAKE_CURRENT_SOURCE_DIR}/test_reasons.mjs)
    add_test(NAME test_console_translation
        COMMAND ${ONEID_NODE} ${CMAKE_CURRENT_SOURCE_DIR}/test_chinese.mjs $<TARGET_FILE:codes_probe>)
    add_test(NAME test_console_refusals
        COMMAND ${ONEID_NODE} ${CMAKE_CURRENT_SOURCE_DIR}/test_refusals.mjs $<TARGET_FILE:codes_probe>)
    add_test(NAME test_codes
        COMMAND ${ONEID_NODE} ${CMAKE_CURRENT_SOURCE_DIR}/test_codes.mjs $<TARGET_FILE:codes_probe> ${CMAKE_COMMAND})
endif()
