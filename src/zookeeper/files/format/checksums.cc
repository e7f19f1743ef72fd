#include "zookeeper/files/format/checksums.h"

#include <algorithm>
#include <array>

namespace quorate::zookeeper::files {
namespace {

constexpr std::uint32_t kAdlerModulus = 65521;
constexpr std::size_t kAdlerBlock = 5552;  // the sums of this many bytes cannot overflow 32 bits
constexpr std::uint32_t kCrcPolynomial = 0xEDB88320;

constexpr std::array<std::uint32_t, 256> make_crc_table() {
  std::array<std::uint32_t, 256> table{};
  for (std::uint32_t byte = 0; byte < table.size(); ++byte) {
    std::uint32_t value = byte;
    for (int bit = 0; bit < 8; ++bit) {
      value = (value >> 1) ^ ((value & 1) != 0 ? kCrcPolynomial : 0);
    }
    table[byte] = value;
  }
  return table;
}
constexpr std::array<std::uint32_t, 256> kCrcTable = make_crc_table();

}  // namespace

std::uint32_t adler32(ByteView bytes, std::uint32_t seed) {
  std::uint32_t sum = seed & 0xFFFF;
  std::uint32_t sum_of_sums = seed >> 16;
  while (!bytes.empty()) {
    for (const char byte : bytes.substr(0, kAdlerBlock)) {
      sum += static_cast<unsigned char>(byte);
      sum_of_sums += sum;
    }
    sum %= kAdlerModulus;
    sum_of_sums %= kAdlerModulus;
    bytes = bytes.substr(std::min(kAdlerBlock, bytes.size()));
  }
  return sum_of_sums << 16 | sum;
}

std::uint32_t crc32(ByteView bytes, std::uint32_t seed) {
  std::uint32_t value = ~seed;
  for (const char byte : bytes) {
    value = kCrcTable[(value ^ static_cast<unsigned char>(byte)) & 0xFF] ^ (value >> 8);
  }
  return ~value;
}

}  // namespace quorate::zookeeper::files
