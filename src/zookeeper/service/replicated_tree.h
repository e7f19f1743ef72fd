#pragma once
// Connects the znode store to the request engine, which replicates it. Client connections are handled elsewhere. It
// tells the engine how to expire sessions, and supplies the leader's settings (tree::LeaderFlags). It also serves the
// commands and queries of operator tools (ZnodeService::propose() and read()).
//
// Owned by the service, on the loop.

#include <cstdint>
#include <optional>
#include <vector>

#include "service/engine/request_engine.h"
#include "service/serving/serving_mode.h"
#include "zookeeper/service/leadership_tracker.h"
#include "zookeeper/service/znode_service.h"
#include "zookeeper/tree/store.h"

namespace quorate::zookeeper {

class ReplicatedTree final : private service::ServiceState {
 public:
  /// `group_changed` is called when this node becomes the leader or loses its leader, or the membership changes.
  /// `serving_tick`: see ServiceState::on_serving_tick().
  ReplicatedTree(const ZnodeConfig& config, const service::GroupContext& context, tree::StoreObserver& observer,
                 Callback<> group_changed, Callback<> serving_tick);

  void attach(group::Replica& replica);
  [[nodiscard]] const ZnodeConfig& config() const { return config_; }
  [[nodiscard]] service::EngineContext& context() { return context_; }
  [[nodiscard]] const service::EngineContext& context() const { return context_; }
  [[nodiscard]] service::RequestEngine& engine() { return engine_; }
  [[nodiscard]] const service::RequestEngine& engine() const { return engine_; }
  [[nodiscard]] tree::Store& store() { return store_; }
  [[nodiscard]] const tree::Store& store() const { return store_; }
  [[nodiscard]] Instant now() const { return context_.clock.now(); }

  /// True while this member is waiting to become a voter in some group.
  [[nodiscard]] bool lacks_votes() const;
  /// True if there has been no leader for long enough to accept read-only clients.
  [[nodiscard]] bool is_read_only() const { return mode() == service::ServingMode::read_only; }
  /// The statistics, except for those of connections and watches.
  [[nodiscard]] ZnodeStats stats() const;

  /// Updates the leader's commit statistics, so that each write in a batch counts as a commit. Call it for each applied
  /// write, whichever node proposed it.
  void count_reply(const tree::Reply& reply) {
    additional_commits_ += !reply.is_last && context_.leadership.is_leader() ? 1 : 0;
  }
  /// Responds to a tool command or an internal command, if it came from this node.
  void respond_to_tool(const group::RequestOrigin& origin, const tree::Reply& reply);
  /// Serves the paused queries. Call it when the store has finished applying a transaction.
  void resume_queries();
  /// Records that the tree is durable in the storage engine up to `zxid`.
  void on_saved(std::int64_t zxid);

 private:
  [[nodiscard]] service::ServingMode mode() const;

  // ServiceState
  [[nodiscard]] std::int64_t revision() const override { return static_cast<std::int64_t>(store_.applied().value()); }
  void serve(service::Request& read) override;
  [[nodiscard]] std::optional<Version> first_version_of(std::uint8_t kind, ByteView /*request*/) const override {
    return tree::first_version_of(kind);
  }
  /// This service applies backpressure itself (ClientWrites::is_busy()). A refused write would close the connection,
  /// because ZooKeeper clients do not expect a "try again" error.
  [[nodiscard]] bool slows_clients() const override { return true; }
  [[nodiscard]] std::uint64_t decide(std::uint8_t kind, ByteView request) const override;
  void on_group_changed() override;
  void on_serving_tick() override { serving_tick_(); }
  [[nodiscard]] std::vector<service::Expiring> expiring() const override;
  [[nodiscard]] std::optional<std::int64_t> id_in(ByteView question) const override {
    return tree::session_of(question);
  }
  [[nodiscard]] Buffer describe(const service::Request& question, std::int64_t id,
                                const service::LeaseExpiryTimes::View& times) const override;
  [[nodiscard]] InternalCommand revoke_command(std::int64_t id) const override;
  [[nodiscard]] std::uint8_t checkpoint_kind() const override {
    return std::to_underlying(tree::CommandKind::checkpoint);
  }

  void count_proposal(std::uint8_t kind, ByteView request) const;

  const ZnodeConfig config_;
  service::EngineContext context_;
  service::RequestEngine engine_;
  tree::Store store_;
  const Callback<> group_changed_;
  const Callback<> serving_tick_;
  std::vector<Ticket> paused_queries_;
  Instant attached_;  ///< when the service started
  // For stats().
  mutable SizeRange proposals_;  ///< sizes of the proposed writes; recorded in decide(), on the leader
  mutable std::uint64_t proposed_ = 0;
  std::uint64_t additional_commits_ = 0;  ///< batched writes applied while leader, not counting each batch's first
  LeadershipTracker leadership_tracker_{Instant()};
  SavedState saved_;
};

}  // namespace quorate::zookeeper
