#include "library/sim/field_check.h"

#include <algorithm>

namespace quorate::library::simulated {
namespace {

constexpr std::size_t kMaxObjectBytes = 4096;
constexpr std::uint32_t kChangesOfAField = 8;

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
    if (!unit.is_cleared && unit_of(after, i) != unit_of(before, i) && unit_of(after, i) != unit_of(fresh_, i) &&
        ++unit.changes == kChangesOfAField) {
      return "the field at byte " + std::to_string(i * unit_bytes_) +
             " of the state machine is not saved: apply() has changed it " + std::to_string(kChangesOfAField) +
             " times, and load() never sets it. If that is intended, set SimulateOptions::has_unsaved_fields";
    }
  }
  return std::nullopt;
}

}  // namespace quorate::library::simulated
