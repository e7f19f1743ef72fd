#pragma once
// A replica's state at one log index, for the consistency check (src/node/consistency/README.md).
//
//   awaits_entry --StateMachine::open_view()--> awaits_records or awaits_digest --> ready;   any stage --> lost
//
// Invariant: a lost view is not read, so `name_of` may refer to the state machine.
// Owned by its reader, on the loop. The replica and the state machine hold weak pointers.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/bytes.h"
#include "base/callback.h"
#include "base/ids.h"
#include "env/record_store.h"

namespace quorate::group {

struct StateView {
  enum class Stage : std::uint8_t {
    awaits_entry,    ///< the entry at `index` is not applied yet
    awaits_records,  ///< the record store has not reached `index` yet
    awaits_digest,   ///< the state machine computes `digest`
    ready,
    lost,  ///< the replica has passed `index`, has installed a snapshot, or has stopped
  };

  LogIndex index{};
  Callback<> on_changed{};  ///< must not call the replica, or destroy the view
  Stage stage = Stage::awaits_entry;

  /// Set by a state machine that keeps its state in records. Returns a record's name for operators, or nothing if
  /// healthy replicas may differ in this record. It may also shorten `value` to the part that must be equal. `key` is
  /// not empty, and is without the prefix of the record space.
  std::function<std::string(ByteView key, ByteView& value)> name_of{};
  std::shared_ptr<env::RecordCursor> records{};
  /// Any other state machine sets this, and then calls advance().
  std::uint64_t digest = 0;

  void advance(Stage next) {
    if (stage != Stage::lost) {
      stage = next;
      on_changed();
    }
  }
};

}  // namespace quorate::group
