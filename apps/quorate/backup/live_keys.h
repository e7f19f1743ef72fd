#pragma once
// Reads and writes the keys or znodes of a running cluster, as an ordinary client with its permissions. Blocking.

#include <memory>
#include <optional>
#include <string>

#include "backup/member_client.h"
#include "group/state_machine/offline_state.h"

namespace quorate::backup_cli {

using MaybeItem = std::optional<group::Item>;

class LiveKeys {
 public:
  virtual ~LiveKeys() = default;
  [[nodiscard]] virtual Result<MaybeItem> read(const std::string& key) = 0;
  /// `current` is the result of the last read(). Fails with ErrorCode::busy if the key has changed since, and with
  /// ErrorCode::io if other keys would fail too.
  [[nodiscard]] virtual Status replace(const std::string& key, const MaybeItem& current, const MaybeItem& wanted) = 0;
};

[[nodiscard]] std::unique_ptr<LiveKeys> live_etcd_keys(MemberClient& members, std::size_t member);
[[nodiscard]] std::unique_ptr<LiveKeys> live_znodes(const Options& options);

}  // namespace quorate::backup_cli
