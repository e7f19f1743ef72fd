#include "admission/fair_queue.h"

#include <algorithm>
#include <array>

#include "base/assert.h"
#include "env/address.h"

namespace quorate::admission {
namespace {

// A generation of a flow's requests lasts this long, plus a multiple of their cost. They linger after the next one.
// Overdue requests prolong it, so the window of a node that is merely slow does not grow without bound.
constexpr Duration kMinGeneration = std::chrono::milliseconds(250);
constexpr int kSlowdownToLinger = 8;
constexpr int kSlowdownOfOverdue = 64;
constexpr Duration kAgingInterval = std::chrono::milliseconds(50);
/// A faster request has waited for neither a disk nor a peer.
constexpr Duration kMinProbeLatency = std::chrono::microseconds(100);

}  // namespace

struct FairQueue::Flow {
  /// The requests in the window that were admitted in one generation.
  struct Generation {
    Duration charged{};
    std::uint32_t requests = 0;
  };

  FairQueue& queue;
  std::shared_ptr<std::int64_t> active_flows;  ///< the count for this flow's user
  Duration surplus{};                          ///< a moving average; see Permit::settle()
  bool is_active = false;                      ///< the flow is ready, or has requests in the window

  std::array<Generation, 2> recent{};  ///< indexed by the lowest bit of the generation
  std::uint32_t generation = 0;
  Duration generation_age{};
  std::uint32_t lingering = 0;
  Duration overdue{};  ///< its part of FairQueue::overdue_
  std::uint64_t round = 0;
  Duration spent{};  ///< in `round`

  Waiter* first = nullptr;
  Waiter* last = nullptr;
  Duration queued{};  ///< the estimates of its waiting requests
  bool is_ready = false;
  Ready::iterator entry{};        ///< valid while the flow is ready
  Ready::node_type spare_node{};  ///< otherwise, so that it need not be allocated again

  [[nodiscard]] Duration charged() const { return recent[0].charged + recent[1].charged; }
  [[nodiscard]] Duration spent_in_round() const { return round == queue.round_ ? spent : Duration(); }
  [[nodiscard]] bool is_blocked() const { return lingering >= queue.options_.max_lingering; }
  [[nodiscard]] Duration charge_for(Duration estimate) const {
    return std::min(estimate + surplus, queue.options_.max_charge);
  }
};

FairQueue::FairQueue(const FairQueueOptions& options, env::Loop& loop, const env::Clock& clock)
    : options_(options),
      clock_(clock),
      dispatch_timer_(loop, Callback<>::to<&FairQueue::dispatch>(this)),
      aging_timer_(loop, Callback<>::to<&FairQueue::age>(this)),
      abandoned_timer_(loop, Callback<>::to<&FairQueue::release_abandoned>(this)) {}

const std::shared_ptr<FairQueue::Flow>& FairQueue::flow_of(std::string_view user, std::string_view connection) {
  key_.assign(connection).append(1, '\0').append(user);
  if (const auto found = flows_.find(key_); found != flows_.end()) {
    return found->second;
  }
  if (flows_.size() >= sweep_at_) {
    std::erase_if(flows_, [](const auto& one) {
      return one.second.use_count() == 1 && !one.second->is_active && one.second->lingering == 0;
    });
    std::erase_if(users_, [](const auto& one) { return one.second.use_count() == 1; });
    sweep_at_ = 2 * flows_.size() + 4096;
  }
  // The prefixes keep a user from taking the name of an address.
  std::string name = user.empty() ? "address " + std::string(env::host_of(connection)) : "user " + std::string(user);
  const auto& active_flows = users_.try_emplace(std::move(name), std::make_shared<std::int64_t>()).first->second;
  return flows_[key_] = std::make_shared<Flow>(Flow{*this, active_flows, options_.first_surplus});
}

bool FairQueue::has_waiting(const Flow& flow) { return flow.first != nullptr; }
bool FairQueue::has_requests(const Flow& flow) { return flow.is_active || flow.lingering > 0; }

/// By Little's law, the requests in progress are replaced once in each latency.
Duration FairQueue::delay_behind_backlog(const Flow& flow) const {
  const std::int64_t shares = active_users_ * *flow.active_flows;
  if (flow.first == nullptr && (flow.charged() + flow.overdue) * shares < options_.min_window) {
    return {};
  }
  const auto ratio = [](Duration a, Duration b) {
    return static_cast<double>(a.count()) / static_cast<double>(b.count());
  };
  // A window that is too large for a starved CPU is a queue too, so the latency follows the load. That is not so
  // while round trips dominate it, hence the limit.
  constexpr double kMaxGrowth = 2;
  const Duration load = charged_ + overdue_;
  const double growth = std::min(kMaxGrowth, ratio(load, std::max(load_of_last_sample_, options_.min_window)));
  // The other flows get their shares meanwhile, as far as they have waiting requests.
  const Duration ahead = std::min(flow.queued * shares, queued_);
  const double latencies = growth * (1 + ratio(ahead, std::max(window_, charged_)));
  return std::chrono::duration_cast<Duration>(latencies * latency());
}

// ---- admission

FairQueue::Permit FairQueue::try_admit(Flow& flow, Duration estimate) {
  if (flow.first != nullptr || flow.is_blocked()) {
    return {};
  }
  const bool has_room = ready_.empty() && charged_ < window_ && spent_ < options_.quantum;
  return has_room || is_within_share(flow, estimate) ? admit(flow, estimate) : Permit();
}

bool FairQueue::is_within_share(const Flow& flow, Duration estimate) const {
  const std::int64_t flows = *flow.active_flows;
  const std::int64_t shares = (active_users_ + (flows == 0 ? 1 : 0)) * (flows + (flow.is_active ? 0 : 1));
  // A flow whose requests complete at once is never active, so the total is checked too.
  return flow.charged() + flow.charge_for(estimate) <= window_ / shares &&
         flow.spent_in_round() <= options_.quantum / shares && spent_ < 2 * options_.quantum;
}

FairQueue::Permit FairQueue::admit(Flow& flow, Duration estimate) {
  Permit permit;
  permit.held_ = {&flow, estimate, flow.charge_for(estimate), flow.generation, ++last_number_};
  if (may_probe_ && charged_ == Duration() && waiting_ == 0) {
    permit.held_.is_probe = true;
    probe_began_ = clock_.now();
  }
  if (sampler_.is_idle()) {
    permit.held_.is_sample = true;
    sampler_.begin(clock_.now());
    load_of_sample_ = charged_ + overdue_;
  }
  Flow::Generation& generation = flow.recent[flow.generation % 2];
  generation.charged += permit.held_.charge;
  ++generation.requests;
  charged_ += permit.held_.charge;
  update(flow);
  return permit;
}

void FairQueue::update(Flow& flow) {
  const bool is_ready = flow.first != nullptr && !flow.is_blocked();
  const bool is_active = is_ready || flow.recent[0].requests + flow.recent[1].requests > 0;
  if (is_active != std::exchange(flow.is_active, is_active)) {
    active_users_ -= *flow.active_flows > 0 ? 1 : 0;
    *flow.active_flows += is_active ? 1 : -1;
    active_users_ += *flow.active_flows > 0 ? 1 : 0;
  }
  if (!is_ready && flow.is_ready) {
    leave_ready(flow);
  } else if (is_ready && !std::exchange(flow.is_ready, true)) {
    if (flow.spare_node.empty()) {
      flow.spare_node = ready_.extract(ready_.emplace(Duration(), &flow));
    }
    flow.spare_node.key() = virtual_time_ + (flow.first->estimate_ + flow.surplus) * *flow.active_flows;
    flow.entry = ready_.insert(std::move(flow.spare_node));
    dispatch_soon();
  }
}

void FairQueue::leave_ready(Flow& flow) {
  flow.is_ready = false;
  flow.spare_node = ready_.extract(flow.entry);
}

// ---- waiting

void FairQueue::enqueue(Flow& flow, Duration estimate, Waiter& waiter, Callback<Permit> admitted) {
  QUORATE_ASSERT(!waiter.is_waiting(), "a request waits in one place", waiting_);
  waiter.flow_ = &flow;
  waiter.estimate_ = estimate;
  waiter.admitted_ = admitted;
  waiter.next_ = nullptr;
  waiter.previous_ = std::exchange(flow.last, &waiter);
  (waiter.previous_ == nullptr ? flow.first : waiter.previous_->next_) = &waiter;
  ++waiting_;
  flow.queued += estimate;
  queued_ += estimate;
  update(flow);
}

void FairQueue::Waiter::cancel() {
  Flow* const flow = std::exchange(flow_, nullptr);
  if (flow == nullptr) {
    return;
  }
  (previous_ == nullptr ? flow->first : previous_->next_) = next_;
  (next_ == nullptr ? flow->last : next_->previous_) = previous_;
  if (previous_ == nullptr && flow->is_ready) {
    flow->queue.leave_ready(*flow);  // the next request has another finish time
  }
  --flow->queue.waiting_;
  flow->queued -= estimate_;
  flow->queue.queued_ -= estimate_;
  flow->queue.update(*flow);
}

void FairQueue::dispatch_soon() {
  if (!dispatch_timer_.is_armed()) {
    dispatch_timer_.arm(clock_.now());
  }
}

void FairQueue::dispatch(std::uint64_t) {
  ++round_;
  spent_ = {};
  may_probe_ = true;
  while (!ready_.empty() && spent_ < options_.quantum) {
    const auto [finish, flow] = *ready_.begin();
    Waiter& waiter = *flow->first;
    if (charged_ >= window_ && !is_within_share(*flow, waiter.estimate_)) {
      break;
    }
    virtual_time_ = finish;
    Permit permit = admit(*flow, waiter.estimate_);
    waiter.cancel();
    waiter.admitted_(std::move(permit));
  }
  if (ready_.empty()) {
    virtual_time_ = {};
  } else if (!aging_timer_.is_armed()) {
    aging_timer_.arm(clock_.now() + kAgingInterval);
  }
}

void FairQueue::age(std::uint64_t) {
  const Duration min_age = kMinGeneration + kSlowdownOfOverdue * overdue_;
  for (const auto& [key, flow] : flows_) {  // no flow becomes ready here, so their order has no effect
    flow->generation_age += kAgingInterval;
    if (flow->generation_age >= min_age + kSlowdownToLinger * flow->charged()) {
      flow->generation_age = {};
      const Flow::Generation oldest = std::exchange(flow->recent[++flow->generation % 2], {});
      charged_ -= oldest.charged;
      overdue_ += oldest.charged;
      flow->overdue += oldest.charged;
      flow->lingering += oldest.requests;
      update(*flow);
    }
  }
  dispatch_soon();
}

// ---- completion

void FairQueue::Permit::settle(Duration surplus) {
  if (held_.flow == nullptr) {
    return;
  }
  Flow& flow = *held_.flow;
  FairQueue& queue = flow.queue;
  leave_window(held_.estimate + surplus);
  // Others have waited behind a very costly request. Keep the window full, so that no such request follows at once.
  if (surplus > queue.options_.max_window && queue.charged_ + queue.overdue_ > flow.charged()) {
    queue.admit(flow, surplus).abandon();
  }
  flow.surplus += (surplus - flow.surplus) / 4;
}

void FairQueue::Permit::abandon() {
  if (held_.flow != nullptr) {
    FairQueue& queue = held_.flow->queue;
    if (std::exchange(held_.is_sample, false)) {
      queue.sampler_.abandon(queue.clock_.now());
      queue.load_of_last_sample_ = queue.load_of_sample_;
    }
    const Instant begin = queue.abandoned_.empty() ? queue.clock_.now() : queue.abandoned_.back().first;
    const Instant end = begin + 2 * held_.charge;
    queue.abandoned_.emplace_back(end, std::move(*this));
    queue.abandoned_timer_.arm_no_later_than(end);
  }
}

void FairQueue::release_abandoned(std::uint64_t) {
  for (const Instant now = clock_.now(); !abandoned_.empty(); abandoned_.pop_front()) {
    if (abandoned_.front().first > now) {
      abandoned_timer_.arm(abandoned_.front().first);
      return;
    }
  }
}

void FairQueue::Permit::leave_window(Duration cost) {
  Flow& flow = *held_.flow;
  FairQueue& queue = flow.queue;
  const Duration charge = std::exchange(held_.charge, {});
  if (std::exchange(held_.is_sample, false)) {
    queue.end_sample(/*has_run=*/cost > Duration());
  }
  if (flow.generation - held_.generation >= 2) {  // it lingers already
    queue.overdue_ -= charge;
    flow.overdue -= charge;
    return;
  }
  Flow::Generation& generation = flow.recent[std::exchange(held_.generation, flow.generation - 2) % 2];
  generation.charged -= charge;
  --generation.requests;
  ++flow.lingering;
  // The window has already limited the estimates of requests that were in progress together.
  const Duration spent = held_.number == queue.last_number_ ? cost : cost - held_.estimate;
  flow.spent = flow.spent_in_round() + spent;
  flow.round = queue.round_;
  queue.charged_ -= charge;
  queue.spent_ += spent;
  if (held_.is_probe) {
    queue.measure_latency(cost);
  }
  queue.update(flow);
  if (!queue.ready_.empty() || queue.spent_ >= queue.options_.quantum) {
    queue.dispatch_soon();
  }
}

void FairQueue::Permit::release() {
  leave_window(held_.estimate);
  if (Flow& flow = *held_.flow; flow.lingering-- == flow.queue.options_.max_lingering) {
    flow.queue.update(flow);
  }
}

void FairQueue::end_sample(bool has_run) {
  if (has_run) {
    sampler_.end(clock_.now());
    load_of_last_sample_ = load_of_sample_;
  } else {
    sampler_.discard();
  }
}

/// The window must cover the round trips, or the loop would idle meanwhile. It must not cover its own queue.
void FairQueue::measure_latency(Duration cost) {
  const Duration latency = std::min(clock_.now() - probe_began_ - 2 * (cost + charged_), options_.max_window);
  may_probe_ = latency >= kMinProbeLatency;
  if (may_probe_) {
    idle_latency_ = idle_latency_ == Duration() ? latency : std::min(latency, 2 * idle_latency_);
    window_ = std::min(options_.min_window + 3 * idle_latency_, options_.max_window);
  }
}

}  // namespace quorate::admission
