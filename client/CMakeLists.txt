# oneid_client is what our own tools link; liboneid is the same code with the layers below it inside,
# showing nothing but oneid_*. Only liboneid is installed.
include(CMakePackageConfigHelpers)

oneid_layer(client
    HEADERS include/oneid/admin.h include/oneid/oneid.h include/oneid/people.h include/oneid/segments.h
        include/oneid/history.h include/oneid/report.h include/oneid/directory.h include/client/row_holds.h include/client/moves.h
        include/oneid/sidebar.h include/oneid/imports.h include/oneid/consent.h include/oneid/automations.h
        include/oneid/coupons.h include/client/campaigns.h include/client/sent_rows.h include/client/models.h include/client/undo.h
        include/oneid/coupon_kinds.h include/client/coupon_kinds.h include/oneid/tables.h include/client/tables.h
        include/client/checkout.h include/client/coupons.h include/client/refused.h include/client/routes.h
        include/client/versions.h include/client/statement_rows.h
    SOURCES wakeup.c bookmark.c builder.c call.c catalogue.c change.c client.c code.c transport.c driver.c event.c
        figures.c flight.c graph.c history.c ignored.c input.c mend.c nodes.c options.c points.c profile.c query.c receipt.c
        allowances.c audit_lines.c schema_history.c imports.c consent.c automations.c directory.c coupon_kinds.c
        report.c result.c status.c steering.c value.c watch.c why.c
        search.c sidebar.c row_holds.c moves.c transport_open.c coupons.c tables.c campaigns.c sent_rows.c models.c
    USES oneid_base oneid_cluster oneid_proto oneid_net)
set_source_files_properties(driver.c PROPERTIES COMPILE_DEFINITIONS _GNU_SOURCE) # ppoll

set(soversion 0.2) # for good: later releases only add to this interface
set(exports ${CMAKE_CURRENT_SOURCE_DIR}/oneid.map)
add_library(oneid SHARED $<TARGET_OBJECTS:oneid_client>)
add_library(oneid::oneid ALIAS oneid) # the installed name, for FetchContent
target_link_libraries(oneid PRIVATE oneid_flags oneid_net oneid_proto oneid_cluster oneid_base)
target_include_directories(oneid INTERFACE
    $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>
    $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
target_link_options(oneid PRIVATE LINKER:--version-script=${exports} LINKER:--exclude-libs,ALL LINKER:--as-needed)
set_target_properties(oneid PROPERTIES
    VERSION ${PROJECT_VERSION} SOVERSION ${soversion}
    LINKER_LANGUAGE C LINK_DEPENDS ${exports})

install(TARGETS oneid EXPORT oneid LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR}
    COMPONENT library NAMELINK_COMPONENT headers)
install(DIRECTORY include/oneid DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT headers FILES_MATCHING PATTERN *.h)
install(EXPORT oneid NAMESPACE oneid:: FILE oneidTargets.cmake
    DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/oneid COMPONENT headers)
configure_package_config_file(oneidConfig.cmake.in ${CMAKE_CURRENT_BINARY_DIR}/oneidConfig.cmake
    INSTALL_DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/oneid)
write_basic_package_version_file(${CMAKE_CURRENT_BINARY_DIR}/oneidConfigVersion.cmake
    COMPATIBILITY AnyNewerVersion)
# Release 0.1 had another interface.
file(APPEND ${CMAKE_CURRENT_BINARY_DIR}/oneidConfigVersion.cmake
    "if(PACKAGE_FIND_VERSION VERSION_LESS 0.2)\n  set(PACKAGE_VERSION_COMPATIBLE FALSE)\nendif()\n")
# oneid.pc names folders relative to itself, so it holds under any prefix.
file(RELATIVE_PATH pc_to_includes ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_FULL_INCLUDEDIR})
configure_file(oneid.pc.in ${CMAKE_CURRENT_BINARY_DIR}/oneid.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/oneidConfig.cmake ${CMAKE_CURRENT_BINARY_DIR}/oneidConfigVersion.cmake
    DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/oneid COMPONENT headers)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/oneid.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT headers)
