#include "library/service/session_order.h"

#include <algorithm>
#include <utility>

#include "library/state/sessions.h"

namespace quorate::library {

std::uint64_t SessionOrder::begin(v1::Once once, Done<std::string>& done) {
  done = [order = shared_from_this(), once, inner = std::move(done)](v1::Result<std::string> result) mutable {
    if (result || result.error().code == v1::ErrorCode::refused ||
        result.error().code == v1::ErrorCode::session_expired) {
      order->end(once, static_cast<bool>(result));
    }
    inner(std::move(result));
  };
  const std::lock_guard lock(mutex_);
  Numbers& numbers = numbers_of(once.session);
  const auto place = std::ranges::lower_bound(numbers, once.number);
  const std::uint64_t after = place == numbers.begin() ? 0 : *std::prev(place);
  if (place == numbers.end() || *place != once.number) {
    numbers.insert(place, once.number);
  }
  if (numbers.size() > Sessions::kWindow) {  // keeps the first failure, and this number for the next command
    numbers.erase(numbers.back() == once.number ? std::next(numbers.begin()) : std::prev(numbers.end()));
  }
  return after;
}

void SessionOrder::end(v1::Once once, bool is_applied) {
  const std::lock_guard lock(mutex_);
  Numbers& numbers = numbers_of(once.session);
  std::erase_if(numbers,
                [&](std::uint64_t number) { return is_applied ? number <= once.number : number == once.number; });
  if (numbers.empty()) {
    recent_.erase(once.session);
  }
}

SessionOrder::Numbers& SessionOrder::numbers_of(std::uint64_t session) {
  if (recent_.size() > Sessions::kMaxSessions) {
    older_ = std::exchange(recent_, {});
  }
  recent_.insert(older_.extract(session));
  return recent_[session];
}

}  // namespace quorate::library
