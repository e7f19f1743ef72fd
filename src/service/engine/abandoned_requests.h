#pragma once
// The bytes of large forwarded writes that were cancelled or have timed out. The leader may still append them, and does
// not send them back (group/forwarded_requests.h). On a slow link, other clients would otherwise wait for a second
// transfer.
//
// Invariant: it holds at most what a member forwards at once, and nothing once no write was abandoned for a request
// timeout.
// Owned by the request engine, on the loop.

#include <cstddef>
#include <map>

#include "env/timer.h"
#include "group/forwarded_requests.h"
#include "service/engine/engine_context.h"

namespace quorate::service {

class AbandonedRequests {
 public:
  explicit AbandonedRequests(const EngineContext& context) : context_(context) {}

  /// Keeps the request's bytes if the leader may omit them. To make room, it drops the oldest.
  void add(const Request& request) {
    const bool is_forwarded_write = request.kind == RequestKind::write && request.stage == Stage::forwarded;
    if (!is_forwarded_write || request.bytes.size() < group::kMinOmittedBytes) {
      return;
    }
    requests_.emplace(request.number, request.bytes);
    bytes_ += request.bytes.size();
    while (bytes_ > context_.config.max_forwarded_bytes()) {
      bytes_ -= requests_.extract(requests_.begin()).mapped().size();
    }
    timer_.arm(context_.clock.now() + context_.config.request_timeout);
  }

  /// Empty if the request is not kept.
  [[nodiscard]] ByteView find(Ticket number) const {
    const auto found = requests_.find(number);
    return found == requests_.end() ? ByteView() : found->second.view();
  }

 private:
  void on_timer(std::uint64_t) {
    requests_.clear();
    bytes_ = 0;
  }

  const EngineContext& context_;
  std::map<Ticket, Buffer> requests_;
  std::size_t bytes_ = 0;
  env::Timer timer_{context_.loop, Callback<>::to<&AbandonedRequests::on_timer>(this)};
};

}  // namespace quorate::service
