# Logs that were written under older rules; see README.md.
oneid_test(NAME test_old_logs SOURCES test_old_logs.c USES oneid_state PkgConfig::ZSTD)
target_compile_definitions(test_old_logs PRIVATE OLD_LOGS="${CMAKE_CURRENT_SOURCE_DIR}/logs")
