# What `cmake --install` puts where (docs/operating/install.md), in three components: server, cli, dev.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

# In another project these files are installed only by the name of their component.
set(by_name)
if(NOT QUORATE_INSTALL)
  set(by_name EXCLUDE_FROM_ALL)
endif()

# ---- library

set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/quorate)
configure_package_config_file(cmake/quorateConfig.cmake.in
  ${PROJECT_BINARY_DIR}/cmake/quorateConfig.cmake INSTALL_DESTINATION ${package_dir}
  NO_SET_AND_CHECK_MACRO)
# Programs written for an earlier version keep working, before 1.0 too.
write_basic_package_version_file(${PROJECT_BINARY_DIR}/cmake/quorateConfigVersion.cmake
  COMPATIBILITY SameMajorVersion)
install(FILES ${PROJECT_BINARY_DIR}/cmake/quorateConfig.cmake
  ${PROJECT_BINARY_DIR}/cmake/quorateConfigVersion.cmake cmake/QuorateRe2.cmake
  DESTINATION ${package_dir} COMPONENT dev ${by_name})
install(TARGETS quorate_client_archive EXPORT quorate_client
  ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT dev ${by_name})
install(EXPORT quorate_client NAMESPACE quorate:: FILE quorateClientTargets.cmake
  DESTINATION ${package_dir} COMPONENT dev ${by_name})
# Optional: who has built the client alone installs it alone.
if(QUORATE_NODE_ASKED_FOR)
  install(TARGETS quorate_testing_archive EXPORT quorate_testing
    ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT dev ${by_name} OPTIONAL)
  install(EXPORT quorate_testing NAMESPACE quorate:: FILE quorateTestingTargets.cmake
    DESTINATION ${package_dir} COMPONENT dev ${by_name})
endif()

# The package file finds its place from where it lies, so that the folder may be moved.
file(RELATIVE_PATH QUORATE_PREFIX_FROM_PC
  ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_PREFIX})
configure_file(cmake/quorate.pc.in ${PROJECT_BINARY_DIR}/cmake/quorate.pc @ONLY)
install(FILES ${PROJECT_BINARY_DIR}/cmake/quorate.pc
  DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT dev ${by_name})

install(DIRECTORY client/include/quorate DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT dev ${by_name}
  FILES_MATCHING PATTERN "*.h")
# For clients in other languages.
install(DIRECTORY proto/kv DESTINATION ${CMAKE_INSTALL_DATADIR}/quorate/proto COMPONENT dev ${by_name}
  FILES_MATCHING PATTERN "*.proto")

# ---- server and command line

if(NOT QUORATE_WITH_PROGRAMS)
  return()
endif()

# What the libraries of this tree could use and these two do not: kvctl opens no RocksDB.
foreach(program kvd kvctl)
  target_link_options(${program} PRIVATE LINKER:--as-needed)
endforeach()
install(TARGETS kvd RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT server ${by_name})
install(TARGETS kvctl RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT cli ${by_name})

# The C++ runtime of a compiler that is not the system's is missing on the machines that only run the programs. So
# each program brings a copy, and its package needs no other.
separate_arguments(compiler_flags UNIX_COMMAND "${CMAKE_CXX_COMPILER_ARG1} ${CMAKE_CXX_FLAGS}")
foreach(library libstdc++.so.6 libgcc_s.so.1)
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} ${compiler_flags} -print-file-name=${library}
    OUTPUT_VARIABLE path OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  file(REAL_PATH ${path} path)
  if(NOT EXISTS ${path} OR path MATCHES "^(/usr)?/lib(64|/${CMAKE_LIBRARY_ARCHITECTURE})?/[^/]+$")
    continue()
  endif()
  set(copy ${PROJECT_BINARY_DIR}/cmake/${library})
  execute_process(COMMAND ${CMAKE_STRIP} --strip-unneeded -o ${copy} ${path} COMMAND_ERROR_IS_FATAL ANY)
  foreach(pair kvd:server kvctl:cli)
    string(REPLACE ":" ";" pair ${pair})
    list(POP_FRONT pair program component)
    install(FILES ${copy} DESTINATION lib/quorate/${program} COMPONENT ${component} ${by_name})
    file(RELATIVE_PATH folder ${CMAKE_INSTALL_FULL_BINDIR} ${CMAKE_INSTALL_PREFIX}/lib/quorate/${program})
    # Otherwise CMake reserves room for the path with empty entries, which mean the current directory.
    set_target_properties(${program} PROPERTIES INSTALL_RPATH $ORIGIN/${folder} BUILD_WITH_INSTALL_RPATH ON)
  endforeach()
endforeach()

install(FILES deploy/kvd.toml deploy/systemd/backup.env
  DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples COMPONENT server ${by_name})
set(QUORATE_BINDIR ${CMAKE_INSTALL_FULL_BINDIR})
set(QUORATE_DOCDIR ${CMAKE_INSTALL_FULL_DOCDIR})
foreach(unit quorate.service quorate-backup.service)
  configure_file(deploy/systemd/${unit}.in ${PROJECT_BINARY_DIR}/cmake/${unit} @ONLY)
endforeach()
install(FILES ${PROJECT_BINARY_DIR}/cmake/quorate.service
  ${PROJECT_BINARY_DIR}/cmake/quorate-backup.service deploy/systemd/quorate-backup.timer
  DESTINATION lib/systemd/system COMPONENT server ${by_name})
# Manual pages and completion, which the build lays out as they are installed. Optional for who
# builds and installs the programs alone; the check demands them of the packages.
if(TARGET quorate_share)
  install(DIRECTORY ${PROJECT_BINARY_DIR}/share/ DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}
    COMPONENT cli ${by_name} OPTIONAL PATTERN man8 EXCLUDE)
  install(DIRECTORY ${PROJECT_BINARY_DIR}/share/man/man8 DESTINATION ${CMAKE_INSTALL_MANDIR}
    COMPONENT server ${by_name} OPTIONAL)
endif()
install(DIRECTORY docs/ DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT server ${by_name}
  FILES_MATCHING PATTERN "*.md" PATTERN "*.svg" PATTERN "*.png" PATTERN decisions EXCLUDE)
