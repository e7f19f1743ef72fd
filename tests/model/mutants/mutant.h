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

/// The value of a condition: `mutated` if this mutant is active, otherwise `original`.
template <unsigned kId>
bool choose(const char* name, bool original, bool mutated) {
  if (original == mutated) return original;
  static const bool is_active = [name] {
    if (const char* const active = std::getenv("QUORATE_MUTANT")) return std::strcmp(active, name) == 0;
    if (const char* const path = std::getenv("QUORATE_MUTANTS_REACHED")) {
      std::FILE* const file = std::fopen(path, "a");
      if (file == nullptr || std::fputs(name, file) < 0 || std::fclose(file) != 0) std::abort();
    }
    return false;
  }();
  return is_active ? mutated : original;
}

/// `low < high` if `is_strict`, otherwise `low <= high`. The mutant is the other one.
template <unsigned kId>
bool compare(const char* name, const auto& low, const auto& high, bool is_strict) {
  const bool less = low < high;
  const bool at_most = !(high < low);
  return is_strict ? choose<kId>(name, less, at_most) : choose<kId>(name, at_most, less);
}

}  // namespace quorate::mutants
