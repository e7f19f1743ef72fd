#include "base/keyed_hash.h"

#include <bit>
#include <cstring>

namespace quorate {
namespace {

/// The four state words of SipHash (section 2 of the paper).
struct SipState {
  std::uint64_t v0;
  std::uint64_t v1;
  std::uint64_t v2;
  std::uint64_t v3;

  void mix() {
    v0 += v1;
    v2 += v3;
    v1 = std::rotl(v1, 13) ^ v0;
    v3 = std::rotl(v3, 16) ^ v2;
    v0 = std::rotl(v0, 32) + v3;
    v2 += v1;
    v3 = std::rotl(v3, 21) ^ v0;
    v1 = std::rotl(v1, 17) ^ v2;
    v2 = std::rotl(v2, 32);
  }
  void add(std::uint64_t word) {
    v3 ^= word;
    mix();
    v0 ^= word;
  }
};

}  // namespace

std::size_t KeyedHash::operator()(std::string_view bytes) const {
  constexpr std::size_t kWord = sizeof(std::uint64_t);
  SipState state{key.first ^ 0x736F6D6570736575ULL, key.second ^ 0x646F72616E646F6DULL,
                 key.first ^ 0x6C7967656E657261ULL, key.second ^ 0x7465646279746573ULL};
  std::uint64_t last = std::uint64_t{bytes.size()} << 56U;
  for (; bytes.size() >= kWord; bytes.remove_prefix(kWord)) {
    std::uint64_t word = 0;
    std::memcpy(&word, bytes.data(), kWord);
    state.add(word);
  }
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    last |= std::uint64_t{static_cast<unsigned char>(bytes[i])} << (8 * i);
  }
  state.add(last);
  state.v2 ^= 0xFF;
  for (int round = 0; round < 3; ++round) {
    state.mix();
  }
  return static_cast<std::size_t>(state.v0 ^ state.v1 ^ state.v2 ^ state.v3);
}

}  // namespace quorate
