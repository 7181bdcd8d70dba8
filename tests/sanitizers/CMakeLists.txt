if(NOT QUORATE_SANITIZE)
  return()
endif()

# Without llvm-symbolizer reports show addresses only. The plain name may belong to an older LLVM.
find_program(QUORATE_SYMBOLIZER NAMES llvm-symbolizer-22 llvm-symbolizer)
set(symbolizer)
if(QUORATE_SYMBOLIZER)
  set(symbolizer external_symbolizer_path=${QUORATE_SYMBOLIZER})
endif()
add_library(quorate_sanitizer_options OBJECT default_options.cc)
if(QUORATE_SANITIZE STREQUAL "thread")
  target_sources(quorate_sanitizer_options PRIVATE tsan_grpc_handover.cc)
  target_include_directories(quorate_sanitizer_options PRIVATE
    $<TARGET_PROPERTY:gRPC::grpc++,INTERFACE_INCLUDE_DIRECTORIES>)
endif()
target_compile_definitions(quorate_sanitizer_options PRIVATE
  QUORATE_SYMBOLIZER="${symbolizer}"
  QUORATE_TSAN_SUPPRESSIONS="${CMAKE_CURRENT_SOURCE_DIR}/tsan.supp")
