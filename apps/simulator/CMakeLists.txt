quorate_executable(quorate-sim)

# The page of `quorate sim --serve`. Its files have different names without their folders and extensions.
file(GLOB_RECURSE page CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/page/*)
quorate_embed_texts(quorate-sim FUNCTION page_files FILES ${page})
