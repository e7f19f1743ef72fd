#pragma once
// Decides when a client's request may run, for all ports of a node (docs/internals/design/overload.md#admission).
//
// A request states its Demand. It waits for its turn in the fair queue of its kind, and then for the memory that it
// needs. It gets both as one Grant.
//
// Invariants:
//   1. The admission refuses only what would miss its deadline (env/overload.h). A request that waits holds only the
//   bytes that its connection counts.
//   2. Each kind has a window of its own, so it never queues behind another kind.
//   3. A request keeps its turn while it waits for memory. So memory is granted in the fair order too.
//   4. A request with a small message and a small response never waits for memory. For others, see MemoryWaiter.
//   5. Admitting allocates nothing, except for a new flow.
// Pure. Owned by the daemon, on the loop. It outlives its grants and waiters.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "admission/client_usage.h"
#include "admission/fair_queue.h"
#include "admission/memory/memory_accounts.h"
#include "admission/memory_waiter.h"
#include "admission/request_cost.h"

namespace quorate::admission {

class Admission {
  using Account = MemoryAccounts::Account;

 public:
  enum class Kind : std::uint8_t {
    request,   ///< a write, or a read of single keys
    scan,      ///< a read of an interval. It lingers until its response is built
    chunk,     ///< a part of a large response, which is built as the client reads
    renewal,   ///< of a lease or a lock
    command,   ///< an operator's command, or a login
    password,  ///< a step of a login on another thread, such as a hash
    task,      ///< a call without an estimate that waits for the cluster, such as a split
    call,      ///< one step of a handler that has no estimate, such as a probe
    message,   ///< the same for a message of a stream
    page,      ///< a report that may be large, such as the metrics
  };
  static constexpr Duration kCostOfPassword = std::chrono::milliseconds(50);
  static constexpr Duration kCostOfPage = std::chrono::milliseconds(1);
  /// Tasks of this much cost are in progress at a time.
  static constexpr Duration kTaskWindow = std::chrono::milliseconds(100);
  /// A service's limit on the number of requests bounds the writes of at most this size.
  static constexpr std::size_t kSmallWriteBytes = 512;

  struct Client {
    std::string_view user;        ///< empty unless it is verified. The client then counts by its address
    std::string_view connection;  ///< "host:port"
  };
  struct Demand {
    Kind kind = Kind::request;
    Duration cost{};
    std::uint64_t write_bytes = 0;     ///< what it passes to the log
    std::uint64_t response_bytes = 0;  ///< the size of a response that cannot wait for memory later
  };
  /// A client's place in the queue of Kind::request.
  using Share = std::shared_ptr<FairQueue::Flow>;
  /// The permit and the memory of an admitted request. Destroying it admits others.
  struct Grant {
    explicit operator bool() const { return static_cast<bool>(permit); }

    FairQueue::Permit permit{};
    MemoryAccounts::Charge write{};
    MemoryAccounts::Charge response{};
  };

  /// A request that waits. Destroying it cancels the wait.
  class Waiter {
   public:
    void cancel();
    [[nodiscard]] bool is_waiting() const { return admission_ != nullptr; }

   private:
    friend class Admission;
    void queue_up(std::uint64_t);
    void on_permit(std::uint64_t, FairQueue::Permit permit);
    /// Takes the memory that is still missing, or waits for it.
    void take_memory(std::uint64_t);
    [[nodiscard]] bool take(Account account, MemoryAccounts::Charge& charge);

    Admission* admission_ = nullptr;
    std::string connection_;
    Share flow_;  ///< outlives the members below
    Demand demand_;
    Callback<Grant> admitted_;
    Grant grant_;
    FairQueue::Waiter in_queue_;
    std::optional<MemoryWaiter> room_;
    std::optional<env::Timer> pause_;
  };

  /// If `memory` is null, no request waits for memory.
  Admission(env::Loop& loop, const env::Clock& clock, MemoryAccounts* memory = nullptr);

  /// Returns an empty grant if the request must wait.
  [[nodiscard]] Grant try_admit(const Client& client, const Demand& demand);
  /// Calls `admitted` in a later loop iteration. That call may destroy the waiter.
  void enqueue(const Client& client, const Demand& demand, Waiter& waiter, Callback<Grant> admitted);

  /// The same for a demand of Kind::request without memory. A connection that pipelines many looks its share up once.
  [[nodiscard]] Share share_of(const Client& client) { return requests_.flow_of(client.user, client.connection); }
  [[nodiscard]] Grant try_admit(const Share& share, Duration cost) { return {requests_.try_admit(*share, cost)}; }
  void enqueue(const Share& share, Duration cost, Waiter& waiter, Callback<Grant> admitted);

  /// True if a request would probably miss its deadline, because of a backlog of its connection. The API must then
  /// refuse it before any effect, so that the node's time goes to requests that can still succeed. Ask before
  /// try_admit(). `began`: when the request arrived. Only reads and writes are ever too late.
  [[nodiscard]] bool would_be_too_late(const Client& client, Kind kind, Instant began, Instant deadline);
  /// The same for a request that has waited for its grant.
  [[nodiscard]] bool is_too_late(Kind kind, Instant began, Instant deadline);
  /// How often one of these two has returned true.
  [[nodiscard]] std::uint64_t late_count() const { return late_count_; }

  /// True if requests of this client and kind wait for their turn.
  [[nodiscard]] bool has_backlog(const Client& client, Kind kind);
  /// The number of requests that wait for their turn.
  [[nodiscard]] std::size_t waiting() const;
  /// Grows whenever try_admit() is asked for a Demand, or would_be_too_late() refuses one.
  [[nodiscard]] std::uint64_t demand_count() const { return demand_count_; }

  ClientUsage usage;

 private:
  [[nodiscard]] FairQueue& queue_of(Kind kind);
  /// The bytes that the demand needs of the account; 0 if it is small.
  [[nodiscard]] std::size_t bytes_of(const Demand& demand, Account account) const;
  [[nodiscard]] bool has_room(Account account, std::size_t bytes) const;
  [[nodiscard]] bool has_room_for_page(const Demand& demand, std::string_view connection);
  void enqueue_in(const Share& flow, const Demand& demand, Waiter& waiter, Callback<Grant> admitted);

  env::Loop& loop_;
  const env::Clock& clock_;
  MemoryAccounts* const memory_;
  FairQueue requests_;
  FairQueue scans_;
  FairQueue chunks_;
  FairQueue renewals_;
  FairQueue commands_;
  FairQueue passwords_;
  FairQueue tasks_;
  FairQueue calls_;
  FairQueue messages_;
  FairQueue pages_;
  std::uint64_t demand_count_ = 0;
  std::uint64_t late_count_ = 0;
};

}  // namespace quorate::admission
