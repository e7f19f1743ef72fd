#pragma once
// One event in the history of a key or znode, and the function with which a product's adapter finds them in a command.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "group/state_machine/offline_state.h"

namespace quorate::backup {

/// The keys with a prefix, or the znodes of a subtree, as for group::OfflineState::list().
struct KeyScope {
  std::string key{};
  bool is_exact = false;  ///< only `key` itself
};

struct KeyEvent {
  enum class Kind : std::uint8_t {
    existed,  ///< not a change: the key's state when the history begins
    created,
    changed,
    deleted,
  };

  Kind kind = Kind::existed;
  std::string key{};
  std::optional<std::string> value{};  ///< after the event
  std::int64_t version = 0;            ///< the revision or zxid; 0: unknown
  std::string_view detail{};           ///< a literal, such as "lease expired"; empty for a plain write
  std::int64_t time_ms = 0;            ///< 0: the change is not in the archived log
  std::string user{};                  ///< empty: unknown, or no client has sent the command
};

using ReportEvent = std::function<void(KeyEvent event)>;

/// Applies a command like apply_entry(), and reports its changes in `scope`, in order, without their time and user.
/// `state` is from the same adapter's Service::make_state.
using TraceCommand = Status (*)(group::OfflineState& state, EntryId id, const Buffer& command, const KeyScope& scope,
                                const ReportEvent& report);

}  // namespace quorate::backup
