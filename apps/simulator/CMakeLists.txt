quorate_executable(quorate-sim)

# The page of `quorate sim --serve`. Its files have different names without their extensions.
file(GLOB page CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/page/*)
quorate_embed_texts(quorate-sim FUNCTION page_files FILES ${page})
