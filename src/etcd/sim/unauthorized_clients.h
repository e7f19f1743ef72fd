#pragma once
// Clients without rights, who try every kind of call at any node and any time, and an owner who locks them out.
//
// The owner turns authentication on, which locks out the client without a user. Later it takes the role root from the
// user `guest`. All the time it writes secrets, which are attached to a lease of one hour.
//
// Invariants, which this class checks for each of the two intruders:
//   AU-1. It changes nothing after it was locked out.
//   AU-2. It never learns what was written after that.
// Other clients of the same store must have rights of their own: etcd::Client::node().
// Owned by a run; outlives the services' last answers.

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "etcd/service/kv_service.h"
#include "testing/world/event_queue.h"
#include "testing/world/random.h"

namespace quorate::sim {

class UnauthorizedClients {
 public:
  struct Dependencies {
    EventQueue& queue;
    std::uint32_t node_count = 0;                                       ///< nodes have the numbers from 1 on
    std::function<etcd::KvService*(std::uint32_t node)> service_of;  ///< null: the node is down
    std::function<void(std::string violation)> fail;
  };

  UnauthorizedClients(Dependencies deps, Random random);
  ~UnauthorizedClients();
  UnauthorizedClients(const UnauthorizedClients&) = delete;
  UnauthorizedClients& operator=(const UnauthorizedClients&) = delete;

  /// The owner locks the intruders out at random times within `period`, or as soon after them as it can.
  void start(Duration period);
  /// No further call begins.
  void stop() { is_stopped_ = true; }
  void on_process_ended(std::uint32_t node);

  /// The number of intruders that are locked out: 0 to 2.
  [[nodiscard]] std::size_t locked_out() const { return lock_outs_.size(); }
  [[nodiscard]] std::uint64_t secrets() const { return secrets_; }
  /// Calls that were refused for lack of a right.
  [[nodiscard]] std::uint64_t refusals() const { return refusals_; }

 private:
  /// In the order in which they are locked out.
  enum Attacker : std::uint8_t { anonymous, guest };
  enum class Action : std::uint8_t;
  enum class Step : std::uint8_t;
  struct FrontEnd;
  struct Call {
    std::uint32_t node = 0;
    Attacker by = anonymous;
    Action action{};
    bool is_locked_out = false;  ///< the intruder was already locked out when the call began
  };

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

  const Dependencies deps_;
  Random random_;
  std::vector<std::unique_ptr<FrontEnd>> front_ends_;  ///< also those of ended processes
  std::map<std::uint32_t, FrontEnd*> running_;         ///< by node
  bool is_stopped_ = false;

  Step step_{};
  std::uint32_t owner_waits_at_ = 0;     ///< the node whose answer the owner waits for; 0: none
  std::array<Instant, 2> due_{};         ///< when the lock-outs are due
  std::vector<std::int64_t> lock_outs_;  ///< by intruder: the store's revision when it was locked out
  std::uint64_t secrets_ = 0;

  std::map<std::uint64_t, Call> calls_;  ///< calls that wait for an answer
  std::uint64_t last_call_ = 0;
  /// By intruder: the successful call with the highest revision. It may be answered before the owner's lock-out is.
  std::array<std::optional<std::pair<std::int64_t, Call>>, 2> newest_;
  std::uint64_t refusals_ = 0;
};

}  // namespace quorate::sim
