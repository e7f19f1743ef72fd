#include "codec/sha256.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "codec/endian.h"

namespace quorate::codec {
namespace {

using HashState = std::array<std::uint32_t, 8>;

constexpr std::array<std::uint32_t, 64> kRoundConstants = {
    0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5,
    0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
    0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
    0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
    0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
    0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
    0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
    0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2};

[[gnu::always_inline]] inline void add_block_portably(HashState& state, const char* block) {
  std::array<std::uint32_t, 64> words;
  auto [a, b, c, d, e, f, g, h] = state;
  // In one unrolled loop, the message schedule overlaps with the rounds, and the variables rotate without copies.
#pragma GCC unroll 64
  for (std::size_t i = 0; i < 64; ++i) {
    if (i < 16) {
      words[i] = load<std::uint32_t, std::endian::big>(block + 4 * i);
    } else {
      const std::uint32_t near = words[i - 2];
      const std::uint32_t far = words[i - 15];
      words[i] = words[i - 16] + (std::rotr(far, 7) ^ std::rotr(far, 18) ^ far >> 3) + words[i - 7] +
                 (std::rotr(near, 17) ^ std::rotr(near, 19) ^ near >> 10);
    }
    const std::uint32_t choice = g ^ (e & (f ^ g));
    const std::uint32_t majority = b ^ ((a ^ b) & (b ^ c));
    const std::uint32_t first =
        h + (std::rotr(e, 6) ^ std::rotr(e, 11) ^ std::rotr(e, 25)) + choice + kRoundConstants[i] + words[i];
    const std::uint32_t second = (std::rotr(a, 2) ^ std::rotr(a, 13) ^ std::rotr(a, 22)) + majority;
    h = g;
    g = f;
    f = e;
    e = d + first;
    d = c;
    c = b;
    b = a;
    a = first + second;
  }
  const HashState added = {a, b, c, d, e, f, g, h};
  for (std::size_t i = 0; i < state.size(); ++i) {
    state[i] += added[i];
  }
}

#if defined(__x86_64__)
/// For processors without the SHA instructions. BMI2 has a rotation that keeps its operand, which saves a fifth.
__attribute__((target("bmi2"))) void add_block_with_bmi2(HashState& state, const char* block) {
  add_block_portably(state, block);
}

using FourWords = std::uint32_t __attribute__((vector_size(16)));
using FourInts = int __attribute__((vector_size(16)));  ///< the argument type of the compiler builtins
using SixteenBytes = char __attribute__((vector_size(16)));

FourInts add_four(FourInts a, FourInts b) {
  return std::bit_cast<FourInts>(std::bit_cast<FourWords>(a) + std::bit_cast<FourWords>(b));
}

FourInts load_four(const void* from) {
  FourInts words;
  std::memcpy(&words, from, sizeof words);
  return words;
}

/// The x86 SHA instructions keep the hash state in two registers, as (a, b, e, f) and (c, d, g, h) from the highest
/// word down.
__attribute__((target("sha,sse4.1"))) void add_block_by_instructions(HashState& state, const char* block) {
  const FourInts first = load_four(state.data());
  const FourInts second = load_four(state.data() + 4);
  FourInts abef = __builtin_shufflevector(first, second, 5, 4, 1, 0);
  FourInts cdgh = __builtin_shufflevector(first, second, 7, 6, 3, 2);
  FourInts words[16];
#pragma GCC unroll 16
  for (std::size_t i = 0; i < 16; ++i) {
    if (i < 4) {
      const auto bytes = std::bit_cast<SixteenBytes>(load_four(block + 16 * i));
      words[i] = std::bit_cast<FourInts>(
          __builtin_shufflevector(bytes, bytes, 3, 2, 1, 0, 7, 6, 5, 4, 11, 10, 9, 8, 15, 14, 13, 12));
    } else {
      const FourInts far = __builtin_ia32_sha256msg1(words[i - 4], words[i - 3]);
      const FourInts near = __builtin_shufflevector(words[i - 2], words[i - 1], 1, 2, 3, 4);
      words[i] = __builtin_ia32_sha256msg2(add_four(far, near), words[i - 1]);
    }
    const FourInts added = add_four(words[i], load_four(&kRoundConstants[4 * i]));
    cdgh = __builtin_ia32_sha256rnds2(cdgh, abef, added);
    abef = __builtin_ia32_sha256rnds2(abef, cdgh, __builtin_shufflevector(added, added, 2, 3, 2, 3));
  }
  const FourInts sums[] = {add_four(first, __builtin_shufflevector(abef, cdgh, 3, 2, 7, 6)),
                           add_four(second, __builtin_shufflevector(abef, cdgh, 1, 0, 5, 4))};
  std::memcpy(state.data(), sums, sizeof sums);
}
#endif

}  // namespace

void Sha256::add_block(const char* block) { add_block_portably(state_, block); }

void Sha256::add(ByteView bytes) {
  total_bytes_ += bytes.size();
  while (!bytes.empty()) {
    if (partial_bytes_ == 0 && bytes.size() >= kBlockBytes) {
#if defined(__x86_64__)
      // Only whole input blocks, here, use special instructions. Blocks assembled from smaller pieces always use the
      // portable code, so that tests cover both implementations.
      if (__builtin_cpu_supports("sha") != 0) {
        add_block_by_instructions(state_, bytes.data());
      } else if (__builtin_cpu_supports("bmi2") != 0) {
        add_block_with_bmi2(state_, bytes.data());
      } else {
        add_block(bytes.data());
      }
#else
      add_block(bytes.data());
#endif
      bytes.remove_prefix(kBlockBytes);
      continue;
    }
    const std::size_t taken = std::min(bytes.size(), kBlockBytes - partial_bytes_);
    std::memcpy(partial_.data() + partial_bytes_, bytes.data(), taken);
    partial_bytes_ += taken;
    bytes.remove_prefix(taken);
    if (partial_bytes_ == kBlockBytes) {
      add_block(partial_.data());
      partial_bytes_ = 0;
    }
  }
}

std::string Sha256::finish() {
  const std::uint64_t bits = total_bytes_ * 8;
  std::string padding(1, static_cast<char>(0x80));
  padding.append((2 * kBlockBytes - 9 - partial_bytes_) % kBlockBytes, '\0');
  for (int shift = 56; shift >= 0; shift -= 8) {
    padding.push_back(static_cast<char>(bits >> shift & 0xFFU));
  }
  add(padding);
  std::string sum;
  for (const std::uint32_t word : state_) {
    for (int shift = 24; shift >= 0; shift -= 8) {
      sum.push_back(static_cast<char>(word >> shift & 0xFFU));
    }
  }
  return sum;
}

}  // namespace quorate::codec
