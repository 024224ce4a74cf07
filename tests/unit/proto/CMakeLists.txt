foreach(subject facts grant envelope command_codec reply_codec codec_damage request_check request_codec generated_codec
        contract convoy coupon_kind ignored later_answers lookup)
    oneid_test(NAME test_${subject} SOURCES test_${subject}.c USES oneid_proto oneid_cluster oneid_base)
endforeach()
target_include_directories(test_contract PRIVATE $<TARGET_PROPERTY:oneid_proto,SOURCE_DIR>)
target_link_libraries(test_grant PRIVATE oneid_net)
oneid_test(NAME test_codec_oracle SOURCES test_codec_oracle.c wire_random.c USES oneid_wire_oracle oneid_proto oneid_cluster oneid_base)
