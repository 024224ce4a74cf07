# oneid_layer(NAME HEADERS ... SOURCES ... USES ... OWNS ...)
# One folder = one static library with its own include root (<folder>/include). USES are the layers
# below it; only what is linked can be included, so reaching up a layer fails to compile.
# OWNS are external libraries that only this folder may use: they are linked privately.
function(oneid_layer name)
    cmake_parse_arguments(L "" "" "HEADERS;SOURCES;USES;OWNS" ${ARGN})
    add_library(oneid_${name} STATIC ${L_SOURCES})
    target_sources(oneid_${name} PUBLIC FILE_SET HEADERS BASE_DIRS ${CMAKE_CURRENT_SOURCE_DIR}/include FILES ${L_HEADERS})
    target_link_libraries(oneid_${name} PRIVATE oneid_warnings ${L_OWNS} PUBLIC ${L_USES})
endfunction()

# oneid_messages(NAME): protobuf-c's code for this folder's NAME.proto, as oneid_NAME_generated. It compiles without
# our warnings.
function(oneid_messages name)
    set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
    file(MAKE_DIRECTORY ${generated})
    add_custom_command(
        OUTPUT ${generated}/${name}.pb-c.c ${generated}/${name}.pb-c.h
        COMMAND ${PROTOC_C} --proto_path=. --c_out=${generated} ${name}.proto
        WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
        DEPENDS ${name}.proto
        VERBATIM)
    add_library(oneid_${name}_generated STATIC ${generated}/${name}.pb-c.c ${generated}/${name}.pb-c.h)
    target_include_directories(oneid_${name}_generated SYSTEM PUBLIC ${generated})
    target_link_libraries(oneid_${name}_generated PRIVATE oneid_flags PUBLIC PkgConfig::PROTOBUF_C)
endfunction()
