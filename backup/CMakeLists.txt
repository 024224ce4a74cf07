add_subdirectory(offline)
add_subdirectory(cli)
