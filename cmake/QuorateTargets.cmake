# Three functions make every target of the tree, so that warnings, sanitizers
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
    target_compile_options(${target} PRIVATE -Wthread-safety)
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

# A misspelt keyword must not pass in silence.
function(quorate_refuse_unknown name)
  if(ARGN)
    message(FATAL_ERROR "${name}: unknown arguments: ${ARGN}")
  endif()
endfunction()

# Sets `out` to files that include the given sources, several each: most of a compiler's work is in headers
# that all of them read. CMake's own unity builds name sources by their whole path, so that no compiler cache
# helps another checkout.
set(QUORATE_TOGETHER 16 CACHE STRING "So many sources of a target are compiled as one")
set(QUORATE_ALONE "" CACHE STRING "But alone those whose paths begin with one of these: what you edit")
function(quorate_together out name)
  set(sources ${ARGN})
  list(LENGTH sources left)
  if(QUORATE_TOGETHER EQUAL 1 OR left LESS 2)
    set(${out} ${sources} PARENT_SCOPE)
    return()
  endif()
  list(JOIN QUORATE_ALONE "|" edited)
  set(alone)
  set(files)
  while(sources)
    list(SUBLIST sources 0 ${QUORATE_TOGETHER} some)
    list(REMOVE_ITEM sources ${some})
    set(content)
    foreach(source ${some})
      cmake_path(ABSOLUTE_PATH source)
      cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${PROJECT_SOURCE_DIR})
      if(edited AND source MATCHES "^(${edited})")
        list(APPEND alone ${PROJECT_SOURCE_DIR}/${source})
      else()
        string(APPEND content "#include \"${source}\"\n")
      endif()
    endforeach()
    # An empty file stays too: the others keep their numbers, and are not compiled anew.
    list(LENGTH files number)
    list(APPEND files ${CMAKE_CURRENT_BINARY_DIR}/${name}.together/${number}.cc)
    file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/${name}.together/${number}.cc CONTENT "${content}")
  endwhile()
  set(${out} ${files} ${alone} PARENT_SCOPE)
endfunction()

# quorate_library(NAME SOURCES a.cc… [ALONE b.cc…] DEPENDS lib…)
# ALONE: sources that are compiled by themselves.
function(quorate_library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;ALONE;DEPENDS" ${ARGN})
  quorate_refuse_unknown(${name} ${ARG_UNPARSED_ARGUMENTS})
  if(ARG_SOURCES)
    quorate_together(sources ${name} ${ARG_SOURCES})
    add_library(${name} STATIC ${sources} ${ARG_ALONE})
    quorate_compile_options(${name})
    quorate_on_demand(${name})
    target_link_libraries(${name} PUBLIC ${ARG_DEPENDS})
  else()
    add_library(${name} INTERFACE)
    target_include_directories(${name} INTERFACE ${PROJECT_SOURCE_DIR})
    target_link_libraries(${name} INTERFACE ${ARG_DEPENDS})
  endif()
endfunction()

# quorate_binary(NAME SOURCES a.cc… DEPENDS lib…)
function(quorate_binary name)
  cmake_parse_arguments(ARG "" "" "SOURCES;DEPENDS" ${ARGN})
  quorate_refuse_unknown(${name} ${ARG_UNPARSED_ARGUMENTS})
  quorate_together(sources ${name} ${ARG_SOURCES})
  add_executable(${name} ${sources})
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
# LABELS says in which step of tools/check the tests run: unit (the default), sim, sim-fast (sim, and
# under the sanitizers too), integration. One only: gtest_discover_tests drops all but the first of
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
  if(NOT ARG_LABELS MATCHES "^(unit|sim|sim-fast|integration)$")
    message(FATAL_ERROR "${name}: no step of tools/check runs the label '${ARG_LABELS}'")
  endif()
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 600)
  endif()
  quorate_together(sources ${name} ${ARG_SOURCES})
  add_executable(${name} ${sources})
  quorate_compile_options(${name})
  quorate_link_sanitizer_options(${name})
  target_link_libraries(${name} PRIVATE ${ARG_DEPENDS} GTest::gmock_main)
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

# quorate_proto(NAME [GRPC] PROTOS a.proto… DEPENDS lib…)
# Own rule instead of protobuf_generate: with a DEPFILE, protoc reruns for ever unless
# the first OUTPUT is the first file that the DEPFILE names.
function(quorate_proto name)
  cmake_parse_arguments(ARG "GRPC" "" "PROTOS;DEPENDS" ${ARGN})
  quorate_refuse_unknown(${name} ${ARG_UNPARSED_ARGUMENTS})
  set(out ${PROJECT_BINARY_DIR}/proto)
  file(MAKE_DIRECTORY ${out})
  set(sources)
  foreach(proto ${ARG_PROTOS})
    string(REGEX REPLACE "\\.proto$" "" stem ${proto})
    set(files)
    set(flags)
    if(ARG_GRPC)
      list(APPEND files ${out}/${stem}.grpc.pb.cc ${out}/${stem}.grpc.pb.h)
      list(APPEND flags --grpc_out=${out}
        --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin>)
    endif()
    list(APPEND files ${out}/${stem}.pb.cc ${out}/${stem}.pb.h)
    string(REPLACE "/" "_" depfile ${stem})
    add_custom_command(
      OUTPUT ${files}
      DEPENDS ${PROJECT_SOURCE_DIR}/proto/${proto}
      DEPFILE ${out}/${depfile}.d
      COMMAND protobuf::protoc -I${PROJECT_SOURCE_DIR}/proto
        --cpp_out=${out} ${flags} --dependency_out=${out}/${depfile}.d
        ${PROJECT_SOURCE_DIR}/proto/${proto}
      COMMENT "protoc ${proto}" VERBATIM)
    list(APPEND sources ${files})
  endforeach()
  add_library(${name} STATIC ${sources})
  quorate_on_demand(${name})
  if(NOT PROJECT_IS_TOP_LEVEL)
    target_compile_options(${name} PRIVATE -w)
  endif()
  # protoc gives things in different files the same names.
  set_target_properties(${name} PROPERTIES UNITY_BUILD OFF)
  target_include_directories(${name} SYSTEM PUBLIC ${out})
  target_link_libraries(${name} PUBLIC protobuf::libprotobuf ${ARG_DEPENDS})
  if(ARG_GRPC)
    target_link_libraries(${name} PUBLIC gRPC::grpc++)
  else()
    quorate_without_assertions(${name})
  endif()
endfunction()
