# Every library comes from a package of Debian 12 or 13; tools/setup holds the list. Only those are
# looked for that what is built needs.
# Protobuf goes first, in module mode: Debian ships no protobuf-config, and
# gRPC's own package file needs the targets that the module defines.
find_package(Threads REQUIRED)
find_package(Protobuf REQUIRED)
find_package(absl CONFIG REQUIRED)
include(QuorateRe2)
find_package(gRPC CONFIG REQUIRED)
find_package(OpenSSL 3 REQUIRED)
find_package(fmt CONFIG REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)

if(QUORATE_WITH_NODE)
  find_package(RocksDB CONFIG REQUIRED)
  find_package(spdlog CONFIG REQUIRED)
elseif("${QUORATE_BUILD}" STREQUAL "")
  # A project that says nothing may link quorate::testing, which is built only if it does.
  find_package(RocksDB CONFIG QUIET)
  find_package(spdlog CONFIG QUIET)
  if(RocksDB_FOUND AND spdlog_FOUND)
    set(QUORATE_WITH_NODE ON)
  else()
    message(STATUS "Quorate: the client alone; quorate::testing needs RocksDB and spdlog")
  endif()
endif()

if(QUORATE_WITH_PROGRAMS)
  pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
  find_package(Boost 1.74 CONFIG REQUIRED)
  find_package(CLI11 CONFIG REQUIRED)
  find_package(nlohmann_json CONFIG REQUIRED)
  pkg_check_modules(HTTPLIB REQUIRED IMPORTED_TARGET cpp-httplib)
  pkg_check_modules(LIBEDIT REQUIRED IMPORTED_TARGET libedit)
  pkg_check_modules(UNPACKERS REQUIRED IMPORTED_TARGET zlib liblzma libzstd)
  pkg_check_modules(CURL REQUIRED libcurl)
  pkg_check_modules(TINYXML2 REQUIRED IMPORTED_TARGET tinyxml2)
  find_package(BZip2 REQUIRED)
  # Only its parser is used. Its pkg-config file would add a definition that the precompiled header lacks.
  find_library(QUORATE_HIREDIS hiredis REQUIRED)
  # For Redis scripts. Lua must be built as C++, so that its errors run destructors. The pkg-config files of
  # the two modules would also link its C build.
  find_library(QUORATE_LUA lua5.1-c++ REQUIRED)
  find_library(QUORATE_LUA_CJSON lua5.1-cjson REQUIRED)
  find_library(QUORATE_LUA_BITOP lua5.1-bitop REQUIRED)
  find_path(QUORATE_LUA_HEADERS lua5.1/lua.hpp REQUIRED)
  find_path(QUORATE_MSGPACK_HEADERS msgpack.hpp REQUIRED)
  # Chart.js 3, which kvctl embeds for its console.
  find_file(QUORATE_CHART_JS chart.min.js PATHS /usr/share/javascript/chart.js REQUIRED)
endif()

if(QUORATE_WITH_TESTS)
  find_package(GTest REQUIRED)
endif()
