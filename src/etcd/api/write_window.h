#pragma once
// Bounds the bytes of the writes that are at the service. Further writes wait here, in order and without the service's
// timeout. Otherwise the service would refuse a burst that fits into client memory, as "too many requests".
//
// Owned by the Api's Requests, on the loop. It outlives its shares.

#include <cstddef>
#include <list>
#include <memory>

#include "env/clock.h"
#include "env/timer.h"

namespace quorate::etcd {

class WriteWindow {
  struct Release {
    std::size_t bytes;
    void operator()(WriteWindow* window) const { window->release(bytes); }
  };

 public:
  /// Writes of at most this size need no share. The service's limit on the number of requests bounds them.
  static constexpr std::size_t kSmallBytes = 512;
  using Share = std::unique_ptr<WriteWindow, Release>;
  using Place = std::list<Callback<>>::iterator;

  WriteWindow(std::size_t max_bytes, env::Loop& loop, const env::Clock& clock)
      : max_bytes_(max_bytes), clock_(clock), timer_(loop, Callback<>::to<&WriteWindow::resume>(this)) {}

  [[nodiscard]] bool is_open() const { return waiting_.empty() && bytes_ < max_bytes_; }
  [[nodiscard]] Share take(std::size_t bytes) {
    bytes_ += bytes;
    return {this, Release{bytes}};
  }
  /// `on_open` may take a share. The place is invalid from then on.
  [[nodiscard]] Place wait(Callback<> on_open) { return waiting_.insert(waiting_.end(), on_open); }
  void cancel(Place place) { waiting_.erase(place); }

 private:
  void release(std::size_t bytes) {
    bytes_ -= bytes;
    if (!waiting_.empty() && !timer_.is_armed()) {
      timer_.arm(clock_.now());
    }
  }
  void resume(std::uint64_t) {
    while (!waiting_.empty() && bytes_ < max_bytes_) {
      const Callback<> on_open = waiting_.front();
      waiting_.pop_front();
      on_open();
    }
  }

  const std::size_t max_bytes_;
  const env::Clock& clock_;
  std::size_t bytes_ = 0;
  std::list<Callback<>> waiting_;
  env::Timer timer_;
};

}  // namespace quorate::etcd
