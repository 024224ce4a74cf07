oneid_test(NAME test_event_line SOURCES test_event_line.c USES oneid_formats)
oneid_test(NAME test_sdk SOURCES test_sdk.c USES oneid_formats)
oneid_test(NAME test_sdk_money SOURCES test_sdk_money.c USES oneid_formats)
oneid_test(NAME test_query SOURCES test_query.c USES oneid_formats)

oneid_test(NAME test_csv SOURCES test_csv.c USES oneid_formats)
oneid_test(NAME test_unpack SOURCES test_unpack.c USES oneid_unpack)
