#pragma once
// Reads the small files that an operator supplies: configurations, lists, passwords and keys. A path may also name a
// pipe, such as /dev/stdin. Blocking.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace quorate::posix {

inline constexpr std::size_t kMaxSmallFileBytes = 64U << 20;

/// Returns the file's bytes, at most kMaxSmallFileBytes. An error names the path and the cause. Its code is
/// ErrorCode::not_found if the file does not exist.
[[nodiscard]] Result<std::string> read_small_file(const std::string& path);

/// Returns the file's text after normalize_text(). Errors are those of that function and of read_small_file().
[[nodiscard]] Result<std::string> read_text_file(const std::string& path);

/// Removes what depends on the editor: drops a byte order mark, converts UTF-16 that has one to UTF-8, and turns CRLF
/// and CR into LF. Other bytes are unchanged. Fails if the text contains a NUL, or is malformed UTF-16.
[[nodiscard]] Result<std::string> normalize_text(std::string_view bytes);

struct TextLine {
  std::size_t number = 0;  ///< the first line is 1
  std::string_view text;
};

/// The lines of a normalized text, trimmed, without blank lines and those that begin with `#`. They point into `text`.
[[nodiscard]] std::vector<TextLine> content_lines(std::string_view text);

}  // namespace quorate::posix
