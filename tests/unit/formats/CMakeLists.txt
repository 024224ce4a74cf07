oneid_test(NAME test_event_line SOURCES test_event_line.c USES oneid_formats)
add_library(oneid_json_judge STATIC json_judge.c)
target_include_directories(oneid_json_judge PUBLIC . $<TARGET_PROPERTY:oneid_formats,PRIVATE_DIRS>)
target_link_libraries(oneid_json_judge PRIVATE oneid_warnings PkgConfig::JANSSON PUBLIC oneid_formats)
oneid_test(NAME test_document SOURCES test_document.c USES oneid_json_judge Threads::Threads ${CMAKE_DL_LIBS})
target_compile_definitions(test_document PRIVATE _GNU_SOURCE) # RTLD_NEXT
oneid_test(NAME test_sdk SOURCES test_sdk.c USES oneid_formats)
oneid_test(NAME test_sdk_money SOURCES test_sdk_money.c USES oneid_formats)
oneid_test(NAME test_query SOURCES test_query.c USES oneid_formats)

oneid_test(NAME test_csv SOURCES test_csv.c USES oneid_formats)
oneid_test(NAME test_csv_guess SOURCES test_csv_guess.c USES oneid_formats)
oneid_test(NAME test_csv_mapping SOURCES test_csv_mapping.c USES oneid_formats)
oneid_test(NAME test_unpack SOURCES test_unpack.c USES oneid_unpack)
