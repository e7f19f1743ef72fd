#include "codec/crc32c.h"

#include <array>
#include <bit>

#include "codec/endian.h"

namespace quorate::codec {
namespace {

constexpr std::uint32_t kReversedPolynomial = 0x82F63B78U;
using Tables = std::array<std::array<std::uint32_t, 256>, 8>;

constexpr Tables make_tables() {
  Tables tables{};
  for (std::uint32_t byte = 0; byte < 256; ++byte) {
    std::uint32_t crc = byte;
    for (int bit = 0; bit < 8; ++bit) {
      crc = (crc >> 1) ^ ((crc & 1U) != 0 ? kReversedPolynomial : 0U);
    }
    tables[0][byte] = crc;
  }
  for (std::size_t slice = 1; slice < 8; ++slice) {
    for (std::size_t byte = 0; byte < 256; ++byte) {
      const std::uint32_t before = tables[slice - 1][byte];
      tables[slice][byte] = (before >> 8) ^ tables[0][before & 0xFFU];
    }
  }
  return tables;
}

constexpr Tables kTables = make_tables();

/// Multiplies two polynomials modulo the checksum's polynomial. The highest bit is the coefficient of x^0.
constexpr std::uint32_t multiply(std::uint32_t a, std::uint32_t b) {
  std::uint32_t product = 0;
  for (std::uint32_t bit = 1U << 31; bit != 0; bit >>= 1) {
    product ^= (a & bit) != 0 ? b : 0;
    b = (b >> 1) ^ ((b & 1U) != 0 ? kReversedPolynomial : 0U);
  }
  return product;
}

/// Entry n is the polynomial x^(8 * 2^n). Multiplying a checksum by it advances the checksum over 2^n zero bytes.
constexpr std::array<std::uint32_t, 32> make_shifts() {
  std::array<std::uint32_t, 32> shifts{};
  std::uint32_t shift = 1U << (31 - 8);
  for (std::uint32_t& one : shifts) {
    one = shift;
    shift = multiply(shift, shift);
  }
  return shifts;
}

constexpr std::array<std::uint32_t, 32> kShifts = make_shifts();

/// Multiplies a checksum by a fixed polynomial, with one table per byte of the checksum.
class Multiplier {
 public:
  constexpr Multiplier() = default;
  constexpr explicit Multiplier(std::uint32_t factor) {
    for (std::uint32_t place = 0; place < 4; ++place) {
      auto& table = tables_[place];
      for (std::uint32_t byte = 1; byte < 256; ++byte) {
        const std::uint32_t higher = byte & (byte - 1);  // without the lowest bit; the product is linear
        table[byte] = higher == 0 ? multiply(factor, byte << (8 * place)) : table[higher] ^ table[byte ^ higher];
      }
    }
  }

  [[nodiscard]] std::uint32_t operator()(std::uint64_t crc) const {
    return tables_[0][crc & 0xFFU] ^ tables_[1][(crc >> 8) & 0xFFU] ^ tables_[2][(crc >> 16) & 0xFFU] ^
           tables_[3][(crc >> 24) & 0xFFU];
  }

 private:
  std::array<std::array<std::uint32_t, 256>, 4> tables_{};
};

/// The first entries of kShifts, as tables. They cover parts below 64 KiB.
constexpr std::array<Multiplier, 16> kFastShifts = [] {
  std::array<Multiplier, 16> shifts;
  for (std::size_t n = 0; n < shifts.size(); ++n) {
    shifts[n] = Multiplier(kShifts[n]);
  }
  return shifts;
}();

#if defined(__x86_64__)
#define QUORATE_CRC_TARGET __attribute__((target("sse4.2")))

bool has_crc_instructions() { return __builtin_cpu_supports("sse4.2") != 0; }

QUORATE_CRC_TARGET std::uint64_t add_word(std::uint64_t crc, const char* word) {
  return __builtin_ia32_crc32di(crc, load<std::uint64_t>(word));
}

QUORATE_CRC_TARGET std::uint32_t add_byte(std::uint32_t crc, unsigned char byte) {
  return __builtin_ia32_crc32qi(crc, byte);
}
#elif defined(__aarch64__) && defined(__ARM_FEATURE_CRC32)
// The instructions are optional in ARMv8.0, but all servers have them (cmake/quorate_compiler.cmake).
#define QUORATE_CRC_TARGET

bool has_crc_instructions() { return true; }

std::uint64_t add_word(std::uint64_t crc, const char* word) {
  asm("crc32cx %w0, %w0, %x1" : "+r"(crc) : "r"(load<std::uint64_t>(word)));
  return crc;
}

std::uint32_t add_byte(std::uint32_t crc, unsigned char byte) {
  asm("crc32cb %w0, %w0, %w1" : "+r"(crc) : "r"(byte));
  return crc;
}
#endif

#ifdef QUORATE_CRC_TARGET
// The CRC instruction takes up to three cycles, but the processor can start one in each cycle. So the code computes the
// checksums of three parts in parallel.
constexpr std::size_t kPartLog2 = 7;
constexpr std::size_t kPartBytes = std::size_t{1} << kPartLog2;

std::uint64_t shift_by_part(std::uint64_t crc) { return kFastShifts[kPartLog2](crc); }

// The caller checks has_crc_instructions().
QUORATE_CRC_TARGET std::uint32_t crc32c_with_instructions(ByteView bytes, std::uint32_t seed) {
  std::uint64_t crc = ~seed;
  const char* at = bytes.data();
  std::size_t left = bytes.size();
  for (; left >= 3 * kPartBytes; at += 3 * kPartBytes, left -= 3 * kPartBytes) {
    std::uint64_t second = 0;
    std::uint64_t third = 0;
    for (const char* word = at; word < at + kPartBytes; word += 8) {
      crc = add_word(crc, word);
      second = add_word(second, word + kPartBytes);
      third = add_word(third, word + 2 * kPartBytes);
    }
    crc = shift_by_part(shift_by_part(crc) ^ second) ^ third;
  }
  for (; left >= 8; at += 8, left -= 8) {
    crc = add_word(crc, at);
  }
  auto narrow = static_cast<std::uint32_t>(crc);
  for (; left > 0; ++at, --left) {
    narrow = add_byte(narrow, static_cast<unsigned char>(*at));
  }
  return ~narrow;
}
#endif

}  // namespace

std::uint32_t crc32c_combine(std::uint32_t first, std::uint32_t second, std::uint32_t second_bytes) {
  for (; second_bytes != 0; second_bytes &= second_bytes - 1) {
    const auto n = static_cast<std::size_t>(std::countr_zero(second_bytes));
    first = n < kFastShifts.size() ? kFastShifts[n](first) : multiply(kShifts[n], first);
  }
  return first ^ second;
}

std::uint32_t crc32c_portable(ByteView bytes, std::uint32_t seed) {
  std::uint32_t crc = ~seed;
  const char* at = bytes.data();
  std::size_t left = bytes.size();
  for (; left >= 8; at += 8, left -= 8) {
    const std::uint64_t word = load<std::uint64_t>(at) ^ crc;
    crc = 0;
    for (std::size_t byte = 0; byte < 8; ++byte) {
      crc ^= kTables[7 - byte][(word >> (8 * byte)) & 0xFFU];
    }
  }
  for (; left > 0; ++at, --left) {
    crc = (crc >> 8) ^ kTables[0][(crc ^ static_cast<unsigned char>(*at)) & 0xFFU];
  }
  return ~crc;
}

std::uint32_t crc32c(ByteView bytes, std::uint32_t seed) {
#ifdef QUORATE_CRC_TARGET
  static const bool has_instruction = has_crc_instructions();
  if (has_instruction) {
    return crc32c_with_instructions(bytes, seed);
  }
#endif
  return crc32c_portable(bytes, seed);
}

}  // namespace quorate::codec
