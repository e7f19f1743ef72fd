#pragma once
// The number format of the streams that a state machine's save() and load() get.

#include <ios>
#include <limits>
#include <locale>

namespace quorate::library {

/// Sets the stream's locale and precision, so that all members format numbers identically and lose no digits.
inline void prepare_stream(std::ios& stream) {
  stream.imbue(std::locale::classic());
  stream.precision(std::numeric_limits<double>::max_digits10);
}

}  // namespace quorate::library
