#pragma once
// The frontends' interface to the write-once register of one group. It works on any node. There is no leader: the node
// that receives a request proposes it.
//
// Invariants:
//   1. Every accepted request completes exactly once, at most 10 ms after its deadline, and never inside the call.
//   2. `decided` is returned only with a value that a quorum has chosen and that this node has learned.
//   3. The number of pending requests is bounded. Beyond the limit, requests get `busy`.
// A proposal that timed out may still be chosen, so `timed_out` means unknown. Retrying is safe, because a key is
// decided only once.
// Owned by `server` or `sim`, on the node's loop.

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/callback.h"
#include "base/ids.h"
#include "base/time.h"
#include "env/clock.h"
#include "env/loop.h"
#include "group/replica/cell_replica.h"
#include "register/store/register.h"
#include "service/pending_calls.h"

namespace quorate::write_once {

struct RegisterResponse {
  enum class Outcome : std::uint8_t {
    decided,      ///< the key has `value` forever; it may be another proposer's value
    not_decided,  ///< only for learn(): no value had been chosen when learn() was called
    timed_out,    ///< outcome unknown: no quorum responded in time, or other proposers kept competing
    busy,         ///< nothing was done: too many requests are pending
    refused,      ///< nothing was done: key or value is too large, or the key is empty
  };
  Outcome outcome = Outcome::decided;
  Buffer value;
};
using RegisterCallback = Callback<const RegisterResponse&>;

struct RegisterConfig {
  std::size_t max_key_bytes = 4096;
  std::size_t max_value_bytes = 1'572'864;
  std::size_t max_pending_requests = 20'000;
};

class RegisterService final : public group::CellEvents, public RegisterObserver {
 public:
  RegisterService(RegisterConfig config, const env::Clock& clock, env::Loop& loop);

  /// Connects the service to its replica and state machine. Call before Host::start().
  void attach(group::CellReplica& replica, const Register& keys);

  /// Proposes `value` for `key`. The response has the chosen value, which may differ.
  void propose(Buffer key, Buffer value, Instant deadline, RegisterCallback to);
  /// Reads `key` from a state that includes everything that was decided when learn() was called.
  void learn(Buffer key, Instant deadline, RegisterCallback to);

  [[nodiscard]] std::size_t pending() const { return requests_.size(); }

  // CellEvents
  void on_read_ready(RequestId request_id) override;
  void on_refused(RequestId request_id) override;
  // RegisterObserver
  void on_decided(const Buffer& key, const Buffer& value) override;

 private:
  struct State {
    Buffer key{};
    bool is_proposal = false;
  };
  /// A request's ticket is also its RequestId.
  using Table = service::PendingCalls<State, RegisterResponse>;

  /// Adds a request to the table. Returns null if it is rejected, in which case `to` gets the error.
  [[nodiscard]] Table::Call* add(State request, std::size_t value_bytes, Instant deadline, RegisterCallback to);
  void respond(Ticket ticket, const RegisterResponse& response);
  void on_sweep(std::uint64_t, Table::Call& request, service::CallStatus status);

  RegisterConfig config_;
  group::CellReplica* replica_ = nullptr;
  const Register* keys_ = nullptr;
  Table requests_;
  std::set<std::pair<std::string, Ticket>> proposals_;  ///< pending proposals by key
};

}  // namespace quorate::write_once
