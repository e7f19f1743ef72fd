#pragma once
// Adapts TiKV's key spaces to src/backup. A record's value is the expiry time and the user's value. Blocking.

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "backup/catalog.h"
#include "backup/service.h"
#include "env/record_store.h"
#include "ranges/service/policy/options.h"
#include "ranges/store/request.h"
#include "server/members/new_member.h"

namespace quorate::ranges {

[[nodiscard]] backup::Service backup_service(KeySpaceKind kind);
/// `service` is the name of a backup_service().
[[nodiscard]] KeySpaceKind key_space_of(std::string_view service);

/// Receives the keys of a key space, in ascending order. Pair::ttl_s is the Unix time at which a key expires.
class BackupSink {
 public:
  virtual ~BackupSink() = default;
  /// Called first, in a transactional key space.
  [[nodiscard]] virtual Status set_timestamp(mvcc::Timestamp timestamp) = 0;
  [[nodiscard]] virtual Status begin_range(ByteView start, bool is_manual_split) = 0;
  [[nodiscard]] virtual Status add(std::span<const Pair> pairs) = 0;
  // Only in a raw key space, where a range is read again after a failure.
  virtual void end_range() = 0;
  /// Drops everything after the last end_range().
  [[nodiscard]] virtual Status drop_open_range() = 0;
};

/// Saves the keys that `read` gives to its sink. With a `parent`, stores only the keys that differ from it; an empty
/// record is a deletion.
[[nodiscard]] Result<backup::Part> save_key_space(const std::function<Status(BackupSink&)>& read,
                                                  backup::ObjectStore& store, const backup::Part& part,
                                                  const backup::Part* parent);

/// Writes the member's share of the keys with `prefix`, and returns its groups. The first is the range table, which
/// lacks the cluster's protocol.
[[nodiscard]] Result<std::vector<server::NewGroup>> restore_key_space(backup::ObjectStore& store,
                                                                      const backup::Part& part, ByteView prefix,
                                                                      const std::vector<NodeId>& voters, NodeId self,
                                                                      env::RecordStore& records);

}  // namespace quorate::ranges
