oneid_test(NAME test_csv SOURCES test_csv.c USES oneid_formats)
