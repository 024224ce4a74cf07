add_executable(oneid-backup
    audit_log.c list.c main.c options.c progress.c rotation.c run.c salvage.c)
target_link_libraries(oneid-backup PRIVATE oneid_warnings oneid_archive oneid_follow_shell oneid_offline
    PkgConfig::JANSSON Threads::Threads)
add_dependencies(programs oneid-backup)
install(TARGETS oneid-backup)
