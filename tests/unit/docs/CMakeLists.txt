add_test(NAME test_doc_links COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_doc_links.py)
add_test(NAME test_openapi COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_openapi.py)
