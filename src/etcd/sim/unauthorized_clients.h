#pragma once
// Attackers that try every kind of call on any node at any time, and an owner that locks them out.
//
// The owner enables authentication, which locks out the anonymous attacker. Later it revokes the root role from the
// user `guest`. Throughout, it writes secrets, which are attached to a one-hour lease.
//
// Invariants, which this class checks for each of the two attackers:
//   AU-1. The attacker changes nothing after it is locked out.
//   AU-2. The attacker never sees data that was written after its lock-out.
// Other clients of the same store must bypass permission checks with etcd::Client::node().
// Owned by a run; outlives the services' last callbacks.

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "etcd/service/kv_service.h"
#include "simulator/sim/cluster.h"

namespace quorate::sim {

class UnauthorizedClients {
 public:
  UnauthorizedClients(Cluster& cluster, Random random);
  ~UnauthorizedClients();
  UnauthorizedClients(const UnauthorizedClients&) = delete;
  UnauthorizedClients& operator=(const UnauthorizedClients&) = delete;

  /// Starts the attackers and the owner, the client that locks them out. Each of the two attackers is locked out at a
  /// random time within `period`, or as soon after it as the cluster allows.
  void start(Duration period);
  /// Stops starting new calls.
  void stop() { is_stopped_ = true; }
  void on_process_ended(std::uint32_t node);

 private:
  /// The attackers, listed in the order in which they are locked out.
  enum Attacker : std::uint8_t { anonymous, guest };
  enum class Action : std::uint8_t;
  enum class Step : std::uint8_t;
  struct FrontEnd;
  struct Call {
    std::uint32_t node = 0;
    Attacker by = anonymous;
    Action action{};
    bool is_locked_out = false;  ///< the attacker was already locked out when the call began
  };

  /// The number of attackers that are locked out: 0 to 2.
  [[nodiscard]] std::size_t locked_out() const { return lock_outs_.size(); }
  [[nodiscard]] FrontEnd* random_front_end();
  void later(Duration longest, Callback<> action);

  void take_step(std::uint64_t);
  void on_step(std::uint64_t, const service::Response& response);

  void attack(std::uint64_t);
  void begin(FrontEnd& front_end, const Call& call, std::uint64_t number);
  void on_response(std::uint64_t number, const service::Response& response);
  void on_backup(std::uint64_t number, group::PinnedRecords records);
  void check_bytes(const Call& call, ByteView bytes) const;
  void check_revisions() const;
  void fail(std::string_view id, const Call& call, const std::string& what) const;

  Cluster& cluster_;
  Random random_;
  std::vector<std::unique_ptr<FrontEnd>> front_ends_;  ///< all frontends, even of terminated processes
  std::map<std::uint32_t, FrontEnd*> running_;         ///< the frontend of each running node
  bool is_stopped_ = false;

  Step step_{};
  std::uint32_t owner_waits_at_ = 0;     ///< the node that has the admin client's pending request, or 0
  std::array<Instant, 2> due_{};         ///< for each attacker, when its access is to be revoked
  std::vector<std::int64_t> lock_outs_;  ///< by attacker: the store's revision when it was locked out

  std::map<std::uint64_t, Call> calls_;  ///< pending calls
  std::uint64_t last_call_ = 0;
  /// For each attacker: its successful call with the highest revision. It is compared with lock_outs_ later, because
  /// the call may complete before the revision at which the attacker lost its access is known.
  std::array<std::optional<std::pair<std::int64_t, Call>>, 2> newest_;
};

}  // namespace quorate::sim
