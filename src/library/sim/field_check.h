#pragma once
// Finds a field that a state machine does not save, even if no reply and no saved state depends on it. It looks for
// bytes of the object that `apply` keeps changing, and that `load` never sets.
//
// A numeric field that is saved is never reported: whenever its value differs from a new object's, `load` sets it.
// Bytes that differ between two new objects are ignored, because they are addresses or were never initialized. And a
// few changes are not enough, because a container's capacity also changes a few times.
// One instance for each state machine class in a run.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::library::simulated {

class FieldCheck {
 public:
  /// Padding may hold anything. So an object with padding is compared in units of 8 bytes, each of which contains part
  /// of a field.
  FieldCheck(std::size_t object_bytes, bool has_padding);

  /// The bytes that are checked; only a prefix of a large object.
  [[nodiscard]] std::string bytes_of(const void* object) const;
  /// `fresh` and `loaded` are the bytes of a new object before and after `load`. The object must have been created
  /// while the object of the previous call still existed.
  void on_loaded(std::string_view fresh, std::string_view loaded);
  /// Call it after on_loaded() for the state `after`. Returns a description of the field, if one is found.
  [[nodiscard]] std::optional<std::string> on_applied(std::string_view before, std::string_view after);

 private:
  struct Unit {
    bool is_cleared = false;  ///< not a suspect: `load` has set these bytes, or they differ between new objects
    std::uint32_t changes = 0;
  };

  [[nodiscard]] std::string_view unit_of(std::string_view bytes, std::size_t number) const {
    return bytes.substr(number * unit_bytes_, unit_bytes_);
  }

  const std::size_t bytes_;
  const std::size_t unit_bytes_;
  std::vector<Unit> units_;
  std::string fresh_;
};

}  // namespace quorate::library::simulated
