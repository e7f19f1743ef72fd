#pragma once
// Finds out which release the other members run, before this member migrates its data directory.
//
// It listens on the peer port in place of the node. A running member connects to it, and names its version in its
// hello. A member that also waits to migrate says so in its response to a members request.
//
// Invariants:
//   1. It sends no hello, so no peer records an incarnation. The old release can still start in this member's place.
//   2. Its first request to a peer is a plain members request, which every release answers without any effect.
// Its functions run the loop, and so block. The transport must be destroyed right after it, which frees the port.
// Format: docs/internals/formats/peer.md.

#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "consensus/contract/entry.h"
#include "env/posix/loop.h"
#include "net/peer/connection.h"
#include "net/peer/members_query.h"

namespace quorate::migration {

/// The cluster, as this member's data directory and settings describe it.
struct KnownCluster {
  ClusterId id;
  NodeId self;
  std::vector<NodeId> voters{};
  /// The peer URLs of the other members. A node may have several entries. Entries from the settings have no node id.
  std::vector<consensus::MemberUrls> urls{};
  /// The directory would record it if the cluster had reached kOldestVersion. So a peer of kOldestRelease is below
  /// that.
  bool records_version = false;
};

class Peers final : private env::AcceptEvents, private peer::ConnectionOwner {
 public:
  /// A member that runs a supported release.
  struct Upgraded {
    ClusterId cluster;    ///< a migration may have given it a new id
    std::string address;  ///< empty unless it waits to migrate
  };
  /// Returns the response to ask() on another member.
  using Responder = std::function<std::string(std::string_view question)>;
  /// Is told regularly which members are awaited.
  using Progress = std::function<void(const std::string& members)>;

  Peers(KnownCluster cluster, posix::EventLoop& loop, env::Transport& transport, Progress progress = {})
      : cluster_(std::move(cluster)), loop_(loop), transport_(transport), progress_(std::move(progress)) {}

  [[nodiscard]] Status listen(std::span<const std::string> addresses);

  /// Waits until the release of each running member is known, and until `is_enough` holds. Fails with
  /// ErrorCode::invalid as soon as a member turns out to run an unsupported release, or to use an unsupported version.
  [[nodiscard]] Status await(const std::function<bool()>& is_enough);
  /// True if a majority of the voters, which may include this member, runs a supported release in this cluster. The
  /// others can then never form a quorum with the old release.
  [[nodiscard]] bool has_upgraded_majority() const;

  [[nodiscard]] const KnownCluster& cluster() const { return cluster_; }
  [[nodiscard]] const std::map<NodeId, Upgraded>& upgraded() const { return upgraded_; }

  /// Lets members that wait to migrate exchange data. A question begins with `?`. The responder may be empty.
  void respond_with(Responder responder) { responder_ = std::move(responder); }
  /// Fails unless `node` still waits to migrate.
  [[nodiscard]] Result<std::string> ask(NodeId node, const std::string& question);

 private:
  [[nodiscard]] std::vector<peer::MembersQuery::Outcome> query(std::vector<std::string> addresses,
                                                               const std::string& question);
  /// Returns the members that run, but have not told their version.
  [[nodiscard]] std::vector<NodeId> query_all();
  [[nodiscard]] std::string describe(std::span<const NodeId> nodes) const;
  void run_for(Duration time);

  env::StreamEvents& on_accepted(std::unique_ptr<env::Stream> stream, std::string_view remote) override;
  void on_connected(peer::Connection& /*connection*/) override {}
  void on_bytes_received(peer::Connection& /*connection*/, std::size_t /*bytes*/) override {}
  void on_frame(peer::Connection& connection, peer::Frame& frame) override;
  void on_lost(peer::Connection& connection, const peer::Loss& /*loss*/) override { connection.close(); }
  void on_hello(const peer::Hello& hello);

  struct Accepted {
    std::unique_ptr<peer::Connection> connection;
    Instant deadline;
  };

  const KnownCluster cluster_;
  posix::EventLoop& loop_;
  env::Transport& transport_;
  const Progress progress_;
  Responder responder_;
  std::vector<Accepted> accepted_;
  std::map<NodeId, Upgraded> upgraded_;
  NodeId too_old_;  ///< a member whose hello had an unsupported version
  NodeId held_;     ///< a member of kOldestRelease that still uses an unsupported version
};

}  // namespace quorate::migration
