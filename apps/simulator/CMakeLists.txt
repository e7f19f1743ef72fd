if(QUORATE_INJECTED_BUGS)
  add_compile_definitions("QUORATE_BUG_NAMES=\"${QUORATE_BUG_NAMES}\"")
endif()
quorate_executable(quorate-sim)
set_target_properties(quorate-sim PROPERTIES BUILD_RPATH $ORIGIN/../lib/quorate) # where the Debian package has libstdc++

# The web files of `quorate sim serve`. Their names must be unique without folders and extensions.
file(GLOB_RECURSE page CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/page/*)
quorate_embed_texts(quorate-sim FUNCTION page_files FILES ${page})
