# The HTML report of oneid-load. Configuring fetches its plotting library (uPlot) from npm, at the
# version and checksum in package-lock.json. Without npm or a registry, the build still succeeds,
# and --html fails with a clear message.
find_program(NPM npm)
set(npm_dir ${CMAKE_CURRENT_BINARY_DIR}/npm)
set(plot_dir ${npm_dir}/node_modules/uplot/dist)
set(installed ${npm_dir}/installed)
file(SHA256 ${CMAKE_CURRENT_SOURCE_DIR}/package-lock.json lock_hash)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS package-lock.json)

set(installed_hash "")
if(EXISTS ${installed})
    file(READ ${installed} installed_hash)
endif()
if(NPM AND NOT installed_hash STREQUAL lock_hash)
    file(MAKE_DIRECTORY ${npm_dir})
    configure_file(package.json ${npm_dir}/package.json COPYONLY)
    configure_file(package-lock.json ${npm_dir}/package-lock.json COPYONLY)
    execute_process(
        COMMAND ${NPM} ci --ignore-scripts --no-audit --no-fund --prefer-offline --fetch-retries=1 --loglevel=error
        WORKING_DIRECTORY ${npm_dir} TIMEOUT 120
        RESULT_VARIABLE npm_failed OUTPUT_QUIET ERROR_VARIABLE npm_says)
    if(npm_failed)
        message(WARNING "oneid-load: no HTML report, npm could not install the plotting library: ${npm_says}")
    else()
        file(WRITE ${installed} ${lock_hash})
    endif()
elseif(NOT NPM)
    message(STATUS "oneid-load: no HTML report, npm is not installed")
endif()

set(plot_js "")
set(plot_css "")
set(plot_license "")
if(EXISTS ${plot_dir}/uPlot.iife.min.js AND EXISTS ${plot_dir}/uPlot.min.css)
    set(plot_js ${plot_dir}/uPlot.iife.min.js)
    set(plot_css ${plot_dir}/uPlot.min.css)
    set(plot_license ${plot_dir}/../LICENSE)
endif()

set(assets_c ${CMAKE_CURRENT_BINARY_DIR}/assets.c)
set(here ${CMAKE_CURRENT_SOURCE_DIR})
set(assets page_html=${here}/page.html page_css=${here}/page.css page_js=${here}/page.js
           plot_js=${plot_js} plot_css=${plot_css} plot_license=${plot_license})
add_custom_command(
    OUTPUT ${assets_c}
    COMMAND ${CMAKE_COMMAND} "-DASSETS=${assets}" -DHEADER=${here}/assets.h -DOUT=${assets_c} -P ${here}/assets.cmake
    DEPENDS page.html page.css page.js assets.h assets.cmake ${plot_js} ${plot_css} ${plot_license}
    VERBATIM)
add_library(oneid_load_assets STATIC ${assets_c})
target_link_libraries(oneid_load_assets PRIVATE oneid_flags)
