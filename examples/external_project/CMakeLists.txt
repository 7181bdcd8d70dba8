# examples/hello, built after the client library has been built and installed into this build's folder:
#   cmake -S . -B build -D QUORATE_URL=where/you/cloned/it/from
cmake_minimum_required(VERSION 4.4)
project(hello LANGUAGES CXX)

set(QUORATE_URL "" CACHE STRING "Git URL of Quorate")
set(QUORATE_TAG main CACHE STRING "Its commit, tag or branch")

set(prefix ${PROJECT_BINARY_DIR}/prefix)
set(alike -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER} -DCMAKE_BUILD_TYPE=${CMAKE_BUILD_TYPE})

include(ExternalProject)
ExternalProject_Add(quorate GIT_REPOSITORY ${QUORATE_URL} GIT_TAG ${QUORATE_TAG}
  CMAKE_ARGS ${alike} -DQUORATE_BUILD=client -DCMAKE_INSTALL_PREFIX=${prefix})
ExternalProject_Add(hello SOURCE_DIR ${PROJECT_SOURCE_DIR}/../hello BINARY_DIR ${PROJECT_BINARY_DIR}/hello
  CMAKE_ARGS ${alike} -DCMAKE_PREFIX_PATH=${prefix} INSTALL_COMMAND "" DEPENDS quorate)
