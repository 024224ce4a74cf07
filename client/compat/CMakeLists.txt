# liboneid.so.0: the interface of release 0.1 over today's client.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

# Both interfaces use the same names. So this folder compiles today's client once more, with today_
# and TODAY_ in place of oneid_ and ONEID_. <today.h> declares it under these names.
get_target_property(client_folder oneid_client SOURCE_DIR)
get_target_property(client_headers oneid_client HEADER_SET)
get_target_property(client_sources oneid_client SOURCES)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${client_headers})
set(names)
set(includes)
foreach(header ${client_headers})
    file(READ ${header} text)
    string(REGEX MATCHALL "oneid_[a-z0-9_]+|ONEID_[A-Z0-9_]+" found "${text}")
    list(APPEND names ${found})
    string(APPEND includes "#include \"${header}\"\n")
endforeach()
list(REMOVE_DUPLICATES names)
list(TRANSFORM names REPLACE ".+" "#undef \\0\n" OUTPUT_VARIABLE undefs)
list(FILTER names EXCLUDE REGEX "^ONEID_(API|CALL|MUST_USE|VERSION_.*|.*_H)$") # macros themselves
list(TRANSFORM names REPLACE "^oneid_(.+)" "#define \\0 today_\\1\n")
list(TRANSFORM names REPLACE "^ONEID_(.+)" "#define \\0 TODAY_\\1\n")
string(JOIN "" defines ${names})
string(JOIN "" undefs ${undefs})
set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
file(CONFIGURE OUTPUT ${generated}/today_names.h CONTENT "${defines}")
file(CONFIGURE OUTPUT ${generated}/today.h CONTENT "#pragma once\n${defines}${includes}${undefs}")

list(FILTER client_sources INCLUDE REGEX "\\.c$")
list(TRANSFORM client_sources PREPEND ${client_folder}/)
add_library(oneid_today STATIC ${client_sources})
set_source_files_properties(${client_folder}/driver.c PROPERTIES COMPILE_DEFINITIONS _GNU_SOURCE) # ppoll
target_include_directories(oneid_today SYSTEM PUBLIC ${generated} ${client_folder}/include)
target_compile_options(oneid_today PRIVATE -include ${generated}/today_names.h
    PUBLIC -fno-strict-aliasing) # strings and identities pass between the interfaces uncopied
target_link_libraries(oneid_today PRIVATE oneid_flags PUBLIC oneid_net oneid_proto oneid_cluster oneid_base)
set_target_properties(oneid_today PROPERTIES EXPORT_COMPILE_COMMANDS OFF)

# The header and the link for -loneid have folders of their own, beside today's.
set(old_includes ${CMAKE_INSTALL_INCLUDEDIR}/oneid-0.1)
set(old_libraries ${CMAKE_INSTALL_LIBDIR}/oneid-0.1)
set(exports ${CMAKE_CURRENT_SOURCE_DIR}/oneid.map)
add_library(oneid-0.1 SHARED client.c event.c operations.c result.c)
target_link_libraries(oneid-0.1 PRIVATE oneid_warnings oneid_today)
target_include_directories(oneid-0.1 INTERFACE
    $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:${old_includes}>)
target_link_options(oneid-0.1 PRIVATE LINKER:--version-script=${exports} LINKER:--exclude-libs,ALL LINKER:--as-needed)
set_target_properties(oneid-0.1 PROPERTIES OUTPUT_NAME oneid EXPORT_NAME oneid VERSION 0.1.0 SOVERSION 0
    LINK_DEPENDS ${exports})
add_dependencies(programs oneid-0.1)

install(TARGETS oneid-0.1 EXPORT oneid-0.1 LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT library NAMELINK_SKIP)
install(DIRECTORY include/oneid DESTINATION ${old_includes} COMPONENT headers)
file(CREATE_LINK ../liboneid.so.0 ${generated}/liboneid.so SYMBOLIC)
# find_package looks here after today's lib/cmake/oneid, so a request without a version gets today's.
install(EXPORT oneid-0.1 NAMESPACE oneid:: FILE oneidConfig.cmake DESTINATION ${old_libraries} COMPONENT headers)
write_basic_package_version_file(${generated}/oneidConfigVersion.cmake VERSION 0.1.0 COMPATIBILITY SameMinorVersion)
install(FILES ${generated}/liboneid.so ${generated}/oneidConfigVersion.cmake DESTINATION ${old_libraries}
    COMPONENT headers)
file(RELATIVE_PATH pc_to_includes ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_FULL_INCLUDEDIR})
configure_file(oneid-0.1.pc.in ${generated}/oneid-0.1.pc @ONLY)
install(FILES ${generated}/oneid-0.1.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT headers)
