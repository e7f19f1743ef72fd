#pragma once
// The replicated znode tree as its frontends see it, on any node of its group. See connection_interface.h.
//
// Owned by `server` or `sim`, on the node's loop.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "group/state_machine/record_space.h"
#include "service/change_request.h"
#include "service/replicated_service.h"
#include "zookeeper/service/connection_interface.h"
#include "zookeeper/service/leadership_tracker.h"
#include "zookeeper/service/quota_report.h"
#include "zookeeper/service/znode_config.h"
#include "zookeeper/service/znode_report.h"

namespace quorate::zookeeper {

/// Statistics for ZooKeeper's four-letter words and metrics.
struct ZnodeStats {
  std::int64_t zxid = 0;  ///< the zxid of the last change applied on this node
  std::uint64_t nodes = 0;
  std::uint64_t ephemerals = 0;
  std::uint64_t sessions = 0;  ///< sessions on all servers
  std::uint64_t data_bytes = 0;
  std::uint64_t connections = 0;  ///< connections with an open session
  std::uint64_t watches = 0;
  DataWatchCounts data_watches;
  std::uint64_t pending = 0;  ///< pending requests
  /// Sizes of the commands that this node proposed as leader; a batch counts as its separate writes.
  SizeRange proposals;
  std::uint64_t proposed = 0;          ///< the number of commands measured in `proposals`
  std::uint64_t expired_sessions = 0;  ///< sessions that this node has expired as leader
  std::uint64_t sent_snapshots = 0;    ///< snapshots sent to members that were far behind
  LeadershipStats leadership;
  SavedState saved;
  WatcherCounts watchers;  ///< counts the events for this node's clients
  bool is_leader = false;
  bool has_leader = false;
  bool is_serving = false;    ///< has a leader, has caught up, and accepts new clients
  bool is_read_only = false;  ///< has no leader, but accepts read-only clients
  bool lacks_votes = false;   ///< this member is still waiting to become a voter in some group
};

class ZnodeService : public service::ReplicatedService {
 public:
  /// Creates the service. Its settings come from `config`; `context.config` is ignored.
  [[nodiscard]] static std::unique_ptr<ZnodeService> make(const ZnodeConfig& config,
                                                          const service::GroupContext& context);

  /// Opens a session or resumes one for `client`, which must stay valid until on_closed() or close(). Never calls
  /// `client` synchronously. `identities`: see ZnodeConnection::set_identities().
  virtual ZnodeConnection& connect(const ZnodeConnect& request, std::vector<tree::Identity> identities,
                                   ZnodeClient& client) = 0;

  // For tools, which have no session (tree::ToolCommand).
  /// Proposes `command`; may be called on any node. The response contains the reply, and its revision is the command's
  /// log index. After a timeout, the command may still be applied.
  virtual Ticket propose(Buffer command, Instant deadline, service::ResponseCallback to) = 0;
  /// Serves `query` as a linearizable read. The response's revision is the applied index.
  virtual Ticket read(Buffer query, Instant deadline, service::ResponseCallback to) = 0;

  [[nodiscard]] virtual ZnodeStats stats() const = 0;

  /// Gives `to` a consistent view of the tree's records, for a backup. See group::Replica::pin_records().
  virtual void pin_records(Callback<group::PinnedRecords> to) = 0;
  /// Where the tree's records are now. A snapshot changes it.
  [[nodiscard]] virtual group::RecordSpace record_space() const = 0;
  /// True if a client with these identities has all permissions on the root.
  [[nodiscard]] virtual bool has_root(const std::vector<tree::Identity>& identities) const = 0;
  /// The data of a node, regardless of its ACL. Nothing if there is no such node, or its data is null.
  [[nodiscard]] virtual std::optional<std::string> data_of(ByteView path) const = 0;

  // Reports for operators. They copy all their data, so they are slow if there is much of it.
  /// The sessions of all servers, by id.
  [[nodiscard]] virtual std::vector<ZnodeSessionReport> report_sessions() const = 0;
  /// The quotas by top-level node. Empty while a transaction is partly applied.
  [[nodiscard]] virtual std::map<std::string, QuotaReport> report_quotas() const = 0;
  /// The next slice of this server's watches. As in ZooKeeper, watches that are only for children are left out.
  [[nodiscard]] virtual ZnodeListSlice list_watches(ZnodeListCursor& cursor) const = 0;
  /// The next slice of the ephemeral nodes of all sessions.
  [[nodiscard]] virtual ZnodeListSlice list_ephemerals(ZnodeListCursor& cursor) const = 0;
  /// Describes a node as an unauthenticated client from any address would see it, with the first `max` children after
  /// the name `after`. Returns nullopt while a transaction is partly applied; retry in that case.
  [[nodiscard]] virtual std::optional<ZnodeNodeReport> report_node(ByteView path, ByteView after,
                                                                   std::size_t max) const = 0;
};

}  // namespace quorate::zookeeper
