#pragma once
// The switch between the mutants of one build. `run` includes this file in its copies of the sources.
//
// QUORATE_MUTANT names the active mutant. If there is none, each mutant that would have changed a condition appends its
// name to the file QUORATE_MUTANTS_REACHED, once per process.

#pragma GCC system_header  // compare() also gets a signed constant with an unsigned value

#include <cstdio>
#include <cstdlib>
#include <cstring>

namespace quorate::mutants {

[[gnu::noinline]] inline bool report_reached(const char* name) {
  if (const char* const active = std::getenv("QUORATE_MUTANT")) return std::strcmp(active, name) == 0;
  if (const char* const path = std::getenv("QUORATE_MUTANTS_REACHED")) {
    std::FILE* const file = std::fopen(path, "a");
    if (file == nullptr || std::fputs(name, file) < 0 || std::fclose(file) != 0) std::abort();
  }
  return false;
}

template <unsigned kId>
[[gnu::noinline]] bool is_active(const char* name) {
  static const bool answer = report_reached(name);
  return answer;
}

/// The value of a condition: `mutated` if this mutant is active, otherwise `original`.
template <unsigned kId>
constexpr bool choose(const char* name, bool mutated, bool original) {
  if consteval {
    return original;
  }
  return original != mutated && is_active<kId>(name) ? mutated : original;
}

/// Compares with `order`, which is one of <, <=, > and >=. The mutant differs if both sides are equal.
template <unsigned kId>
constexpr bool compare(const char* name, const char* order, const auto& left, const auto& right) {
  if (left < right) return order[0] == '<';
  if (right < left) return order[0] == '>';
  return choose<kId>(name, order[1] != '=', order[1] == '=');
}

}  // namespace quorate::mutants
