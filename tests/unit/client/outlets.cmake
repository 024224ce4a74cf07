oneid_test(NAME test_written SOURCES test_written.c USES oneid_exporter)
