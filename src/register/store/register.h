#pragma once
// A register of write-once keys. Each key is one cell of a protocol without a log. It is decided once and never
// changes.
//
// Invariants:
//   1. A key's value never changes. A second, different value means that an acceptor broke its promise, and stops the
//      node.
//   2. The register contains exactly the values that its core has decided.
// A decided key is never deleted, so disk and memory use grow with the number of keys. In the WAL, the cells of old
// segments are copied to the newest segment. In memory, this class holds one more reference to each value. Owned by the
// service, on the loop.

#include <cstddef>
#include <map>
#include <optional>
#include <string>

#include "group/state_machine/cell_state_machine.h"

namespace quorate::write_once {

/// Receives decisions as soon as this replica knows them. The same key may be reported several times.
class RegisterObserver {
 public:
  virtual ~RegisterObserver() = default;
  virtual void on_decided(const Buffer& key, const Buffer& value) = 0;
};

class Register final : public group::CellStateMachine {
 public:
  explicit Register(RegisterObserver& observer) : observer_(observer) {}

  /// Returns the key's value if this node has learned it. Otherwise returns nullopt, although the key may be decided on
  /// other nodes.
  [[nodiscard]] std::optional<Buffer> find(ByteView key) const;
  [[nodiscard]] std::size_t size() const { return values_.size(); }
  /// Calls `visit(key, value)` in key order.
  template <class Visit>
  void for_each(Visit visit) const {
    for (const auto& [key, value] : values_) {
      visit(key, value);
    }
  }

  void decide(const Buffer& key, const Buffer& value) override;

 private:
  RegisterObserver& observer_;
  std::map<std::string, Buffer, std::less<>> values_;
};

}  // namespace quorate::write_once
