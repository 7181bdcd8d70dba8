cmake_minimum_required(VERSION 4.4)
project(cookbook LANGUAGES CXX)

find_package(quorate CONFIG REQUIRED)

foreach(source cart.cc configuration.cc feature_flags.cc job_queue.cc leader_election.cc
               leaderboard.cc rate_limiter.cc session_store.cc transfer.cc unique_ids.cc
               unique_index.cc web_cache.cc)
  cmake_path(GET source STEM program)
  add_executable(${program} ${source})
  target_link_libraries(${program} PRIVATE quorate::client)
endforeach()
