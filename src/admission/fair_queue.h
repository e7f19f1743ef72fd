#pragma once
// Admits the requests of clients, and queues them fairly while the node is overloaded
// (docs/internals/design/overload.md#fair-queues). The order is that of self-clocked fair queueing (Golestani, 1994).
//
// The cost of a request is the loop time that it is estimated to take. A flow is one user on one connection.
//
// Invariants:
//   1. Requests wait only while those in progress fill the window, a loop iteration has completed a quantum of work, or
//      their flow has too many lingering requests. A flow that stays within its share of the first two does not wait.
//   2. Users that wait get equal cost per time, and so do the flows of one user. A flow's requests keep their order.
//   3. A request that takes much longer than its cost lingers: it leaves the window, so it cannot stop other flows.
//   4. Admitting and queueing allocate nothing, except for a new flow.
// On the loop. It must outlive its permits, waiters and flows.

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "env/clock.h"
#include "env/overload.h"
#include "env/timer.h"

namespace quorate::admission {

struct FairQueueOptions {
  Duration min_window = std::chrono::milliseconds(8);
  Duration max_window = std::chrono::milliseconds(100);  ///< the window grows with the latency of an idle cluster
  Duration quantum = std::chrono::milliseconds(2);
  Duration max_charge = std::chrono::seconds(1);  ///< the most that one request takes of the window
  Duration first_surplus{};                       ///< added to the estimates of a new flow
  std::uint32_t max_lingering = UINT32_MAX;       ///< per flow
};

class FairQueue {
 public:
  struct Flow;

  /// Counts a request as in progress, until it is destroyed. An empty permit does nothing.
  class Permit {
   public:
    Permit() = default;
    Permit(Permit&& other) noexcept : held_(std::exchange(other.held_, {})) {}
    Permit& operator=(Permit other) noexcept {
      std::swap(held_, other.held_);
      return *this;
    }
    ~Permit() {
      if (held_.flow != nullptr) {
        release();
      }
    }
    explicit operator bool() const { return held_.flow != nullptr; }
    /// Reports what the request has cost beyond its estimate. The flow's next requests are expected to do the same.
    /// The request lingers from now on.
    void settle(Duration surplus);
    /// Reports that the request has cost nothing, because another permit pays for it.
    void waive() {
      held_.estimate = {};
      settle({});
    }
    /// Releases the permit of a request that does not run. The flow's estimates stay as they are.
    void give_back() {
      held_.estimate = {};
      *this = {};
    }
    /// Call it if the client has cancelled the request, which may run anyway. The queue keeps the permit for as long as
    /// that may take.
    void abandon();
    [[nodiscard]] Duration estimate() const { return held_.estimate; }

   private:
    friend class FairQueue;
    struct Held {
      Flow* flow = nullptr;
      Duration estimate{};
      Duration charge{};
      std::uint32_t generation = 0;
      std::uint16_t number = 0;  ///< counts admissions
      bool is_probe = false;     ///< this request's latency is measured for the window
      bool is_sample = false;    ///< the same for latency()
    };
    void leave_window(Duration cost);
    void release();

    Held held_;
  };

  /// A request's place in the queue. Destroying it cancels the wait.
  class Waiter {
   public:
    Waiter() = default;
    ~Waiter() { cancel(); }
    Waiter(const Waiter&) = delete;
    Waiter& operator=(const Waiter&) = delete;
    void cancel();
    [[nodiscard]] bool is_waiting() const { return flow_ != nullptr; }

   private:
    friend class FairQueue;
    Flow* flow_ = nullptr;
    Waiter* previous_ = nullptr;
    Waiter* next_ = nullptr;
    Duration estimate_{};
    Callback<Permit> admitted_;
  };

  FairQueue(const FairQueueOptions& options, env::Loop& loop, const env::Clock& clock);

  /// `user` is empty for an anonymous client, whose address then counts as its user. The flow may be forgotten at the
  /// next call, unless the caller copies the pointer, or the flow has a permit or a waiter.
  [[nodiscard]] const std::shared_ptr<Flow>& flow_of(std::string_view user, std::string_view connection);
  /// Returns an empty permit if the request must wait.
  [[nodiscard]] Permit try_admit(Flow& flow, Duration estimate);
  /// Calls `admitted` in a later loop iteration.
  void enqueue(Flow& flow, Duration estimate, Waiter& waiter, Callback<Permit> admitted);

  [[nodiscard]] std::size_t waiting() const { return waiting_; }
  /// The time that admitted requests have taken lately.
  [[nodiscard]] Duration latency() const { return sampler_.latency(); }
  /// About how long a new request of the flow would take, with its wait. Zero for a flow without a backlog: it has no
  /// waiting request, and less than its share of the smallest window in progress.
  [[nodiscard]] Duration delay_behind_backlog(const Flow& flow) const;
  [[nodiscard]] static bool has_waiting(const Flow& flow);
  /// True if requests of the flow wait or are in progress.
  [[nodiscard]] static bool has_requests(const Flow& flow);

 private:
  using Ready = std::multimap<Duration, Flow*>;

  [[nodiscard]] bool is_within_share(const Flow& flow, Duration estimate) const;
  [[nodiscard]] Permit admit(Flow& flow, Duration estimate);
  /// Call it after any change of `flow`.
  void update(Flow& flow);
  void leave_ready(Flow& flow);
  void end_sample(bool has_run);
  void measure_latency(Duration cost);
  void dispatch_soon();
  void dispatch(std::uint64_t);
  void age(std::uint64_t);
  void release_abandoned(std::uint64_t);

  const FairQueueOptions options_;
  const env::Clock& clock_;
  std::unordered_map<std::string, std::shared_ptr<Flow>> flows_;
  std::unordered_map<std::string, std::shared_ptr<std::int64_t>> users_;  ///< the number of active flows of each
  std::string key_;                                                       ///< scratch space of flow_of()
  std::size_t sweep_at_ = 0;  ///< idle flows are forgotten when there are this many flows
  std::int64_t active_users_ = 0;
  std::size_t waiting_ = 0;
  Duration queued_{};  ///< the estimates of all waiting requests
  std::uint16_t last_number_ = 0;

  Ready ready_;  ///< the flows whose next request waits only for its turn, by its virtual finish time
  Duration virtual_time_{};
  Duration window_ = options_.min_window;
  Duration charged_{};  ///< the part of the window that is in use
  Duration overdue_{};  ///< the charges of the requests that have left the window by their age
  std::uint64_t round_ = 0;
  Duration spent_{};  ///< the cost that was completed in this round, which began with the last dispatch()

  Duration idle_latency_{};
  Instant probe_began_;
  bool may_probe_ = true;
  env::LatencySampler sampler_;
  Duration load_of_sample_{};  ///< the cost in progress when the current sample began
  Duration load_of_last_sample_{};
  env::Timer dispatch_timer_;
  env::Timer aging_timer_;
  env::Timer abandoned_timer_;
  std::deque<std::pair<Instant, Permit>> abandoned_;  ///< with the time of their release; destroyed first
};

}  // namespace quorate::admission
