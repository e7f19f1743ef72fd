#pragma once
// Decodes base64 (RFC 4648). Pure.

#include <optional>
#include <string>
#include <string_view>

namespace quorate::codec {

enum class Base64 {
  standard,  ///< with or without padding
  url,       ///< the URL-safe alphabet, without padding
};

/// Returns nullopt if a character does not belong to the alphabet.
[[nodiscard]] std::optional<std::string> from_base64(std::string_view text, Base64 alphabet = Base64::standard);

}  // namespace quorate::codec
