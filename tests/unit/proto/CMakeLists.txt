foreach(subject facts grant envelope command_codec reply_codec codec_damage request_check request_codec status_codec)
    oneid_test(NAME test_${subject} SOURCES test_${subject}.c USES oneid_proto oneid_cluster oneid_base)
endforeach()
target_link_libraries(test_grant PRIVATE oneid_net)
oneid_test(NAME test_codec_oracle SOURCES test_codec_oracle.c wire_random.c USES oneid_wire_oracle oneid_proto oneid_cluster oneid_base)
# proto/oneid.proto must be what the field lists say.
add_executable(print_proto print_proto.c)
set_target_properties(print_proto PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(print_proto PRIVATE oneid_warnings oneid_proto oneid_cluster oneid_base)
target_include_directories(print_proto PRIVATE $<TARGET_PROPERTY:oneid_proto,SOURCE_DIR>)
add_test(NAME test_proto_file
         COMMAND sh -c "\"$0\" | diff -u \"$1\" -" $<TARGET_FILE:print_proto> ${PROJECT_SOURCE_DIR}/proto/oneid.proto)
