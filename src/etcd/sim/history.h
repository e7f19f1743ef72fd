#pragma once
// The requests of all clients in a run with their responses: the input of the checkers.
//
// The changelog has all changes by revision, as the replicas applied them. All replicas must agree, or the run has
// already failed. A client operation has start and end times in virtual time, and an outcome if that is known.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "etcd/sim/requests.h"
#include "etcd/store/store.h"

namespace quorate::sim {

enum class OperationKind : std::uint8_t {
  put,
  erase,
  compare_and_put,
  range,  ///< a linearizable read
  serializable_range,
  past_range,  ///< a read at an explicit revision
  lease_grant,
  lease_revoke,
  lease_keep_alive,
  compact,
};

enum class OperationOutcome : std::uint8_t {
  ok,
  refused,  ///< guaranteed to have no effect
  unknown,  ///< may have taken effect, or may do so later
};

struct Operation {
  std::uint32_t client = 0;
  std::uint32_t node = 0;  ///< the node that got the request
  OperationKind kind = OperationKind::put;
  OperationOutcome outcome = OperationOutcome::unknown;
  Instant invoked{};
  Instant returned{};  ///< set if the outcome is ok or refused
  std::string key;
  std::string end;    ///< the range end of a range or delete
  std::string value;  ///< unique among all writes of a run
  std::string other;  ///< second key of a compare_and_put
  /// Depending on the kind: the expected mod_revision, the requested revision, or the lease id. For a delete, 1
  /// requests the previous values.
  std::int64_t argument = 0;
  std::int64_t revision = 0;  ///< the revision in the response header
  ResponseFields response;
};

/// One change of one key.
struct Change {
  bool is_erase = false;
  std::string key;
  std::string value;
  std::int64_t create_revision = 0;
  std::int64_t version = 0;
  std::int64_t lease = 0;
  friend bool operator==(const Change&, const Change&) = default;
};

/// Converts an event that a replica applied or a watcher received into a Change. For a delete, only the key is kept.
[[nodiscard]] Change change_of(const etcd::store::Event& event);

/// Everything that happened at one revision, in sub-revision order.
using Changes = std::vector<Change>;

/// The events that one watcher received, starting at revision `from`, until the watch was cancelled, the node
/// died, or the run ended.
struct WatchRecord {
  std::uint32_t client = 0;
  std::uint32_t node = 0;
  std::string key;
  std::string end;
  std::int64_t from = 0;  ///< the first revision that the watcher must get
  bool prev_kv = false;
  bool no_put = false;
  bool no_delete = false;
  struct ReceivedEvent {
    std::int64_t revision = 0;
    Change change;
    std::optional<KeyValue> previous{};
    bool is_previous_compacted = false;  ///< the node had compacted the revision before, so `previous` may be missing
  };
  std::vector<ReceivedEvent> reported;
  /// Progress notifications, as (number of events received before it, revision that it promised).
  std::vector<std::pair<std::size_t, std::int64_t>> progress;
  bool compacted = false;  ///< ended by a compaction, which is legal
  std::int64_t compact_revision = 0;
  bool alive_at_end = false;  ///< the watch lasted until the end of the run, so it must have received every event
};

/// A revision that a member showed to a watching client.
struct ShownRevision {
  std::uint32_t node = 0;
  std::uint32_t client = 0;
  Instant at{};
  std::int64_t revision = 0;
};

/// One group's history.
struct History {
  /// The clients write only keys with this prefix. Other keys in the changelog belong to other workloads.
  std::string key_prefix;
  std::vector<Operation> operations;
  std::map<std::int64_t, Changes> changelog;  ///< by revision; the first write of a store is revision 2
  /// For each revision, the virtual time at which the first replica applied it.
  std::map<std::int64_t, Instant> applied_at;
  std::vector<WatchRecord> watches;
  std::vector<ShownRevision> shown_to_watchers;
  Instant ended{};  ///< end of the run
};

/// Returns the part of `history` that remains if all revisions after `revision` are lost, as in a restore from a
/// backup. Operations at later revisions are removed.
[[nodiscard]] History history_until(const History& history, std::int64_t revision);

/// True if `key` lies in [from, end), with the semantics of etcd's range_end.
[[nodiscard]] bool in_range(std::string_view key, std::string_view from, std::string_view end);

}  // namespace quorate::sim
