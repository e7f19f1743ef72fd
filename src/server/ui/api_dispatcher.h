#pragma once
// Runs the web UI's API requests on worker threads. Identical concurrent requests share one response.
//
// Invariants:
//   1. Threads are started on demand.
//   2. At most kMaxCached responses are cached. The port's admission bounds the pending requests.
//   3. A cached response is dropped after kCacheTtl, even if no request arrives, and after every write.
//   4. A request made after a write never shares a response with one made before it, even if that one is still pending.
// Owned by a WebUi; runs on the loop. The destructor waits for running handlers.

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "env/posix/loop.h"
#include "env/posix/worker_thread.h"
#include "env/timer.h"
#include "server/ui/api.h"

namespace quorate::ui {

class ApiDispatcher {
 public:
  static constexpr Duration kCacheTtl = std::chrono::milliseconds(900);  ///< how long a response is cached
  static constexpr std::size_t kMaxCached = 64;
  using Done = std::function<void(const ApiResponse&)>;

  ApiDispatcher(std::function<ApiResponse(const ApiRequest&)> handler, posix::EventLoop& loop);

  /// Runs the handler on a worker thread, and passes its response to `done` on the loop. A cached response is passed
  /// immediately. `done` is never called after this object is destroyed.
  void dispatch(ApiRequest api_request, Done done);
  /// The number of pending requests and cached responses.
  [[nodiscard]] std::size_t size() const { return pending_.size(); }

 private:
  /// A frozen member delays each of the page's polls. With fewer threads than polls, these delays would add up.
  static constexpr std::size_t kThreads = 8;

  struct PendingRequest {
    std::vector<Done> waiting;
    std::optional<ApiResponse> response;
    Instant since;
  };
  struct Worker {
    std::unique_ptr<posix::WorkerThread> thread;  ///< null until it is needed
    std::size_t waiting = 0;
  };

  void take(const std::string& id, std::size_t worker, ApiResponse response);
  /// Drops expired responses, and re-arms the timer if any remain.
  void expire_responses(std::uint64_t);

  const std::function<ApiResponse(const ApiRequest&)> handler_;
  posix::EventLoop& loop_;
  /// Drops expired responses; armed while any response is cached.
  env::Timer expiry_timer_{loop_, Callback<>::to<&ApiDispatcher::expire_responses>(this)};
  std::map<std::string, PendingRequest> pending_;
  std::uint64_t unshared_count_ = 0;
  /// The number of completed writes and logins. It is part of the id of a shared request, so that a request made after
  /// a write never shares a response with an earlier request.
  std::uint64_t completed_once_ = 0;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  std::array<Worker, kThreads> workers_;
};

}  // namespace quorate::ui
