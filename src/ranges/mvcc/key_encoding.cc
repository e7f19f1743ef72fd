#include "ranges/mvcc/key_encoding.h"

namespace quorate::ranges::mvcc {
namespace {

constexpr std::size_t kGroupBytes = 8;

std::size_t padding_of(char marker) { return 0xFFU - static_cast<unsigned char>(marker); }

}  // namespace

std::string encode_key(ByteView key) {
  std::string encoded;
  encoded.reserve((key.size() / kGroupBytes + 1) * (kGroupBytes + 1));
  for (; key.size() >= kGroupBytes; key.remove_prefix(kGroupBytes)) {
    encoded.append(key.substr(0, kGroupBytes)).push_back('\xFF');
  }
  const std::size_t padding = kGroupBytes - key.size();
  encoded.append(key).append(padding, '\0').push_back(static_cast<char>(0xFFU - padding));
  return encoded;
}

std::size_t encoded_key_size(ByteView bytes) {
  for (std::size_t marker = kGroupBytes; marker < bytes.size(); marker += kGroupBytes + 1) {
    if (const std::size_t padding = padding_of(bytes[marker]); padding != 0) {
      const bool is_padded =
          padding <= kGroupBytes && bytes.substr(marker - padding, padding).find_first_not_of('\0') == ByteView::npos;
      return is_padded ? marker + 1 : 0;
    }
  }
  return 0;
}

std::optional<std::string> decode_key(ByteView encoded) {
  if (encoded.empty() || encoded_key_size(encoded) != encoded.size()) {
    return std::nullopt;
  }
  std::string key;
  key.reserve(encoded.size());
  for (; !encoded.empty(); encoded.remove_prefix(kGroupBytes + 1)) {
    key.append(encoded.substr(0, kGroupBytes - padding_of(encoded[kGroupBytes])));
  }
  return key;
}

}  // namespace quorate::ranges::mvcc
