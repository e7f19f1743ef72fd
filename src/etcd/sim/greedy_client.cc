#include "etcd/sim/greedy_client.h"

#include <algorithm>
#include <utility>

#include "etcd/sim/requests.h"

namespace quorate::sim {
namespace {

constexpr Duration kBurstInterval = std::chrono::milliseconds(400);
constexpr std::uint64_t kMaxOvertakes = 8;
// A greedy write claims this many bytes for itself and for its response, so that a burst must wait for memory.
constexpr std::size_t kGreedyBytes = 50'000;
constexpr std::size_t kMemoryBytes = 20 * kGreedyBytes;

Buffer greedy_request(bool is_write, bool is_scan) {
  if (is_write) {
    return delete_request("greedy", "", false);
  }
  return range_request("k1", is_scan ? "l" : "", 0, false);
}

}  // namespace

GreedyClient::GreedyClient(etcd::KvService& service, const group::Environment& environment, Fail fail)
    : service_(service),
      clock_(environment.clock),
      fail_(std::move(fail)),
      memory_(kMemoryBytes, environment.loop, clock_, {}),
      admission_(environment.loop, clock_, &memory_),
      timer_(environment.loop, Callback<>::to<&GreedyClient::tick>(this)) {
  memory_.set_max_write_bytes(15 * kGreedyBytes);
  timer_.arm(clock_.now() + kBurstInterval);
}

GreedyClient::~GreedyClient() {
  for (const auto& [number, call] : calls_) {
    service_.abandon(call.ticket);
  }
  while (!calls_.empty()) {  // the order affects the run, and a map's own order of destruction is unspecified
    calls_.erase(std::prev(calls_.end()));
  }
}

bool GreedyClient::is_idle() const {
  return calls_.empty() && admission_.waiting() == 0 &&
         memory_.bytes() + memory_.bytes(admission::MemoryAccounts::Account::writes) == 0;
}

void GreedyClient::tick(std::uint64_t) {
  const auto waits = [](const auto& entry) { return entry.second.waiter.is_waiting(); };
  if (std::exchange(is_stuck_, !calls_.empty() && std::ranges::all_of(calls_, waits))) {
    fail_("FS-2: requests wait for admission, although none is in progress");
  }
  if (calls_.empty() && bursts_left_-- == 0) {
    return;
  }
  if (calls_.empty()) {
    for (std::size_t i = 0; i < 1500; ++i) {
      Kind next_kind = Kind::read;
      if (i % 50 == 0) {
        next_kind = Kind::write;
      } else if (i % 50 == 1) {
        next_kind = Kind::scan;
      }
      send(next_kind, false, std::to_string(i % 3));
    }
    send(Kind::write, true, "3");
  }
  timer_.arm(clock_.now() + kBurstInterval);
}

void GreedyClient::send(Kind kind, bool is_modest, std::string_view connection) {
  const Buffer request = greedy_request(kind == Kind::write, kind == Kind::scan);
  const etcd::RequestEstimate estimate =
      (kind == Kind::write ? etcd::estimate_write : etcd::estimate_range)(request.view(), service_.store());
  using admission::Admission;
  const Admission::Client client{is_modest ? "modest" : "greedy", connection};
  const std::size_t bytes = kind == Kind::write && !is_modest ? kGreedyBytes : 0;
  const Admission::Demand demand{estimate.is_scan ? Admission::Kind::scan : Admission::Kind::request, estimate.cost,
                                 bytes, bytes};
  Call& call = calls_[++last_call_];
  call.kind = kind;
  call.is_modest = is_modest;
  call.admitted_before = admitted_[estimate.is_scan];
  if (Admission::Grant grant = admission_.try_admit(client, demand)) {
    on_admitted(last_call_, std::move(grant));
  } else {
    admission_.enqueue(client, demand, call.waiter,
                       Callback<Admission::Grant>::to<&GreedyClient::on_admitted>(this, last_call_));
  }
}

void GreedyClient::on_admitted(std::uint64_t number, admission::Admission::Grant grant) {
  Call& call = calls_.at(number);
  const std::uint64_t overtakes = admitted_[call.kind == Kind::scan]++ - call.admitted_before;
  if (call.is_modest && overtakes > kMaxOvertakes) {
    fail_("FS-1: a modest client has waited for " + std::to_string(overtakes) + " requests of a greedy one");
  }
  for (const auto account :
       {admission::MemoryAccounts::Account::writes, admission::MemoryAccounts::Account::responses}) {
    if (memory_.bytes(account) >= memory_.share_bytes(account) + kGreedyBytes) {
      fail_("FS-3: the admitted requests hold " + std::to_string(memory_.bytes(account)) + " bytes of one account");
    }
  }
  is_stuck_ = false;
  call.grant = std::move(grant);
  const Buffer request = greedy_request(call.kind == Kind::write, call.kind == Kind::scan);
  const etcd::Client client = etcd::Client::node(Instant::max());
  const auto done = service::ResponseCallback::to<&GreedyClient::on_response>(this, number);
  call.ticket =
      call.kind == Kind::write ? service_.delete_range(request, client, done) : service_.range(request, client, done);
}

void GreedyClient::on_response(std::uint64_t number, const service::Response& response) {
  calls_.at(number).grant.permit.settle(
      admission::cost_of({.read_bytes = response.size_bytes(), .work = response.work}));
  calls_.erase(number);
}

}  // namespace quorate::sim
