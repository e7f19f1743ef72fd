#pragma once
// Shows bytes from a file in a message. Pure.

#include <string>
#include <string_view>

#include "base/text.h"

namespace quorate::codec {

/// The bytes in single quotes. All but printable ASCII becomes `\xNN`, so that it can neither control a terminal nor
/// forge a line of output. It is cut after `max_bytes`.
[[nodiscard]] inline std::string quoted(std::string_view bytes, std::size_t max_bytes = 200) {
  std::string shown = "'";
  for (const char c : bytes.substr(0, max_bytes)) {
    const bool is_plain = c >= ' ' && c <= '~' && c != '\\' && c != '\'';
    shown += is_plain ? std::string(1, c) : "\\x" + bytes_to_hex({&c, 1});
  }
  return shown + (bytes.size() > max_bytes ? "'... (" + std::to_string(bytes.size()) + " bytes)" : "'");
}

}  // namespace quorate::codec
