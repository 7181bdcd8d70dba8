# The two archives that users link, installed or in a build of their own: quorate::client and
# quorate::testing.
include(GNUInstallDirs)

# Sets `out` to the targets of ours that the given ones need, themselves included.
function(quorate_own_targets out)
  set(found)
  set(open ${ARGN})
  while(open)
    list(POP_FRONT open target)
    if(target MATCHES "^quorate_" AND NOT target IN_LIST found)
      list(APPEND found ${target})
      get_target_property(needs ${target} INTERFACE_LINK_LIBRARIES)
      if(needs)
        list(APPEND open ${needs})
      endif()
    endif()
  endwhile()
  set(${out} ${found} PARENT_SCOPE)
endfunction()

# Sets `out` to the libraries of others that these targets of ours link, by names that a user's
# project knows after the package's find_dependency calls.
function(quorate_foreign_libraries out)
  set(found)
  foreach(target ${ARGN})
    get_target_property(needs ${target} INTERFACE_LINK_LIBRARIES)
    foreach(library ${needs})
      if(library STREQUAL "PkgConfig::XXHASH")
        list(APPEND found xxhash)
      elseif(library MATCHES "^PkgConfig::")
        message(FATAL_ERROR "${target}: users of the installed library do not know ${library}; "
          "map it to a library's name here")
      elseif(library AND NOT library MATCHES "^quorate_")
        list(APPEND found ${library})
      endif()
    endforeach()
  endforeach()
  list(REMOVE_DUPLICATES found)
  set(${out} ${found} PARENT_SCOPE)
endfunction()

# Sets `out` to the object files of these targets of ours.
function(quorate_objects out)
  set(found)
  foreach(target ${ARGN})
    get_target_property(type ${target} TYPE)
    if(type STREQUAL "STATIC_LIBRARY")
      list(APPEND found $<TARGET_OBJECTS:${target}>)
    endif()
  endforeach()
  set(${out} ${found} PARENT_SCOPE)
endfunction()

# One archive for what users link, made of all that the client library needs of ours
# (docs/decisions/0003-static-client-archive.md).
quorate_own_targets(client_targets quorate_client)
quorate_objects(client_objects ${client_targets})
quorate_foreign_libraries(client_foreign ${client_targets})
# An archive may end in a user's shared library.
foreach(target ${client_targets})
  get_target_property(type ${target} TYPE)
  if(type STREQUAL "STATIC_LIBRARY")
    set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE ON)
  endif()
endforeach()

add_library(quorate_client_archive STATIC ${client_objects})
set_target_properties(quorate_client_archive PROPERTIES
  OUTPUT_NAME quorate EXPORT_NAME client LINKER_LANGUAGE CXX)
target_compile_features(quorate_client_archive INTERFACE cxx_std_20)
target_include_directories(quorate_client_archive SYSTEM INTERFACE
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/client/include> $<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/proto>)
target_include_directories(quorate_client_archive INTERFACE
  $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
target_link_libraries(quorate_client_archive PUBLIC ${client_foreign})
add_library(quorate::client ALIAS quorate_client_archive)

if(NOT QUORATE_WITH_NODE)
  return()
endif()

# The rest of a node, for unit tests.
quorate_own_targets(testing_targets quorate_local_node)
list(REMOVE_ITEM testing_targets ${client_targets})
quorate_objects(testing_objects ${testing_targets})
quorate_foreign_libraries(testing_foreign ${testing_targets} ${client_targets})
add_library(quorate_testing_archive STATIC ${testing_objects})
set_target_properties(quorate_testing_archive PROPERTIES
  OUTPUT_NAME quorate_testing EXPORT_NAME testing LINKER_LANGUAGE CXX)
target_link_libraries(quorate_testing_archive PUBLIC quorate_client_archive ${testing_foreign})
if(NOT QUORATE_NODE_ASKED_FOR)
  quorate_on_demand(quorate_testing_archive)
endif()
add_library(quorate::testing ALIAS quorate_testing_archive)
