#pragma once
// The names of connections and calls that two threads share.
//
// Either side may end a connection or a call while messages about it are on their way. Such a message then names an
// old generation of its slot, and finds nothing.

#include <cstdint>
#include <deque>
#include <vector>

namespace quorate::threads {

struct Id {
  std::uint32_t slot = 0;
  std::uint32_t generation = 0;
};

/// Allocates ids. Only the client thread does that.
class IdPool {
 public:
  [[nodiscard]] Id take() {
    if (free_.empty()) {
      return {.slot = slots_++};
    }
    const Id id = free_.back();
    free_.pop_back();
    return id;
  }
  void give_back(Id id) { free_.push_back({id.slot, id.generation + 1}); }

 private:
  std::vector<Id> free_;
  std::uint32_t slots_ = 0;
};

/// One value for each open id. Values never move, and are reused: close() does not destroy or reset them.
template <class Value>
class IdTable {
 public:
  Value& open(Id id) {
    if (slots_.size() <= id.slot) {
      slots_.resize(std::size_t{id.slot} + 1);
    }
    Slot& slot = slots_[id.slot];
    slot.generation = id.generation;
    slot.is_open = true;
    return slot.value;
  }
  /// Null if the id is not open.
  [[nodiscard]] Value* find(Id id) {
    Slot* const slot = id.slot < slots_.size() ? &slots_[id.slot] : nullptr;
    return slot != nullptr && slot->is_open && slot->generation == id.generation ? &slot->value : nullptr;
  }
  /// The id must be open.
  void close(Id id) { slots_[id.slot].is_open = false; }

  template <class Visit>
  void for_each(Visit visit) {
    for (Slot& slot : slots_) {
      if (slot.is_open) {
        visit(slot.value);
      }
    }
  }

 private:
  struct Slot {
    std::uint32_t generation = 0;
    bool is_open = false;
    Value value{};
  };
  std::deque<Slot> slots_;
};

}  // namespace quorate::threads
