# oneid_client is what our own tools link; liboneid is the same code with the layers below it inside,
# showing nothing but oneid_*. Only liboneid is installed.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

oneid_layer(client
    HEADERS include/oneid/oneid.h include/oneid/people.h
    SOURCES blocking.c client.c flight.c graph.c nodes.c people.c points.c result.c status.c submit.c turn.c watch.c
    USES oneid_base oneid_cluster oneid_proto)

set(exports ${CMAKE_CURRENT_SOURCE_DIR}/oneid.map)
add_library(oneid SHARED $<TARGET_OBJECTS:oneid_client>)
target_link_libraries(oneid PRIVATE oneid_flags oneid_proto oneid_cluster oneid_base)
target_include_directories(oneid INTERFACE
    $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>
    $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
target_link_options(oneid PRIVATE LINKER:--version-script=${exports} LINKER:--exclude-libs,ALL LINKER:--as-needed)
set_target_properties(oneid PROPERTIES
    VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR}
    LINKER_LANGUAGE C LINK_DEPENDS ${exports})

install(TARGETS oneid EXPORT oneid LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR})
install(FILES include/oneid/oneid.h include/oneid/people.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/oneid)
install(EXPORT oneid NAMESPACE oneid:: FILE oneidTargets.cmake
    DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/oneid)
configure_package_config_file(oneidConfig.cmake.in ${CMAKE_CURRENT_BINARY_DIR}/oneidConfig.cmake
    INSTALL_DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/oneid)
write_basic_package_version_file(${CMAKE_CURRENT_BINARY_DIR}/oneidConfigVersion.cmake
    COMPATIBILITY SameMinorVersion)
configure_file(oneid.pc.in ${CMAKE_CURRENT_BINARY_DIR}/oneid.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/oneidConfig.cmake ${CMAKE_CURRENT_BINARY_DIR}/oneidConfigVersion.cmake
    DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/oneid)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/oneid.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
