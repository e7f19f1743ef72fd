#include "codec/base64.h"

#include <cstdint>

namespace quorate::codec {
namespace {

std::string_view digits_of(Base64 alphabet) {
  return alphabet == Base64::standard ? "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
                                      : "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
}

}  // namespace

std::string to_base64(std::string_view bytes, Base64 alphabet) {
  const std::string_view digits = digits_of(alphabet);
  std::string text;
  std::uint32_t bits = 0;
  int count = 0;
  for (const char byte : bytes) {
    bits = (bits << 8 | static_cast<unsigned char>(byte)) & 0xFFFFU;
    for (count += 8; count >= 6; count -= 6) {
      text.push_back(digits[bits >> (count - 6) & 63U]);
    }
  }
  if (count > 0) {
    text.push_back(digits[bits << (6 - count) & 63U]);
  }
  while (alphabet == Base64::standard && text.size() % 4 != 0) {
    text.push_back('=');
  }
  return text;
}

std::optional<std::string> from_base64(std::string_view text, Base64 alphabet) {
  const std::string_view digits = digits_of(alphabet);
  while (alphabet == Base64::standard && text.ends_with('=')) {
    text.remove_suffix(1);
  }
  std::string bytes;
  std::uint32_t bits = 0;
  int count = 0;
  for (const char digit : text) {
    const std::size_t value = digits.find(digit);
    if (value == std::string_view::npos) {
      return std::nullopt;
    }
    bits = (bits << 6 | static_cast<std::uint32_t>(value)) & 0xFFFFU;
    count += 6;
    if (count >= 8) {
      count -= 8;
      bytes.push_back(static_cast<char>(bits >> count & 0xFFU));
    }
  }
  return bytes;
}

}  // namespace quorate::codec
