# One folder for each top folder of the project. A rig of another folder is "FOLDER/x_rig.h".
include_directories(${CMAKE_CURRENT_SOURCE_DIR})
foreach(part base cluster planner proto net segment automation node router client formats gateway backup replay tools docs console)
    add_subdirectory(${part})
endforeach()
