# The console's files, bundled from src/ into a table.
set(source ${CMAKE_CURRENT_SOURCE_DIR})
set(table ${CMAKE_CURRENT_BINARY_DIR}/generated/console_files.inc)
file(MAKE_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/generated)
find_program(ONEID_NODE NAMES node nodejs)

if(ONEID_NODE AND EXISTS ${source}/node_modules/esbuild)
    file(GLOB_RECURSE files CONFIGURE_DEPENDS ${source}/src/*)
    add_custom_command(OUTPUT ${table} COMMAND ${ONEID_NODE} ${source}/build.mjs ${table}
        DEPENDS ${files} ${source}/build.mjs ${source}/package-lock.json COMMENT "Bundling the console")
else()
    message(STATUS "no console: Node.js or its packages are not installed (tools/packages build)")
    add_custom_command(OUTPUT ${table} COMMAND ${CMAKE_COMMAND} -E touch ${table})
endif()
add_custom_target(oneid_console_generated DEPENDS ${table})

# The gateway looks for the manual relative to its program. All builds share the one that tools/site writes.
set(manual ${PROJECT_SOURCE_DIR}/build/manual.tar)
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/share/oneid)
file(CREATE_LINK ${manual} ${CMAKE_BINARY_DIR}/share/oneid/manual.tar SYMBOLIC)
cmake_path(SET beside_programs NORMALIZE ${CMAKE_INSTALL_BINDIR}/../share/oneid)
install(FILES ${manual} DESTINATION ${beside_programs} COMPONENT servers OPTIONAL)

oneid_layer(gateway_console
    HEADERS include/console/console.h
    SOURCES files.c manual.c served.c
    USES oneid_gateway_http oneid_formats)
add_dependencies(oneid_gateway_console oneid_console_generated)
target_include_directories(oneid_gateway_console PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/generated)
