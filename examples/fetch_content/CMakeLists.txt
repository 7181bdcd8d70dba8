# examples/hello, with the client library built as a part of this project:
#   cmake -S . -B build -D QUORATE_URL=where/you/cloned/it/from
cmake_minimum_required(VERSION 4.4)
project(hello LANGUAGES CXX)

set(QUORATE_URL "" CACHE STRING "Git URL of Quorate")
set(QUORATE_TAG main CACHE STRING "Its commit, tag or branch")

include(FetchContent)
FetchContent_Declare(quorate GIT_REPOSITORY ${QUORATE_URL} GIT_TAG ${QUORATE_TAG})
FetchContent_MakeAvailable(quorate)

add_executable(hello ../hello/main.cc)
target_link_libraries(hello PRIVATE quorate::client)
install(TARGETS hello)
