# Precompiles precompiled.h once for each set of flags, and lets all targets with those flags share the result.
#
# A precompiled header contains its own path, so with target_precompile_headers no clone could use another's entries
# in the compiler cache. Here each build folder makes its own, and ccache hashes a file NAME.h.gch.sum in its place
# (pch_external_checksum), which is the same in all clones.
option(QUORATE_PRECOMPILE "Precompile common headers; needs Ninja and system-wide libraries" OFF)

# The messages that precompiled.h includes. Their headers do not exist yet, so the checksum covers their sources.
file(GLOB precompiled_protos RELATIVE ${PROJECT_SOURCE_DIR}/proto
  ${PROJECT_SOURCE_DIR}/proto/internal/v1/*.proto ${PROJECT_SOURCE_DIR}/proto/kv/v1/*.proto)
list(FILTER precompiled_protos EXCLUDE REGEX "/(admin|manifest)\\.proto$")

# Sets `out` to the precompiled header for the flags that follow.
function(quorate_precompiled_header out)
  string(TOUPPER "${CMAKE_BUILD_TYPE}" type)
  separate_arguments(flags UNIX_COMMAND "${CMAKE_CXX_FLAGS} ${CMAKE_CXX_FLAGS_${type}}")
  list(APPEND flags ${ARGN} -std=c++${CMAKE_CXX_STANDARD} -Wno-cpp)
  if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
    list(APPEND flags -fpch-instantiate-templates -Xclang -fno-pch-timestamp)
    set(expand_includes -frewrite-includes)
  else()
    set(expand_includes -fdirectives-only)
  endif()
  string(REPLACE "${PROJECT_SOURCE_DIR}" "" name "${flags}")
  string(MD5 name "${name}")
  list(APPEND flags -isystem ${PROJECT_BINARY_DIR}/proto -x c++-header ${PROJECT_SOURCE_DIR}/cmake/precompiled.h)
  set(header ${PROJECT_BINARY_DIR}/precompiled/${name}.h.gch)
  set(${out} ${header} PARENT_SCOPE)
  get_source_file_property(has_rule ${header} GENERATED)
  if(has_rule)
    return()
  endif()
  # The checksum covers the compiler's version and the text of all headers. Their times would not show an upgrade,
  # since a package's files keep the time at which it was built.
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} ${flags} -E -P ${expand_includes} -DQUORATE_WITHOUT_GENERATED_HEADERS
    COMMAND sha256sum OUTPUT_VARIABLE checksum COMMAND_ERROR_IS_FATAL ANY)
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} --version OUTPUT_VARIABLE version COMMAND_ERROR_IS_FATAL ANY)
  set(generated)
  foreach(proto ${precompiled_protos})
    file(SHA256 ${PROJECT_SOURCE_DIR}/proto/${proto} sum)
    string(APPEND checksum "${sum}\n")
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/proto/${proto})
    cmake_path(REPLACE_EXTENSION proto pb.h)
    list(APPEND generated ${PROJECT_BINARY_DIR}/proto/${proto})
  endforeach()
  file(CONFIGURE OUTPUT ${header}.sum CONTENT "${checksum}${version}")
  add_custom_command(OUTPUT ${header} COMMAND ${CMAKE_CXX_COMPILER} ${flags} -o ${header}
    DEPENDS ${header}.sum ${PROJECT_SOURCE_DIR}/cmake/precompiled.h ${generated} COMMENT "Precompiling headers" VERBATIM)
  add_custom_target(precompiled_${name} DEPENDS ${header})
endfunction()

# Call this after all targets in the folder and below it have their flags.
function(quorate_precompile folder)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/cmake/precompiled.h)
  get_directory_property(targets DIRECTORY ${folder} BUILDSYSTEM_TARGETS)
  foreach(target ${targets})
    get_target_property(type ${target} TYPE)
    if(NOT type MATCHES "^(STATIC_LIBRARY|EXECUTABLE)$")
      continue()
    endif()
    foreach(property COMPILE_OPTIONS COMPILE_DEFINITIONS LINK_LIBRARIES SOURCES)
      get_target_property(${property} ${target} ${property})
    endforeach()
    # One header serves all levels of optimisation but -O0.
    set(flags ${COMPILE_OPTIONS})
    list(FILTER flags INCLUDE REGEX "^-(O0|Wpedantic|fsanitize=|include)")
    if(NDEBUG IN_LIST COMPILE_DEFINITIONS)
      list(APPEND flags -DNDEBUG)
    endif()
    # A compiler accepts the header only if the source agrees with it on these.
    set(shared -fPIC -pthread -DFMT_SHARED)
    if(GTest::gmock_main IN_LIST LINK_LIBRARIES)
      # GoogleTest's package gives the first definition to every test.
      list(APPEND shared -DGTEST_HAS_PTHREAD=1 -DQUORATE_PRECOMPILE_FOR_TESTS)
    endif()
    quorate_precompiled_header(header ${flags} ${shared})
    target_compile_options(${target} PRIVATE ${shared})
    if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
      target_compile_options(${target} PRIVATE "SHELL:-include-pch \"${header}\"")
    else()
      # GCC is given NAME.h, which does not exist, and takes NAME.h.gch in its place or says why it cannot.
      cmake_path(REMOVE_EXTENSION header LAST_ONLY OUTPUT_VARIABLE included)
      target_compile_options(${target} PRIVATE -Winvalid-pch "SHELL:-include \"${included}\"")
    endif()
    list(FILTER SOURCES INCLUDE REGEX "\\.cc$")
    foreach(source ${SOURCES})
      cmake_path(ABSOLUTE_PATH source BASE_DIRECTORY ${folder})
      set_property(SOURCE ${source} DIRECTORY ${folder} APPEND PROPERTY OBJECT_DEPENDS ${header})
    endforeach()
  endforeach()
  get_directory_property(children DIRECTORY ${folder} SUBDIRECTORIES)
  foreach(child ${children})
    quorate_precompile(${child})
  endforeach()
endfunction()
