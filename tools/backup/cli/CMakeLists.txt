add_executable(oneid-backup
    audit_log.c handover.c list.c main.c options.c outcome.c progress.c rescue.c restore.c rotation.c run.c salvage.c verify.c)
target_link_libraries(oneid-backup PRIVATE oneid_warnings oneid_archive oneid_follow_shell oneid_offline oneid_restore
    PkgConfig::JANSSON Threads::Threads)
add_dependencies(programs oneid-backup)
install(TARGETS oneid-backup)
