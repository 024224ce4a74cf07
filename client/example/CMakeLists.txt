# Builds the examples against an installed liboneid, as an application would.
cmake_minimum_required(VERSION 3.25)
project(oneid_example LANGUAGES C)
find_package(oneid 0.2 REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd)

foreach(program ingest lookup watch)
    add_executable(${program} ${program}.c)
    target_link_libraries(${program} PRIVATE oneid::oneid)
endforeach()
target_link_libraries(lookup PRIVATE PkgConfig::MICROHTTPD)
