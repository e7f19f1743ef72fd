#pragma once
// Declares trace points as an enumeration, and makes their names at compile time: a prefix, then the enumerator. The
// simulator counts trace points by name.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

/// Declares the enumeration `Enum` of trace points. The enumerators must not have explicit values, and no comma may
/// follow the last one.
#define QUORATE_TRACE_POINTS(Enum, ...)           \
  enum class Enum : std::uint8_t { __VA_ARGS__ }; \
  [[nodiscard]] constexpr std::string_view enumerators_of(Enum) { return #__VA_ARGS__ ","; }

namespace quorate::consensus {

template <class Enum>
inline constexpr auto kTracePointCount = static_cast<std::size_t>(std::ranges::count(enumerators_of(Enum()), ','));

/// All names in one array, each terminated by a zero byte.
template <const std::string_view& kPrefix, class Enum>
inline constexpr auto kTraceText = [] {
  std::array<char, enumerators_of(Enum()).size() + kTracePointCount<Enum> * kPrefix.size()> text{};
  std::size_t size = 0;
  for (const char letter : enumerators_of(Enum())) {
    if (letter == ' ') {
      continue;
    }
    if (size == 0 || text[size - 1] == '\0') {
      for (const char first : kPrefix) {
        text[size++] = first;
      }
    }
    text[size++] = letter == ',' ? '\0' : letter;
  }
  return text;
}();

/// The names of the trace points, in the order of the enumerators.
template <const std::string_view& kPrefix, class Enum>
inline constexpr auto kTraceNames = [] {
  std::array<std::string_view, kTracePointCount<Enum>> names{};
  std::size_t begin = 0;
  for (std::string_view& name : names) {
    name = kTraceText<kPrefix, Enum>.data() + begin;
    begin += name.size() + 1;
  }
  return names;
}();

template <const std::string_view& kPrefix, class Enum>
[[nodiscard]] constexpr std::string_view trace_name(Enum point) {
  return kTraceNames<kPrefix, Enum>[static_cast<std::size_t>(point)];
}

}  // namespace quorate::consensus
