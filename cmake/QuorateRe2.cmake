# Included after Abseil and before gRPC, whose package file asks pkg-config for RE2 a dozen times unless
# the target exists. From 2023 on RE2 depends on Abseil, and pkgconf 1.8 (Debian 13) takes seconds for
# each walk through Abseil's libraries, which gRPC links by itself: a minute for each new build folder.
if(absl_VERSION VERSION_GREATER_EQUAL 20230000 AND NOT TARGET re2::re2)
  find_package(re2 CONFIG QUIET)
  find_library(QUORATE_RE2_LIBRARY re2)
  if(QUORATE_RE2_LIBRARY AND NOT TARGET re2::re2)
    add_library(re2::re2 INTERFACE IMPORTED)
    target_link_libraries(re2::re2 INTERFACE ${QUORATE_RE2_LIBRARY})
  endif()
endif()
