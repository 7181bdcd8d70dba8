cmake_minimum_required(VERSION 4.4)
project(unit_test LANGUAGES CXX)

find_package(quorate CONFIG REQUIRED COMPONENTS testing)
find_package(GTest REQUIRED)

add_executable(unit_test cart.cc cart_test.cc)
target_link_libraries(unit_test PRIVATE quorate::testing GTest::gtest_main)
