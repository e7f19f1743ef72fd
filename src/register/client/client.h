#pragma once
// The client library for a register of write-once keys (docs/library/register.md). `quorate paxos` uses it.
//
//   write_once::RegisterClient keys({"10.0.0.1:2379", "10.0.0.2:2379", "10.0.0.3:2379"});
//   Result<write_once::Decision> colour = keys.propose("colour", "red");   // blocks until a majority has decided
//   if (colour && !colour->is_yours) { ... colour->value is the value that another client proposed ... }
//
// Invariants:
//   1. A decided key keeps its value forever, for every client.
//   2. The endpoints are tried in order until one responds, starting with the last one that did. Retrying a request is
//      safe.
// Blocking; not thread-safe. Wire format: proto/quorate/register.proto.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "net/client/failover_client.h"

namespace quorate::write_once {

struct Decision {
  std::string value;
  bool is_yours = false;  ///< the decided value equals the proposed one, even if another client proposed it too
};

class RegisterClient {
 public:
  static constexpr Duration kTimeout = std::chrono::seconds(10);

  /// `endpoints`: the nodes' client addresses, "host:port". `timeout`: the timeout of each call to one node.
  explicit RegisterClient(std::vector<std::string> endpoints, Duration timeout = kTimeout);

  /// Proposes `value` for `key` and returns the decided value, which may differ. A key has 1 to 4,096 bytes and must
  /// not begin with a zero byte. A value is limited by the nodes' --max-request-bytes (1.5 MiB).
  /// Fails with ErrorCode::invalid if there is no endpoint or an address is invalid, and with Error::is_io() if no node
  /// responded or all rejected the request. The value may still be chosen later.
  [[nodiscard]] Result<Decision> propose(std::string_view key, std::string_view value);

  /// Returns the value of `key`, or nullopt if it was undecided when a majority was queried. An unfinished proposal is
  /// completed first. Errors are the same as for propose().
  [[nodiscard]] Result<std::optional<std::string>> learn(std::string_view key);

 private:
  client::FailoverClient nodes_;
};

}  // namespace quorate::write_once
