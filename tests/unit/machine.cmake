foreach(subject apply bookmarks bounds check damage map memory merge overflow part random schema segments watches)
    oneid_test(NAME test_machine_${subject} SOURCES test_machine_${subject}.c machine_rig.c
        USES oneid_profiles)
endforeach()
set_property(TEST test_machine_map APPEND PROPERTY LABELS threads)
add_dependencies(threaded_tests test_machine_map)
oneid_test(NAME test_last_fields SOURCES test_last_fields.c machine_rig.c USES oneid_profiles oneid_prepare)
oneid_test(NAME test_points SOURCES test_points.c machine_rig.c USES oneid_profiles oneid_prepare)
