# It builds its own verifiers, so one preset is enough.
if(NOT ONEID_SANITIZE AND NOT ONEID_COVERAGE AND NOT ONEID_FUZZ)
    add_test(NAME test_spin COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run)
    set_tests_properties(test_spin PROPERTIES TIMEOUT 600 LABELS long SKIP_RETURN_CODE 77)
endif()
