# oneid_layer(NAME HEADERS ... PARTS ... SOURCES ... USES ... OWNS ...)
# One folder = one static library with its own include root (<folder>/include). USES are the layers
# below it; only what is linked can be included, so reaching up a layer fails to compile.
# OWNS are external libraries that only this folder may use: they are linked privately.
# PARTS are private sub-folders whose headers all sources see. The property PRIVATE_DIRS lists them for tests.
function(oneid_layer name)
    cmake_parse_arguments(L "" "" "HEADERS;PARTS;SOURCES;USES;OWNS" ${ARGN})
    add_library(oneid_${name} STATIC ${L_SOURCES})
    target_sources(oneid_${name} PUBLIC FILE_SET HEADERS BASE_DIRS ${CMAKE_CURRENT_SOURCE_DIR}/include FILES ${L_HEADERS})
    target_link_libraries(oneid_${name} PRIVATE oneid_warnings ${L_OWNS} PUBLIC ${L_USES})
    if(L_PARTS)
        list(TRANSFORM L_PARTS PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
        list(PREPEND L_PARTS ${CMAKE_CURRENT_SOURCE_DIR})
        target_include_directories(oneid_${name} PRIVATE ${L_PARTS})
        set_target_properties(oneid_${name} PROPERTIES PRIVATE_DIRS "${L_PARTS}")
    endif()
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
