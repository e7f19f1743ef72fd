#pragma once
// A text file that was compiled into the program (cmake/quorate_embed.cmake).

#include <span>
#include <string_view>

namespace quorate {

struct EmbeddedText {
  std::string_view folder;  ///< the folder two levels above the file: "page" for page/pictures/x.svg
  std::string_view name;    ///< the file's name without its extension
  std::string_view text;
};

}  // namespace quorate
