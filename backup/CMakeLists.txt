add_subdirectory(archive)
add_subdirectory(follow)
add_subdirectory(offline)
add_subdirectory(cli)
