#pragma once
// Finds a field that a state machine does not save, even if no reply and no saved state depends on it. It looks for
// bytes of the object that `apply` keeps changing, and that `load` never sets.
//
// A numeric field that is saved is never reported: whenever its value differs from a new object's, `load` sets it.
// Bytes that differ between two new objects are ignored, because they are addresses or were never initialized. Bytes
// that change only a few times are ignored too, because a container's capacity behaves that way.
//
// It also finds a `double` that `save` rounds, long before the error grows into a reply.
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
  /// Padding bytes may hold anything, so they must not be compared on their own. An object with padding is therefore
  /// compared in units of 8 bytes, since every such unit contains at least part of a real field.
  FieldCheck(std::size_t object_bytes, bool has_padding);

  /// The bytes that are checked; only a prefix of a large object.
  [[nodiscard]] std::string bytes_of(const void* object) const;
  /// `fresh` and `loaded` are the bytes of a new state machine object before and after `load`. Create that object
  /// while the one from the previous on_loaded() still exists, so that the pointers in the two objects differ.
  void on_loaded(std::string_view fresh, std::string_view loaded);
  /// Compares the object's bytes before and after `apply`, and describes an unsaved field if it finds one. Requires a
  /// prior on_loaded() call for a second object, loaded from the state that was saved after this `apply`.
  [[nodiscard]] std::optional<std::string> on_applied(std::string_view before, std::string_view after);
  /// Describes a `double` in `original` whose value in `loaded` is rounded to fewer decimal digits, if there is one.
  [[nodiscard]] std::optional<std::string> find_rounded(std::string_view original, std::string_view loaded) const;

 private:
  struct Unit {
    /// True if these bytes cannot be a field that the user forgot to save: the user's `load` has set them, or they
    /// differ between two newly constructed state machines.
    bool is_cleared = false;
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
