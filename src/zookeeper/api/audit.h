#pragma once
// ZooKeeper's audit records: one for each znode of a write. The field names follow
// https://zookeeper.apache.org/doc/current/zookeeperAuditLogs.html
//
// Owned by the service's configuration, on the loop.

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "service/audit/audit.h"
#include "zookeeper/service/audit/audited_write.h"

namespace quorate::zookeeper {

class AuditFormatter {
 public:
  explicit AuditFormatter(service::AuditSink sink) : sink_(std::move(sink)) {}

  /// Omits the empty fields, and adds the zxid. No record has a password, or a hash of one.
  void operator()(const AuditedWrite& write);

 private:
  /// True if this write's first record must name all of a long list of identities.
  [[nodiscard]] bool is_full_list_due(const AuditedWrite& write);

  service::AuditSink sink_;
  std::map<std::pair<std::int64_t, std::string>, std::uint64_t> writes_;  ///< by session and long list of identities
};

}  // namespace quorate::zookeeper
