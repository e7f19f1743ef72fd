#include "etcd/sim/greedy_client.h"

#include <utility>

#include "etcd/sim/requests.h"

namespace quorate::sim {
namespace {

constexpr Duration kBurstInterval = std::chrono::milliseconds(400);
constexpr std::uint64_t kMaxOvertakes = 8;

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
      scheduler_(environment.loop, clock_),
      timer_(environment.loop, Callback<>::to<&GreedyClient::tick>(this)) {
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

void GreedyClient::tick(std::uint64_t) {
  if (std::exchange(is_stuck_, !calls_.empty() && scheduler_.waiting() == calls_.size())) {
    fail_("FS-2: requests wait in a fair queue, although none is in progress");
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
  service::FairQueue& queue = estimate.is_scan ? scheduler_.scans : scheduler_.requests;
  service::FairQueue::Flow& flow = *queue.flow_of(is_modest ? "modest" : "greedy", connection);
  Call& call = calls_[++last_call_];
  call.kind = kind;
  call.is_modest = is_modest;
  call.admitted_before = admitted_[estimate.is_scan];
  if (service::FairQueue::Permit permit = queue.try_admit(flow, estimate.cost)) {
    on_admitted(last_call_, std::move(permit));
  } else {
    queue.enqueue(flow, estimate.cost, call.waiter,
                  Callback<service::FairQueue::Permit>::to<&GreedyClient::on_admitted>(this, last_call_));
  }
}

void GreedyClient::on_admitted(std::uint64_t number, service::FairQueue::Permit permit) {
  Call& call = calls_.at(number);
  const std::uint64_t overtakes = admitted_[call.kind == Kind::scan]++ - call.admitted_before;
  if (call.is_modest && overtakes > kMaxOvertakes) {
    fail_("FS-1: a modest client has waited for " + std::to_string(overtakes) + " requests of a greedy one");
  }
  is_stuck_ = false;
  call.permit = std::move(permit);
  const Buffer request = greedy_request(call.kind == Kind::write, call.kind == Kind::scan);
  const etcd::Client client = etcd::Client::node(Instant::max());
  const auto done = service::ResponseCallback::to<&GreedyClient::on_response>(this, number);
  call.ticket =
      call.kind == Kind::write ? service_.delete_range(request, client, done) : service_.range(request, client, done);
}

void GreedyClient::on_response(std::uint64_t number, const service::Response& response) {
  calls_.at(number).permit.settle(service::cost_of({.read_bytes = response.size_bytes(), .work = response.work}));
  calls_.erase(number);
}

}  // namespace quorate::sim
