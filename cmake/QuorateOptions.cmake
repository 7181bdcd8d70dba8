# How much of the tree is configured and built (docs/operating/install.md). Being the top project does not mean
# that tests are wanted, since ExternalProject makes it one too: the presets ask for them.

# A build folder from before these options, which CMake renews without its preset, goes on as it was.
if(PROJECT_IS_TOP_LEVEL AND DEFINED CACHE{QUORATE_FUZZ_SECONDS} AND NOT DEFINED CACHE{QUORATE_BUILD})
  set(QUORATE_BUILD everything CACHE STRING "")
  set(QUORATE_WERROR ON CACHE BOOL "")
endif()

set(QUORATE_BUILD "" CACHE STRING
  "client, testing, programs or everything, each with those before it; empty: programs, in another project client")
option(QUORATE_WERROR "Warnings are errors" OFF)
option(QUORATE_INSTALL "`cmake --install` takes Quorate's files without being given their component"
  ${PROJECT_IS_TOP_LEVEL})

set(quorate_extent "${QUORATE_BUILD}")
if(quorate_extent STREQUAL "" AND PROJECT_IS_TOP_LEVEL)
  set(quorate_extent programs)
elseif(quorate_extent STREQUAL "")
  set(quorate_extent client)
elseif(NOT quorate_extent MATCHES "^(client|testing|programs|everything)$")
  message(FATAL_ERROR "QUORATE_BUILD is client, testing, programs or everything, not '${QUORATE_BUILD}'")
endif()

# QUORATE_WITH_…: such targets exist. The node may exist without having been asked for; see
# QuorateDependencies.cmake.
string(COMPARE NOTEQUAL ${quorate_extent} client QUORATE_NODE_ASKED_FOR)
string(COMPARE EQUAL ${quorate_extent} everything QUORATE_WITH_TESTS)
set(QUORATE_WITH_NODE ${QUORATE_NODE_ASKED_FOR})
set(QUORATE_WITH_PROGRAMS ${QUORATE_WITH_TESTS})
if(quorate_extent STREQUAL "programs")
  set(QUORATE_WITH_PROGRAMS ON)
endif()
