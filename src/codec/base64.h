#pragma once
// Encodes and decodes base64 (RFC 4648). Pure.

#include <optional>
#include <string>
#include <string_view>

namespace quorate::codec {

enum class Base64 {
  standard,  ///< written with padding, and read with or without
  url,       ///< the URL-safe alphabet, without padding
};

[[nodiscard]] std::string to_base64(std::string_view bytes, Base64 alphabet = Base64::standard);
/// Returns nullopt if a character does not belong to the alphabet.
[[nodiscard]] std::optional<std::string> from_base64(std::string_view text, Base64 alphabet = Base64::standard);

}  // namespace quorate::codec
