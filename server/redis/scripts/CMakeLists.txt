# The node gets its script runner from the program, so the installed libraries need no Lua.
if(NOT QUORATE_WITH_PROGRAMS)
  return()
endif()

quorate_library(quorate_redis_scripts
  SOURCES conversion.cc interpreter.cc json_library.cc libraries.cc lua_context.cc lua_runner.cc
          message_pack_library.cc pattern_library.cc redis_library.cc struct_library.cc
  DEPENDS quorate_redis)
target_link_libraries(quorate_redis_scripts PRIVATE quorate_runtime absl::flat_hash_map absl::strings fmt::fmt
  ${QUORATE_LUA_CJSON} ${QUORATE_LUA_BITOP} ${QUORATE_LUA})
target_include_directories(quorate_redis_scripts SYSTEM PRIVATE ${QUORATE_LUA_HEADERS} ${QUORATE_MSGPACK_HEADERS})
target_compile_definitions(quorate_redis_scripts PRIVATE MSGPACK_NO_BOOST)
quorate_without_assertions(quorate_redis_scripts)

quorate_test(redis_scripts_test ONE_THREAD SOURCES lua_runner_test.cc DEPENDS quorate_redis_scripts)
