#pragma once
// A fuzz target: a function that takes arbitrary bytes, plus valid seed inputs for libFuzzer.
//
// The current encoders generate the seeds, so they track format changes. A target fails on an assertion, a failed
// GoogleTest check, or a sanitizer report.

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/result.h"

namespace quorate::fuzz {

using Seeds = std::vector<std::string>;

/// A global of this type registers itself as a target.
struct Target {
  Target(std::string_view the_name, Seeds (*the_seeds)(), void (*the_run)(ByteView input));

  std::string_view name;
  Seeds (*seeds)();
  void (*run)(ByteView input);  ///< `input` is not empty
};

/// Splits an input into non-empty parts. Unlike a length prefix, a separator survives the insertion of bytes. Each
/// part is allocated separately, so that an out-of-bounds read is detected.
[[nodiscard]] std::vector<Buffer> split(ByteView input);
[[nodiscard]] std::string join(std::initializer_list<std::string> parts);

/// Writes a file in a directory that is removed when the program ends, and returns its path.
std::string write_file(std::string_view name, ByteView content);
/// The path of a directory that each call empties.
[[nodiscard]] std::string empty_directory();
[[nodiscard]] std::string read_file(const std::string& path);

[[nodiscard]] inline std::string text(ByteView bytes) { return std::string(bytes); }
[[nodiscard]] inline std::string text(const std::string& bytes) { return bytes; }
[[nodiscard]] inline std::string text(const Buffer& bytes) { return text(bytes.view()); }
[[nodiscard]] std::string text(const std::vector<Buffer>& parts);
/// Prefixes `bytes` with a one-byte selector.
[[nodiscard]] std::string tagged(unsigned tag, ByteView bytes);
[[nodiscard]] inline unsigned tag_of(ByteView input) { return static_cast<unsigned char>(input.front()); }

/// An error must not pass control characters from a file on to the terminal.
template <class Value>
void check_printable(const Result<Value>& result) {
  const auto is_printable = [](char c) { return c == '\n' || (c >= ' ' && c <= '~'); };
  QUORATE_ASSERT(result || std::ranges::all_of(result.error().text, is_printable), "an error is printable");
}

/// If `decode` accepts the input, it must also accept the re-encoded result, and a second round trip must give the same
/// bytes.
void check_round_trip(ByteView input, auto decode, auto encode) {
  const auto decoded = [&decode](const Buffer& bytes) {
    if constexpr (requires { decode(bytes.view()); }) {
      return decode(bytes.view());
    } else {
      return decode(bytes);
    }
  };
  const Buffer given = Buffer::copy_of(input);
  if (const auto first = decoded(given)) {
    const Buffer encoded = Buffer::adopt(text(encode(*first)));
    const auto second = decoded(encoded);
    QUORATE_ASSERT(second.has_value(), "what was decoded can be passed on");
    QUORATE_ASSERT(text(encode(*second)) == encoded.view(), "and stays the same");
  }
}

}  // namespace quorate::fuzz

/// check_round_trip() for functions that are overloaded or have default arguments.
#define QUORATE_ROUND_TRIP(input, decode, encode)                                        \
  ::quorate::fuzz::check_round_trip(                                                     \
      input, [](const auto& bytes) -> decltype(decode(bytes)) { return decode(bytes); }, \
      [](const auto& value) { return encode(value); })
