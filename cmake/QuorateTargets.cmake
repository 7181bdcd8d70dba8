# These functions make every target of the tree, so that warnings, sanitizers
# and test discovery are set in one place.
function(quorate_compile_options target)
  target_include_directories(${target} PUBLIC ${PROJECT_SOURCE_DIR})
  if(NOT PROJECT_IS_TOP_LEVEL)
    # The warnings that another project has chosen, as errors perhaps, are about its own code.
    target_compile_options(${target} PRIVATE -w -fno-omit-frame-pointer)
    return()
  endif()
  target_compile_options(${target} PRIVATE
    -Wall -Wextra -Wpedantic $<$<BOOL:${QUORATE_WERROR}>:-Werror> -Wshadow -Wnon-virtual-dtor
    -Woverloaded-virtual -Wimplicit-fallthrough -fno-omit-frame-pointer)
  # Debian's Abseil includes <ciso646>, which answers with a #warning.
  target_compile_options(${target} PRIVATE -Wno-cpp)
  if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
    # In a bundle, a name may shadow one of another source. The step clang-tidy asks that of new code only.
    target_compile_options(${target} PRIVATE -Wthread-safety -Wno-shadow)
  elseif(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # GCC means more by these than Clang does: fields that designated initializers leave at their
    # defaults, arguments named as members, anonymous namespaces of sources compiled together, and
    # protected destructors of classes with a friend.
    target_compile_options(${target} PRIVATE
      -Wno-missing-field-initializers -Wno-shadow -Wno-subobject-linkage -Wno-non-virtual-dtor)
  endif()
endfunction()

# Without the tests, a library is built only if something that was asked for links it.
function(quorate_on_demand target)
  if(NOT QUORATE_WITH_TESTS)
    set_target_properties(${target} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
endfunction()

# For targets on the way of each write. Abseil's and Protobuf's headers assert in inner loops; the sanitizers'
# builds keep that, and QUORATE_CHECK stays everywhere. Not for sources that include gRPC: with NDEBUG, newer
# Abseil's mutex ends without telling the deadlock detector that Debian's library runs.
function(quorate_without_assertions target)
  if(NOT QUORATE_SANITIZE)
    target_compile_definitions(${target} PRIVATE NDEBUG)
  endif()
endfunction()

# For large targets in which tests spend little time. Optimising instrumented code is most of a sanitizer's build.
function(quorate_unoptimised_under_sanitizers target)
  if(QUORATE_SANITIZE)
    target_compile_options(${target} PRIVATE -O0)
  endif()
endfunction()

# For targets in which simulations spend most of their time. A preset that optimises little gives them more.
set(QUORATE_HOT_OPTIMISATION "" CACHE STRING "The -O flag for code that simulations run most; empty: as all other code")
function(quorate_hot target)
  target_compile_options(${target} PRIVATE ${QUORATE_HOT_OPTIMISATION})
endfunction()

# A misspelt keyword must not pass in silence.
function(quorate_refuse_unknown name)
  if(ARGN)
    message(FATAL_ERROR "${name}: unknown arguments: ${ARGN}")
  endif()
endfunction()

# Adds text to a bundle: a generated source of the target that includes real ones. A compiler spends most of its time
# on headers and templates that all sources use, and does that once for a bundle. CMake's own unity builds name
# sources by their whole path, so that no compiler cache helps another checkout.
function(quorate_add_to_bundle target bundle text)
  get_property(exists TARGET ${target} PROPERTY QUORATE_BUNDLE_${bundle} SET)
  set_property(TARGET ${target} APPEND_STRING PROPERTY QUORATE_BUNDLE_${bundle} "${text}")
  if(NOT exists)
    set(file ${PROJECT_BINARY_DIR}/bundles/${target}.${bundle}.cc)
    file(GENERATE OUTPUT ${file} CONTENT "$<TARGET_PROPERTY:${target},QUORATE_BUNDLE_${bundle}>")
    target_sources(${target} PRIVATE ${file})
  endif()
endfunction()

# quorate_sources(TARGET [BUNDLE name] a.cc…) adds sources to a target of any directory. They are compiled as one
# bundle, unless they name another. Do that where a compiler would need more than the quickstart's memory for a job.
set(QUORATE_ALONE "" CACHE STRING "Sources whose paths begin with one of these are not bundled: those that you edit")
function(quorate_sources target)
  cmake_parse_arguments(ARG "" "BUNDLE" "" ${ARGN})
  if(NOT ARG_BUNDLE)
    set(ARG_BUNDLE all)
  endif()
  list(JOIN QUORATE_ALONE "|" edited)
  foreach(source ${ARG_UNPARSED_ARGUMENTS})
    cmake_path(ABSOLUTE_PATH source NORMALIZE)
    cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${PROJECT_SOURCE_DIR})
    if(edited AND source MATCHES "^(${edited})")
      target_sources(${target} PRIVATE ${PROJECT_SOURCE_DIR}/${source})
    else()
      quorate_add_to_bundle(${target} ${ARG_BUNDLE} "#include \"${source}\"\n")
    endif()
  endforeach()
endfunction()

# quorate_library(NAME [SOURCES a.cc…] DEPENDS lib…)
function(quorate_library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;DEPENDS" ${ARGN})
  quorate_refuse_unknown(${name} ${ARG_UNPARSED_ARGUMENTS})
  add_library(${name} STATIC)
  quorate_sources(${name} ${ARG_SOURCES})
  quorate_compile_options(${name})
  quorate_on_demand(${name})
  target_link_libraries(${name} PUBLIC ${ARG_DEPENDS})
endfunction()

# quorate_binary(NAME SOURCES a.cc… DEPENDS lib…)
function(quorate_binary name)
  cmake_parse_arguments(ARG "" "" "SOURCES;DEPENDS" ${ARGN})
  quorate_refuse_unknown(${name} ${ARG_UNPARSED_ARGUMENTS})
  add_executable(${name})
  quorate_sources(${name} ${ARG_SOURCES})
  quorate_compile_options(${name})
  quorate_link_sanitizer_options(${name})
  target_link_libraries(${name} PRIVATE ${ARG_DEPENDS})
endfunction()

# All programs that the tests of a label need: targets tests-unit, tests-sim, tests-sim-fast and
# tests-integration, for builds that run some of the tests only.
function(quorate_add_to_tests label)
  if(NOT TARGET tests-${label})
    add_custom_target(tests-${label})
  endif()
  add_dependencies(tests-${label} ${ARGN})
endfunction()

# quorate_test(NAME [ONE_THREAD] [OPTIMISED] [LABELS l] [TIMEOUT seconds] SOURCES a_test.cc… DEPENDS lib…
#              [DEFINES NAME=value…])
# LABELS says in which step of tools/check the tests run: unit (the default), sim, sim-fast (sim, and under the
# sanitizers too), sockets (unit, but not under them). One only: gtest_discover_tests drops all but the first of
# a list. TIMEOUT is for one test case. ONE_THREAD: all of it runs on one thread, so that the thread
# sanitizer has nothing to look at and its build leaves the test out. OPTIMISED: the test's own
# code computes much. Other tests' own sources are compiled without
# optimisation, in a third of the time; the libraries that they test are as everywhere.
function(quorate_test name)
  if(NOT QUORATE_WITH_TESTS)
    return()
  endif()
  cmake_parse_arguments(ARG "ONE_THREAD;OPTIMISED" "LABELS;TIMEOUT" "SOURCES;DEPENDS;DEFINES" ${ARGN})
  quorate_refuse_unknown(${name} ${ARG_UNPARSED_ARGUMENTS})
  if(NOT ARG_LABELS)
    set(ARG_LABELS unit)
  endif()
  if(NOT ARG_LABELS MATCHES "^(unit|sim|sim-fast|sockets)$")
    message(FATAL_ERROR "${name}: no step of tools/check runs the label '${ARG_LABELS}'")
  endif()
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 600)
  endif()
  quorate_binary(${name} SOURCES ${ARG_SOURCES} DEPENDS ${ARG_DEPENDS} GTest::gmock_main)
  target_compile_definitions(${name} PRIVATE ${ARG_DEFINES})
  if(NOT ARG_OPTIMISED)
    target_compile_options(${name} PRIVATE -O0)
  endif()
  if(QUORATE_FUZZ STREQUAL "light")
    # No fuzz target runs a test's own code.
    target_compile_options(${name} PRIVATE -fno-sanitize-coverage=inline-8bit-counters,pc-table)
  endif()
  if(ARG_ONE_THREAD AND QUORATE_SANITIZE STREQUAL "thread")
    set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ON)
    return()
  endif()
  quorate_add_to_tests(${ARG_LABELS} ${name})
  if(QUORATE_SANITIZE)
    quorate_add_shards(${name} ${ARG_LABELS})
  else()
    gtest_discover_tests(${name} DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT 600
      PROPERTIES LABELS "${ARG_LABELS}" TIMEOUT "${ARG_TIMEOUT}")
  endif()
endfunction()

# A program with a sanitizer takes longer to start than most test cases take, so each process runs a share of them.
function(quorate_add_shards name label)
  set(shards 4)
  foreach(shard RANGE 1 ${shards})
    math(EXPR index "${shard} - 1")
    add_test(NAME ${name}.${shard} COMMAND ${name})
    set_tests_properties(${name}.${shard} PROPERTIES LABELS ${label} TIMEOUT 1800
      ENVIRONMENT "GTEST_TOTAL_SHARDS=${shards};GTEST_SHARD_INDEX=${index};GTEST_BRIEF=1")
  endforeach()
endfunction()

# quorate_fuzz(NAME [DICTIONARY d] SOURCES a.cc… DEPENDS lib…)
# One source, NAME_fuzz.cc, holds LLVMFuzzerTestOneInput; corpus/NAME/ what it starts from. The test runs the
# corpus and then QUORATE_FUZZ_SECONDS of new inputs; what fails is left in build/…/fuzz-findings/.
set(QUORATE_FUZZ_SECONDS 2 CACHE STRING "How long the test of each fuzz target looks for new inputs")
function(quorate_fuzz name)
  cmake_parse_arguments(ARG "" "DICTIONARY" "SOURCES;DEPENDS" ${ARGN})
  quorate_refuse_unknown(${name} ${ARG_UNPARSED_ARGUMENTS})
  add_executable(${name}_fuzz ${ARG_SOURCES})
  quorate_compile_options(${name}_fuzz)
  quorate_link_sanitizer_options(${name}_fuzz)
  target_compile_options(${name}_fuzz PRIVATE -fsanitize=fuzzer-no-link)
  target_link_options(${name}_fuzz PRIVATE -fsanitize=fuzzer)
  target_link_libraries(${name}_fuzz PRIVATE ${ARG_DEPENDS})
  quorate_add_to_tests(fuzz ${name}_fuzz)
  set(dictionary)
  if(ARG_DICTIONARY)
    set(dictionary -dict=${CMAKE_CURRENT_SOURCE_DIR}/${ARG_DICTIONARY})
  endif()
  set(findings ${PROJECT_BINARY_DIR}/fuzz-findings)
  file(MAKE_DIRECTORY ${findings} ${PROJECT_BINARY_DIR}/fuzz-corpus/${name})
  # New inputs go to the first folder, in the build, never to the tree's.
  add_test(NAME fuzz.${name}
    COMMAND ${name}_fuzz -max_total_time=${QUORATE_FUZZ_SECONDS} -timeout=20 -max_len=4096
      -verbosity=0 -print_final_stats=1 -artifact_prefix=${findings}/${name}- ${dictionary}
      ${PROJECT_BINARY_DIR}/fuzz-corpus/${name} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
  set_tests_properties(fuzz.${name} PROPERTIES LABELS fuzz TIMEOUT 600)
endfunction()

# Has protoc write STEM.SUFFIX.cc and .h, and adds them to the target. This is a rule of our own because, with the
# DEPFILE of protobuf_generate, protoc reruns for ever.
function(quorate_run_protoc target proto suffix)
  set(out ${PROJECT_BINARY_DIR}/proto)
  string(REGEX REPLACE "proto$" ${suffix} stem ${proto})
  string(MAKE_C_IDENTIFIER ${stem} id)
  add_custom_command(OUTPUT ${out}/${stem}.cc ${out}/${stem}.h
    DEPENDS ${PROJECT_SOURCE_DIR}/proto/${proto} DEPFILE ${out}/${id}.d DEPENDS_EXPLICIT_ONLY
    COMMAND protobuf::protoc -I${PROJECT_SOURCE_DIR}/proto ${ARGN} --dependency_out=${out}/${id}.d
      ${PROJECT_SOURCE_DIR}/proto/${proto}
    COMMENT "protoc ${stem}" VERBATIM)
  target_sources(${target} PRIVATE ${out}/${stem}.h)
  # protoc gives two tables the same names in every file.
  quorate_add_to_bundle(${target} all "#define schemas ${id}_schemas
#define file_default_instances ${id}_instances
#include <${stem}.cc>
#undef schemas
#undef file_default_instances
")
endfunction()

# quorate_proto(NAME [MESSAGES a.proto…] [SERVICES b.proto…] DEPENDS lib…)
function(quorate_proto name)
  cmake_parse_arguments(ARG "" "" "MESSAGES;SERVICES;DEPENDS" ${ARGN})
  quorate_refuse_unknown(${name} ${ARG_UNPARSED_ARGUMENTS})
  set(out ${PROJECT_BINARY_DIR}/proto)
  file(MAKE_DIRECTORY ${out})
  quorate_library(${name} DEPENDS protobuf::libprotobuf ${ARG_DEPENDS})
  target_include_directories(${name} SYSTEM PUBLIC ${out})
  foreach(proto ${ARG_MESSAGES})
    quorate_run_protoc(${name} ${proto} pb --cpp_out=${out})
  endforeach()
  foreach(proto ${ARG_SERVICES})
    quorate_run_protoc(${name} ${proto} grpc.pb --grpc_out=${out}
      --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin>)
  endforeach()
  if(ARG_SERVICES)
    target_link_libraries(${name} PUBLIC gRPC::grpc++)
  else()
    quorate_without_assertions(${name})
  endif()
endfunction()
