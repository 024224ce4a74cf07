set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${generated})
add_custom_command(
    OUTPUT ${generated}/plan.pb-c.c ${generated}/plan.pb-c.h
    COMMAND ${PROTOC_C} --proto_path=. --c_out=${generated} plan.proto
    WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
    DEPENDS plan.proto
    VERBATIM)
add_library(oneid_plan_generated STATIC ${generated}/plan.pb-c.c ${generated}/plan.pb-c.h)
target_include_directories(oneid_plan_generated SYSTEM PUBLIC ${generated})
target_link_libraries(oneid_plan_generated PRIVATE oneid_flags PUBLIC PkgConfig::PROTOBUF_C)

oneid_layer(restore
    HEADERS include/restore/choice.h include/restore/deep.h include/restore/folders.h include/restore/plan.h
            include/restore/replay.h include/restore/work.h
    SOURCES choice.c deep.c folders.c plan.c plan_file.c replay.c work.c
    USES oneid_archive oneid_offline oneid_plan_generated
    OWNS oneid_restored Threads::Threads)
set_source_files_properties(plan_file.c work.c PROPERTIES COMPILE_DEFINITIONS _XOPEN_SOURCE=700) # realpath, nftw
