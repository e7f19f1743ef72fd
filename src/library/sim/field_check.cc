#include "library/sim/field_check.h"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <cstring>

namespace quorate::library::simulated {
namespace {

constexpr std::size_t kMaxObjectBytes = 4096;
constexpr std::uint32_t kChangesOfAField = 8;
/// With more digits, bytes that are no `double` could look like a rounded one by chance.
constexpr int kMaxRoundedDigits = 12;

double double_at(std::string_view bytes, std::size_t offset) {
  double value = 0;
  std::memcpy(&value, bytes.data() + offset, sizeof value);
  return value;
}

std::string with_digits(double value, int digits) {
  char text[32];
  std::snprintf(text, sizeof text, "%.*g", digits, value);
  return text;
}

}  // namespace

FieldCheck::FieldCheck(std::size_t object_bytes, bool has_padding)
    : bytes_(std::min(object_bytes, kMaxObjectBytes)),
      unit_bytes_(has_padding ? 8 : 1),
      units_((bytes_ + unit_bytes_ - 1) / unit_bytes_) {}

std::string FieldCheck::bytes_of(const void* object) const { return {static_cast<const char*>(object), bytes_}; }

void FieldCheck::on_loaded(std::string_view fresh, std::string_view loaded) {
  if (fresh_.empty()) {
    fresh_ = fresh;
  }
  for (std::size_t i = 0; i < units_.size(); ++i) {
    Unit& unit = units_[i];
    unit.is_cleared =
        unit.is_cleared || unit_of(fresh, i) != unit_of(fresh_, i) || unit_of(fresh, i) != unit_of(loaded, i);
  }
}

std::optional<std::string> FieldCheck::on_applied(std::string_view before, std::string_view after) {
  for (std::size_t i = 0; i < units_.size(); ++i) {
    Unit& unit = units_[i];
    const bool has_new_value =
        !unit.is_cleared && unit_of(after, i) != unit_of(before, i) && unit_of(after, i) != unit_of(fresh_, i);
    if (has_new_value && ++unit.changes == kChangesOfAField) {
      return "the field at byte " + std::to_string(i * unit_bytes_) +
             " of the state machine is not saved: apply() has changed it " + std::to_string(kChangesOfAField) +
             " times, and load() never sets it";
    }
  }
  return std::nullopt;
}

std::optional<std::string> FieldCheck::find_rounded(std::string_view original, std::string_view loaded) const {
  for (std::size_t offset = 0; offset + sizeof(double) <= bytes_; offset += sizeof(double)) {
    const double exact = double_at(original, offset);
    const double restored = double_at(loaded, offset);
    // Pointers and most integers are subnormal. Zeros in the low half may be padding before a field of four bytes.
    if (exact == restored || !std::isnormal(exact) || !std::isnormal(restored) ||
        loaded.substr(offset, 4) == std::string(4, '\0')) {
      continue;
    }
    for (int digits = 1; digits <= kMaxRoundedDigits; ++digits) {
      if (const std::string rounded = with_digits(exact, digits); std::strtod(rounded.c_str(), nullptr) == restored) {
        return "the double at byte " + std::to_string(offset) + " of the state machine is " + with_digits(exact, 17) +
               ", but " + rounded + " after save() and load()";
      }
    }
  }
  return std::nullopt;
}

}  // namespace quorate::library::simulated
