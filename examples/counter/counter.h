#pragma once
// The state of a replicated counter. counter.cc serves it, and ../counter-sim tests it.

#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/text.h"

inline std::int64_t number_in(std::string_view text) { return quorate::parse_number<std::int64_t>(text).value_or(0); }

/// The replicated state: this is all that a service needs.
struct Counter {
  std::int64_t count = 0;

  quorate::Buffer execute(quorate::ByteView command) {
    count += number_in(command);
    return save();
  }
  [[nodiscard]] quorate::Buffer read(quorate::ByteView /*query*/) const { return save(); }
  [[nodiscard]] quorate::Buffer save() const { return quorate::Buffer::copy_of(std::to_string(count)); }
  [[nodiscard]] bool load(quorate::ByteView saved) {
    count = number_in(saved);
    return !saved.empty();
  }
};
