quorate_library(quorate_man SOURCES roff.cc DEPENDS fmt::fmt)

quorate_binary(kvd_page SOURCES kvd_page_main.cc DEPENDS quorate_man quorate_kvd)
target_compile_definitions(kvd_page PRIVATE QUORATE_VERSION="${PROJECT_VERSION}")

# What an installation puts under share/, laid out as it is there: manual pages, made from the
# tables of options and commands, and the shells' completion.
set(share ${PROJECT_BINARY_DIR}/share)
set(pages)
function(quorate_generate path)
  set(out ${share}/${path})
  get_filename_component(folder ${out} DIRECTORY)
  file(MAKE_DIRECTORY ${folder})
  list(GET ARGN 0 program)
  add_custom_command(OUTPUT ${out} COMMAND ${ARGN} > ${out} DEPENDS ${program}
    COMMENT "share/${path}" VERBATIM)
  set(pages ${pages} ${out} PARENT_SCOPE)
endfunction()
quorate_generate(man/man1/kvctl.1 kvctl man)
quorate_generate(man/man8/kvd.8 kvd_page)
quorate_generate(bash-completion/completions/kvctl kvctl completion bash)
quorate_generate(zsh/vendor-completions/_kvctl kvctl completion zsh)
quorate_generate(fish/vendor_completions.d/kvctl.fish kvctl completion fish)
add_custom_target(quorate_share ALL DEPENDS ${pages})
