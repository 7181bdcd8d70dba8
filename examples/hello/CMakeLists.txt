cmake_minimum_required(VERSION 4.4)
project(hello LANGUAGES CXX)

find_package(quorate CONFIG REQUIRED)

add_executable(hello main.cc)
target_link_libraries(hello PRIVATE quorate::client)
