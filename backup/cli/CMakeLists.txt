add_executable(oneid-backup
    main.c options.c progress.c)
target_include_directories(oneid-backup PRIVATE ${PROJECT_SOURCE_DIR}/backup/archive/include)
target_link_libraries(oneid-backup PRIVATE oneid_warnings oneid_offline Threads::Threads)
add_dependencies(programs oneid-backup)
