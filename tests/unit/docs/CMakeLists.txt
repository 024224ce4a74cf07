add_test(NAME test_doc_links COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_doc_links.py)
add_test(NAME test_openapi COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_openapi.py)
add_test(NAME test_reference_is_current COMMAND ${PROJECT_SOURCE_DIR}/tools/reference --check)
set_tests_properties(test_reference_is_current PROPERTIES ENVIRONMENT ONEID_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
