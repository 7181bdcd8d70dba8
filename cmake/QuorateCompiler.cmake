# The compiler must be GCC 16, or a Clang with its C++ library (docs/operating/install.md).

# Left to itself, Clang takes Debian's C++ library, which is too old.
if(QUORATE_SANITIZE AND CMAKE_CXX_COMPILER_ID MATCHES "Clang")
  execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc COMMAND_ERROR_IS_FATAL ANY)
  cmake_path(GET libgcc PARENT_PATH gcc_folder)
  string(APPEND CMAKE_CXX_FLAGS " --gcc-install-dir=${gcc_folder}")
endif()
# Clang 22 rejects the format strings in the headers of fmt 10, unless it leaves them to be checked at run time.
if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
  string(APPEND CMAKE_CXX_FLAGS " -DFMT_CONSTEVAL=")
endif()

try_compile(quorate_has_library SOURCE_FROM_CONTENT library.cc
  "#include <version>\nstatic_assert(_GLIBCXX_RELEASE >= 16);\nint main() {}\n" NO_CACHE)
if(NOT quorate_has_library)
  message(FATAL_ERROR "Quorate needs GCC 16 or later, or a Clang that --gcc-install-dir points to it. "
    "${CMAKE_CXX_COMPILER} (${CMAKE_CXX_COMPILER_VERSION}) has no such C++ library.")
endif()

# With -fPIC, GCC would not inline a function that another library could replace.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  add_compile_options(-fno-semantic-interposition)
endif()
