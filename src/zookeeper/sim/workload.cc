#include "zookeeper/sim/workload.h"

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "simulator/runs/time_skips.h"
#include "zookeeper/sim/client.h"
#include "zookeeper/sim/model_client.h"
#include "zookeeper/sim/requests.h"
#include "zookeeper/sim/stalled_session.h"
#include "zookeeper/sim/tree_service.h"

namespace quorate::sim {
namespace {

constexpr Duration kZnodeSafetyPhase = std::chrono::seconds(5);
constexpr int kZnodeBackups = 8;  ///< in each run that takes backups

/// A client that opens a session, sends one request, and disconnects.
class OneRequest final : public zookeeper::ZnodeClient {
 public:
  /// Blocking. Returns the response's error code; nullopt if the connection ended first.
  std::optional<zookeeper::tree::ErrorCode> send(Cluster& cluster, Server& member, zookeeper::tree::Operation operation,
                                                 const std::string& body) {
    const Duration limit = 10 * cluster.election_timeout();
    zookeeper::ZnodeConnection& connection = tree_of(member).connect({.timeout_ms = 1000, .password = {}}, {}, *this);
    const auto is_open = [&, process = member.process()] { return !is_closed_ && member.runs(process.incarnation); };
    if (cluster.run_until(limit, [&] { return is_connected_ || !is_open(); }) && is_open()) {
      connection.touch();
      connection.submit(1, std::to_underlying(operation), Buffer::copy_of(body));
      cluster.run_until(limit, [&] { return error_ || !is_open(); });
    }
    if (is_open()) {
      connection.close();
    }
    return error_;
  }

 private:
  void on_connected(const zookeeper::ZnodeSession& /*session*/) override { is_connected_ = true; }
  void on_response(const zookeeper::ZnodeResponse& response) override { error_ = response.error; }
  [[nodiscard]] bool accepts_responses() const override { return true; }
  void on_event(const zookeeper::ZnodeEvent& /*event*/) override {}
  void on_closed(zookeeper::DisconnectReason /*reason*/) override { is_closed_ = true; }

  bool is_connected_ = false;
  bool is_closed_ = false;
  std::optional<zookeeper::tree::ErrorCode> error_;
};

class IdleSession final : public IdleClient, private zookeeper::ZnodeClient {
 public:
  /// Blocking.
  IdleSession(Cluster& cluster, Server& member)
      : member_(member),
        process_(member.process()),
        connection_(&tree_of(member).connect({.timeout_ms = 60'000, .password = {}}, {}, *this)) {
    cluster.run_until(10 * cluster.election_timeout(), [this] { return has_session_ || !is_connected(); });
  }
  ~IdleSession() override {
    if (is_connected()) {
      connection_->close();
    }
  }
  IdleSession(const IdleSession&) = delete;
  IdleSession& operator=(const IdleSession&) = delete;

  [[nodiscard]] GroupId group() const override { return TreeService::kGroup; }
  [[nodiscard]] bool is_connected() const override {
    return connection_ != nullptr && member_.runs(process_.incarnation);
  }
  void keep_alive() override {
    if (has_session_ && is_connected()) {
      connection_->touch();
    }
  }

 private:
  void on_connected(const zookeeper::ZnodeSession& /*session*/) override { has_session_ = true; }
  void on_response(const zookeeper::ZnodeResponse& /*response*/) override {}
  [[nodiscard]] bool accepts_responses() const override { return true; }
  void on_event(const zookeeper::ZnodeEvent& /*event*/) override {}
  void on_closed(zookeeper::DisconnectReason /*reason*/) override { connection_ = nullptr; }

  const Server& member_;
  const Owner process_;
  bool has_session_ = false;
  zookeeper::ZnodeConnection* connection_;
};

/// A session that creates a node for each write, without waiting for earlier ones. It ends with its connection.
class WritingSession final : private zookeeper::ZnodeClient {
 public:
  explicit WritingSession(Server& member) : member_(member), process_(member.process()) {
    connection_ = &tree_of(member).connect({.timeout_ms = 60'000, .password = {}}, {}, *this);
  }

  [[nodiscard]] bool is_open() const { return !is_closed_ && member_.runs(process_.incarnation); }
  void create(const std::string& path, const std::string& value, WriteDone done) {
    if (is_closed_) {
      done("the connection is refused");
      return;
    }
    unsent_.push_back(Buffer::adopt(create_body(path, kPersistent, value)));
    waiting_.push_back(std::move(done));
    send();
  }

 private:
  void send() {
    while (has_session_ && !is_closed_ && !unsent_.empty()) {
      Buffer body = std::move(unsent_.front());
      unsent_.pop_front();
      connection_->touch();
      connection_->submit(++xid_, std::to_underlying(zookeeper::tree::Operation::create), std::move(body));
    }
  }
  void finish_first(const std::string& error) {
    waiting_.front()(error);
    waiting_.pop_front();
  }

  void on_connected(const zookeeper::ZnodeSession& /*session*/) override {
    has_session_ = true;
    send();
  }
  void on_response(const zookeeper::ZnodeResponse& response) override {
    const bool is_done = response.error == zookeeper::tree::ErrorCode::ok;
    finish_first(is_done ? "" : "error " + std::to_string(std::to_underlying(response.error)));
  }
  [[nodiscard]] bool accepts_responses() const override { return true; }
  void on_event(const zookeeper::ZnodeEvent& /*event*/) override {}
  void on_closed(zookeeper::DisconnectReason reason) override {
    is_closed_ = true;
    while (!waiting_.empty()) {
      finish_first("the connection is closed, for reason " + std::to_string(std::to_underlying(reason)));
    }
  }

  const Server& member_;
  const Owner process_;
  zookeeper::ZnodeConnection* connection_ = nullptr;
  bool has_session_ = false;
  bool is_closed_ = false;
  std::int32_t xid_ = 0;
  std::deque<Buffer> unsent_;
  std::deque<WriteDone> waiting_;
};

class ZnodeWorkload final : public Workload {
 public:
  ZnodeWorkload(Cluster& cluster, const RunSettings& settings, Random random)
      : cluster_(cluster), settings_(settings), random_(random) {
    const ZnodeTestClient::Dependencies deps{
        .cluster = cluster,
        .history = history_,
        .fail = [this](std::string_view id, const std::string& what) { cluster_.fail(std::string(id) + ": " + what); },
        .on_lock = [this](const ZnodeTestClient& holder) { check_lock(holder); }};
    for (std::uint32_t number = 1; number <= settings.clients; ++number) {
      clients_.push_back(std::make_unique<ZnodeTestClient>(deps, number, random_.split("client")));
    }
    if (random_.chance(1, 3) && !settings.has_slow_network) {
      model_client_.emplace(cluster, settings.nodes.mix.flags, random_.split("model client"));
    }
    cluster.services.emplace_back(
        [this](Server&, node::Node& node) { return std::make_unique<TreeService>(node, draw_config()); });
  }

  void start(Duration time) override {
    std::ranges::for_each(clients_, &ZnodeTestClient::start);
    if (model_client_) {
      model_client_->start();
    }
    for (int left = backup_random_.chance(1, 3) ? kZnodeBackups : 0; left > 0; --left) {
      cluster_.schedule(time * static_cast<std::int64_t>(backup_random_.between(1, 99)) / 100,
                        Callback<>::to<&ZnodeWorkload::back_up_any_member>(this));
    }
  }

  void finish() override {
    require_writes();
    std::ranges::for_each(clients_, &ZnodeTestClient::stop);
    if (model_client_) {
      model_client_->stop();
    }
    const auto has_no_session = [](const Server* one) {
      return one->is_member() && tree_of(*one).stats().sessions == 0;
    };
    if (cluster_.run_until(settings_.liveness_bound,
                           [&] { return std::ranges::all_of(cluster_.servers(), has_no_session); })) {
      require_expiry();
      compare_trees();
      if (Random own = Random(random_).split("stalled session"); own.chance(1, 6) && settings_.products.size() == 1) {
        check_stalled_session(cluster_, own);
      }
    } else {
      cluster_.fail("V-11: a session without a client did not end" + cluster_.describe());
    }
    RunResult& result = cluster_.result();
    for (const auto& client : clients_) {
      result.acknowledged += client->completed();
      result.watch_events += client->events();
      result.trace_points["sim.znode_write"] += client->acknowledged();
      result.trace_points["sim.znode_read_only"] += client->read_only();
      result.trace_points["sim.znode_lock"] += client->locks();
      result.trace_points["sim.znode_session_lost"] += client->sessions_lost();
    }
  }

  /// Reads the server's mode, like `srvr`.
  bool probe(Server& member) override { return tree_of(member).stats().is_serving; }

  /// Any answer of the tree counts, such as "no node". A sync stands for a linearizable read.
  AccessResult try_access(Server& member, Access access, bool /*is_connected*/) override {
    using zookeeper::tree::Operation;
    std::optional<zookeeper::tree::ErrorCode> error;
    if (access == Access::write) {
      error = OneRequest().send(cluster_, member, Operation::create, create_body("/lasting", kPersistent));
    } else if (access == Access::erase) {
      error = OneRequest().send(cluster_, member, Operation::erase, delete_body("/lasting"));
    } else {
      error = OneRequest().send(cluster_, member, Operation::sync, path_body("/"));
    }
    if (!error) {
      return AccessResult::failed;
    }
    if (error == zookeeper::tree::ErrorCode::quota_exceeded) {
      return AccessResult::no_space;
    }
    return AccessResult::served;
  }

  GroupId start_write(Server& member, const std::string& value, WriteDone done) override {
    std::unique_ptr<WritingSession>& session = writers_[member.number()];
    if (session == nullptr || !session->is_open()) {
      session = std::make_unique<WritingSession>(member);
    }
    session->create("/slow" + std::to_string(++writes_), value, std::move(done));
    return TreeService::kGroup;
  }

  std::unique_ptr<IdleClient> connect_idle_client(Server& member) override {
    return std::make_unique<IdleSession>(cluster_, member);
  }

  bool write_long_lived(Server& member, std::chrono::seconds ttl) override {
    const std::string body = create_ttl_body("/long-lived", ttl);
    return OneRequest().send(cluster_, member, zookeeper::tree::Operation::create_ttl, body) ==
           zookeeper::tree::ErrorCode::ok;
  }

  /// Opening the session is a write, so the read is not stale.
  std::optional<bool> has_long_lived(Server& member) override {
    const std::optional<zookeeper::tree::ErrorCode> error =
        OneRequest().send(cluster_, member, zookeeper::tree::Operation::exists, path_body("/long-lived", false));
    return error ? std::optional(error != zookeeper::tree::ErrorCode::no_node) : std::nullopt;
  }

  /// The leader deletes TTL nodes at its next scan. A new leader waits for a whole interval again.
  bool outlast_long_lived() override {
    const Server* const leader = cluster_.leader_of(TreeService::kGroup);
    if (leader == nullptr) {
      return false;
    }
    const Term term = leader->host().status(TreeService::kGroup).term;
    skip_time(cluster_, 2 * zookeeper::ZnodeConfig().container_check_interval);
    cluster_.run_for(5 * cluster_.election_timeout());
    return cluster_.leader_of(TreeService::kGroup) == leader && leader->host().status(TreeService::kGroup).term == term;
  }

  void on_process_ended(Server& server) override {
    for (const auto& client : clients_) {
      client->on_process_ended(server.number());
    }
    if (model_client_) {
      model_client_->on_process_ended(server.number());
    }
  }

 private:
  /// Not driven by Fault::take_backup, which promises that a whole cluster is restored at the end of the run.
  void back_up_any_member(std::uint64_t) {
    if (Server* const server = cluster_.any_server(backup_random_); server != nullptr && probe(*server)) {
      tree_service_of(*server).take_backup(cluster_);
    }
  }

  /// The configuration of a process. If flags are mixed, they differ between processes. Only the leader's flags
  /// determine the effect of a write. A session's timeout comes from the server that its client connected to.
  zookeeper::ZnodeConfig draw_config() {
    zookeeper::ZnodeConfig config;
    config.min_session_timeout = std::chrono::milliseconds(100);
    config.max_deferred_saves = random_.chance(2, 3) ? static_cast<std::uint32_t>(random_.between(1, 32)) : 0;
    if (model_client_) {
      config.container_check_interval = std::chrono::milliseconds(100);
    }
    if (settings_.nodes.mix.flags) {
      config.allows_ttl = random_.chance(1, 2);
      config.enforces_quota = random_.chance(1, 2);
      config.skips_acl = random_.chance(1, 2);
      config.min_session_timeout *= random_.chance(1, 3) ? 6 : 1;
      config.linearizable_reads = random_.chance(1, 3);
      config.read_only_after = random_.chance(1, 2) ? std::chrono::milliseconds(200) : Duration::max();
    }
    return config;
  }

  void check_lock(const ZnodeTestClient& holder) {
    for (const auto& other : clients_) {
      if (other.get() != &holder && other->believes_in_lock()) {
        cluster_.fail("ZK-4: client " + std::to_string(holder.number()) + " got the lock while client " +
                      std::to_string(other->number()) + " believed to have it");
      }
    }
  }

  void require_writes() {
    std::vector<std::uint64_t> before;
    for (const auto& client : clients_) {
      client->calm_down();
      before.push_back(client->acknowledged());
    }
    const auto have_written = [&] {
      return std::ranges::equal(clients_, before,
                                [](const auto& client, std::uint64_t count) { return client->acknowledged() > count; });
    };
    if (!cluster_.run_until(settings_.liveness_bound, have_written)) {
      cluster_.fail("V-11: a client could not write after the faults were repaired" + cluster_.describe());
    }
  }

  /// Waits until no childless TTL node and no emptied container is left.
  void require_expiry() {
    // A TTL node that was written under a clock far ahead may outlive the run.
    const auto [lowest_ms, highest_ms] = cluster_.clock_offsets();
    const bool have_clocks_agreed = highest_ms - lowest_ms < 1000;
    const auto has_due_node = [&](const Server* server) {
      using zookeeper::tree::Tree;
      const Tree& tree = tree_service_of(*server).store().tree();
      const auto is_leaf = [&](auto node) { return tree.stat(node).child_count == 0; };
      const auto is_emptied = [&](auto node) { return is_leaf(node) && tree.children(node).created > 0; };
      return std::ranges::any_of(tree.owned_by(Tree::kContainer), is_emptied) ||
             (have_clocks_agreed && std::ranges::any_of(tree.owned_by(Tree::kTimeToLive), is_leaf));
    };
    const auto have_expired = [&] {
      return std::ranges::all_of(cluster_.servers(),
                                 [&](const Server* one) { return one->is_member() && !has_due_node(one); });
    };
    if (model_client_ && !cluster_.run_until(settings_.liveness_bound, have_expired)) {
      cluster_.fail("ZK-11: a container or TTL node was not deleted" + cluster_.describe());
    }
  }

  void compare_trees() {
    std::map<LogIndex, std::uint64_t> hashes;
    for (const Server* server : cluster_.servers()) {
      zookeeper::ZnodeService& tree = tree_of(*server);
      Hasher hasher;
      tree.state_machine().hash_into(hasher);
      if (hashes.try_emplace(tree.state_machine().applied(), hasher.value()).first->second != hasher.value() ||
          tree.stats().ephemerals != 0) {
        cluster_.fail("ZK-6: " + server->name() + " has a different tree, or ephemeral nodes without a session");
      }
    }
  }

  Cluster& cluster_;
  const RunSettings& settings_;
  Random random_;
  Random backup_random_ = random_.split("backups");
  ZnodeHistory history_;
  std::vector<std::unique_ptr<ZnodeTestClient>> clients_;
  std::optional<ZnodeModelClient> model_client_;                      ///< only in some runs
  std::map<std::uint32_t, std::unique_ptr<WritingSession>> writers_;  ///< of start_write(), by host
  std::uint64_t writes_ = 0;
};

}  // namespace

Product zookeeper_product() {
  return {
      .name = TreeService::kName,
      .adapt =
          [](RunSettings& settings, Random) {
            settings.faults.exclude(Fault::low_disk_space);  // these clients' models expect every write to be executed
            if (settings.products.size() == 1) {
              settings.safety_phase = kZnodeSafetyPhase;
              settings.lane_group = TreeService::kGroup;
              settings.groups = 1;
              settings.watchers = 0;
            }
          },
      .make_workload = [](Cluster& cluster, const RunSettings& settings,
                          Random random) { return std::make_unique<ZnodeWorkload>(cluster, settings, random); }};
}

}  // namespace quorate::sim
