#pragma once
// A simulated server whose process runs a library::Member, as v1::Node does.
//
// The library's own files are on the simulated disk. An on-disk state machine has a real directory. When the process
// ends, that directory keeps its files as they are, without anything that a destructor would write.
//
// Checks LB-12: after save() has succeeded, the next process starts from that state or a later one. LB-14: a failed
// copy leaves no file behind.
// Owned by the cluster.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "library/service/member/joiner.h"
#include "library/service/member/member.h"
#include "library/service/session_order.h"
#include "library/sim/instrumented_state_machine.h"
#include "library/sim/plan.h"
#include "library/sim/simulated_workers.h"
#include "library/state/record_file.h"
#include "simulator/sim/server.h"

namespace quorate::library::simulated {

class Supervisor;

/// The name and the first address of `server`.
[[nodiscard]] v1::Member member_of(NodeId server);

class Server final : public sim::Server, private MemberOwner {
 public:
  /// A server that is not an initial member uses only `identity.self`, and gets the other fields from the cluster.
  Server(sim::Cluster& cluster, sim::Random random, cluster::ClusterIdentity identity, Supervisor& supervisor);
  ~Server() override;

  /// Fills the data directory from a backup. Call before the first start.
  void restore(const v1::Path& backup);

  void begin_graceful_stop() override {
    is_closed_ = true;
    member_->close();
  }
  void set_engine(const env::MemoryStoreBehaviour& behaviour) override;
  void lose_records() override;
  [[nodiscard]] std::function<void()> snapshot_disk() override;

  /// The running member; null while the process is down or still joining the cluster.
  [[nodiscard]] Member* member() const { return member_.get(); }
  [[nodiscard]] bool has_joined() const { return known_identity_.has_value(); }
  /// True if this process has opened the group, so that it accepts calls.
  [[nodiscard]] bool has_group(v1::GroupNumber group = kGroup) const { return opened_.contains(group); }
  [[nodiscard]] SessionOrder& session_order(v1::GroupNumber group) const { return *opened_.at(group); }
  /// Opens the groups that exist, unless they are open.
  void open_groups(std::uint64_t = 0);
  /// For `time` from now, the state machines are busy, as in a slow load(), and a new process opens no group.
  void stall(Duration time);

  /// Makes the disk so small that the files of the state machines may not fit a second time.
  void shrink_disk();
  void enlarge_disk();
  /// Lets a small disk's free space follow those files.
  void measure_disk();

  /// Records the result of a successful save().
  void on_saved(v1::GroupNumber group, std::uint64_t index) { saved_[group] = index; }

  struct Stop {
    enum class Cause : std::uint8_t { unexplained, removal, injected_fault, damage };
    Cause cause = Cause::unexplained;
    std::string text;
  };
  /// Why the process or one of its groups has stopped, unless it was closed.
  [[nodiscard]] std::optional<Stop> stop_reason() const;

  std::size_t kind = 0;  ///< index of the state machine class that this server uses at its next start
  v1::Member address;    ///< where the server listens
  /// v1::Options::members for the next start. It may be out of date.
  std::vector<v1::Member> listed;
  bool recovers = false;  ///< the next start is v1::Node::recover()

 private:
  /// The simulated network ignores ports. This transport reaches a server only at its present address.
  class Ports final : public env::Transport {
   public:
    explicit Ports(Server& server) : server_(server) {}
    [[nodiscard]] std::unique_ptr<env::Stream> connect(std::string_view to, env::StreamEvents& events) override {
      return connect_at("", to, events);
    }
    [[nodiscard]] std::unique_ptr<env::Stream> connect_at(std::string_view ip, std::string_view to,
                                                          env::StreamEvents& events) override;
    [[nodiscard]] Status listen(std::string_view at, env::AcceptEvents& events) override {
      return server_.transport_->listen(at, events);
    }

   private:
    Server& server_;
  };

  [[nodiscard]] node::Node* find_node() const override;
  [[nodiscard]] Status open() override;
  void close() override;

  // MemberOwner
  [[nodiscard]] Workers& workers_of(v1::GroupNumber /*group*/) override { return workers_; }
  void on_log(v1::Severity severity, std::string line, node::Notice::Topic topic) override;
  [[nodiscard]] Status change_cluster(ClusterId cluster) override {
    known_identity_->cluster = cluster;
    return {};
  }
  void on_ended() override;

  [[nodiscard]] v1::Options options() const;
  void join(std::uint64_t);
  void on_joined(std::uint64_t);
  [[nodiscard]] Status start_member();
  void open_group(v1::GroupNumber group);
  void check_loaded_state(v1::GroupNumber group);
  [[nodiscard]] bool fails_copy(const v1::Path& copy);
  void run_job(Worker worker, Job job);

  Supervisor& supervisor_;
  const v1::Path state_machine_root_;
  std::optional<cluster::ClusterIdentity> known_identity_;  ///< unset until this server has joined the cluster
  /// The environment in which restore() runs. Kept afterwards, because the event queue refers to its cancelled timers.
  std::optional<sim::NodeEnv> restore_env_;
  SimulatedWorkers workers_;
  Ports ports_{*this};
  std::set<v1::GroupNumber> thrown_in_;  ///< the groups in which this process had a simulated exception
  std::uint64_t disk_errors_at_start_ = 0;
  std::optional<std::uint64_t> small_disk_bytes_;  ///< the space for the files of the state machines and the reserve
  v1::Path failed_copy_;                           ///< of the running job
  std::unique_ptr<Joiner> joiner_;
  std::unique_ptr<RecordFile> records_;
  std::unique_ptr<Member> member_;
  std::size_t running_kind_ = 0;
  std::map<v1::GroupNumber, std::shared_ptr<SessionOrder>> opened_;
  std::map<v1::GroupNumber, std::uint64_t> saved_;
  bool is_closed_ = false;
};

}  // namespace quorate::library::simulated
