add_subdirectory(archive)
add_subdirectory(offline)
add_subdirectory(cli)
