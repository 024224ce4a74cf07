# Exploit mitigations for all programs and liboneid. tests/unit/tools/test_hardened.sh checks the result.
if(ONEID_SANITIZE MATCHES undefined AND NOT ONEID_FUZZ)
    # Only tests run this build. Relocating the sanitizer's tables would be a third of each start of a program.
    set(CMAKE_C_LINK_PIE_SUPPORTED OFF)
    target_link_options(oneid_flags INTERFACE $<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-no-pie>)
else()
    include(CheckPIESupported)
    check_pie_supported(LANGUAGES C) # without this call CMake does not pass -pie to the linker
endif()
target_compile_options(oneid_flags INTERFACE -fstack-protector-strong -fstack-clash-protection)
target_link_options(oneid_flags INTERFACE LINKER:-z,relro,-z,now,-z,noexecstack)

# _FORTIFY_SOURCE needs optimisation, and its functions bypass the sanitizers' checks.
if(NOT ONEID_SANITIZE)
    target_compile_options(oneid_flags INTERFACE "$<$<CONFIG:Release,RelWithDebInfo,MinSizeRel>:-U_FORTIFY_SOURCE;-D_FORTIFY_SOURCE=2>")
endif()
