#pragma once
// A model of an etcd cluster, as its learner and its administrator see it: a log, a leader that changes, clients that
// write, alarms, a supervisor, and a network that loses, repeats and reorders the learner's messages.
//
// The leader treats the learner as go.etcd.io/raft does. The data is in a store of our own, but the model decides
// itself which requests an alarm refuses. Owned by the workload.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "env/memory/record_store.h"
#include "etcd/follow/interfaces.h"
#include "simulator/sim/cluster.h"
#include "simulator/world/node_env.h"

namespace quorate::sim {

namespace follow = etcd::follow;

// These decode the store's responses, for the model and for the standby.
[[nodiscard]] follow::ComparedData::Hash hash_in(ByteView response);
[[nodiscard]] std::vector<follow::ComparedData::Key> keys_in(ByteView response);
[[nodiscard]] std::set<std::string> leases_in(const etcd::store::Store& store);
[[nodiscard]] Buffer page_request(const std::string& from, std::int64_t revision);
[[nodiscard]] std::uint64_t hash_of(std::span<const etcd::store::Event> events);

class ModelEtcd final : public follow::Etcd, private etcd::store::StoreObserver {
 public:
  static constexpr std::int64_t kLeaseSeconds = 1;

  struct Options {
    bool is_alone = false;           ///< one voter, so a promoted learner is needed for a quorum
    std::uint64_t kept_entries = 0;  ///< a learner that lags by more gets a snapshot; 0: the log is kept
    std::uint64_t loss_percent = 0;
    std::function<Status()> at_call;  ///< called before and after each blocking call; an error fails the call
    std::function<void(follow::RaftMessage)> deliver;  ///< to the learner
  };

  ModelEtcd(Cluster& cluster, Random random, Options options);

  /// Starts or stops all members. A stopped model schedules no events.
  void set_running(bool is_running);
  /// Stops all members. Their supervisor starts them again after `restart_delay`.
  void kill(Duration restart_delay);
  void disable_supervisor() { ++supervisor_; }
  /// Restarts the leader with --force-new-cluster.
  void force_new_cluster();
  /// Ends the loss of messages, and slows the clients down so that even a throttled standby catches up.
  void heal() { is_healed_ = true; }
  /// Sends a message of the learner.
  void send(follow::RaftMessage message);
  /// Proposes to promote the learner.
  void promote();
  /// Disarms the alarm just before the absent voter is added.
  void disarm_soon() { disarms_soon_ = true; }
  /// Changes the data without a log entry.
  void corrupt();
  /// The records of a standby's member, and the last entry in them.
  [[nodiscard]] std::pair<env::RecordBatch, std::uint64_t> make_seed();

  [[nodiscard]] bool is_running() const { return is_running_; }
  /// True if probe() has found it running since it was last killed.
  [[nodiscard]] bool was_seen_running() const { return was_seen_running_; }
  [[nodiscard]] bool renews_leases() const { return is_running_ && has_leader_; }
  [[nodiscard]] bool has_quorum() const { return !has_absent_voter_ || other_voters_ > 0; }
  [[nodiscard]] std::uint64_t term() const { return term_; }
  [[nodiscard]] bool is_fenced() const { return !alarms_.empty(); }
  [[nodiscard]] bool has_learner() const { return learner_.has_value(); }
  [[nodiscard]] std::uint64_t commit() const { return commit_; }
  [[nodiscard]] const etcd::store::Store& store() const { return *store_; }
  /// By revision, hash_of() its events.
  [[nodiscard]] const std::map<std::int64_t, std::uint64_t>& changes() const { return changes_; }

  Result<Hash> hash(std::int64_t revision) override;
  Result<std::vector<Key>> read_keys(const std::string& from, std::int64_t revision) override;
  Result<std::set<std::string>> list_leases_and_users() override;
  Result<follow::EtcdStatus> status() override;
  Result<std::vector<Member>> members() override;
  Result<follow::EtcdSetup> setup() override { return follow::EtcdSetup(); }
  Result<LocalStatus> local_status() override;
  void use_next_member() override {}
  Status send(const Member& to, const follow::RaftMessage& message) override;
  Status add_member(const std::string& peer_url, bool is_learner) override;
  Status remove_member(std::uint64_t id) override;
  Result<std::vector<etcd::store::Alarm>> alarms() override;
  Status set_alarm(etcd::store::Alarm alarm, bool is_active) override;
  Process probe(const std::string& /*peer_url*/) override {
    was_seen_running_ = is_running_;
    return is_running_ ? Process::running : Process::stopped;
  }

 private:
  struct Entry {
    follow::EtcdEntry entry;
    std::function<void()> apply;
  };
  /// The leader's view of the learner.
  struct Progress {
    std::uint64_t match = 0;
    std::uint64_t next = 0;
    bool is_probing = true;
    bool is_paused = false;
  };

  bool wants_reply(const etcd::store::RequestOrigin&) const override { return false; }
  void on_reply(const etcd::store::RequestOrigin&, etcd::store::Reply) override {}
  void on_events(std::int64_t revision, std::span<const etcd::store::Event> events) override {
    changes_[revision] = hash_of(events);
  }
  void on_lease_granted(const etcd::store::LeaseInfo&) override {}
  void on_lease_revoked(std::int64_t) override {}
  void on_compacted(std::int64_t) override {}
  void on_replaced(std::int64_t) override {}

  void tick(std::uint64_t);
  void restart(std::uint64_t supervisor);
  void propose(std::string data, bool changes_members, std::function<void()> apply);
  void propose_write();
  void propose_member_change(std::uint32_t type, std::uint64_t id, std::function<void()> apply);
  void execute(etcd::store::CommandKind kind, ByteView request, std::uint64_t decided = 0);
  void elect();
  void send_append();
  void arrive(std::uint64_t number);
  void handle(const follow::RaftMessage& response);
  [[nodiscard]] Status begin_call(bool needs_quorum = true);
  /// Waits until the last proposed entry is committed.
  [[nodiscard]] Status await_commit();

  Cluster& cluster_;
  Random random_;
  Options options_;
  const ClockBehaviour clock_;
  NodeEnv env_;
  env::MemoryRecords records_;
  env::MemoryRecordStore engine_;
  std::unique_ptr<etcd::store::Store> store_;
  std::map<std::int64_t, std::uint64_t> changes_;
  std::set<etcd::store::Alarm> alarms_;
  std::optional<Member> learner_;
  std::vector<Entry> log_;
  std::uint64_t commit_ = 0;
  std::uint64_t term_ = 1;
  Progress progress_;
  std::map<std::uint64_t, follow::RaftMessage> in_flight_;
  std::uint64_t last_number_ = 0;  ///< for messages, values and member ids
  std::uint64_t other_voters_ = options_.is_alone ? 0 : 2;
  std::uint64_t supervisor_ = 0;  ///< a change cancels the pending restart
  bool has_absent_voter_ = false;
  bool disarms_soon_ = false;
  bool was_seen_running_ = false;
  bool has_leader_ = false;
  bool is_running_ = false;
  bool is_ticking_ = false;
  bool is_healed_ = false;
};

}  // namespace quorate::sim
