#pragma once
// Answers the questions of all open pages on worker threads. Equal questions at the same time share one answer.
//
// Invariants:
// 1. The threads start only with the first question.
// 2. At most kMaxRequests wait or are remembered; further ones get 503.
// 3. An answer is forgotten after kCacheTtl, even if nobody asks again, and after each change.
// 4. A question after a change shares no answer with one from before it, even if that one still waits.
// Owned by a Page, on the loop. The destructor waits for the questions that are being answered.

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
  static constexpr Duration kCacheTtl = std::chrono::milliseconds(900);  ///< how long equal questions share an answer
  static constexpr std::size_t kMaxRequests = 64;
  using Done = std::function<void(const ApiResponse&)>;

  ApiDispatcher(std::function<ApiResponse(const ApiRequest&)> handler, posix::EventLoop& loop);

  /// `done` is called later, on the loop; not after this object is gone.
  void dispatch(ApiRequest api_request, Done done);
  /// Questions that wait, and answers that are remembered.
  [[nodiscard]] std::size_t size() const { return pending_.size(); }

 private:
  static constexpr std::size_t kThreads = 3;  // so that a member that does not answer does not delay everything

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
  /// Forgets the answers that are not fresh any more, and looks again while there are others.
  void expire_responses(std::uint64_t);

  const std::function<ApiResponse(const ApiRequest&)> handler_;
  posix::EventLoop& loop_;
  /// Armed while there is an answer to forget.
  env::Timer expiry_timer_{loop_, Callback<>::to<&ApiDispatcher::expire_responses>(this)};
  std::map<std::string, PendingRequest> pending_;
  std::uint64_t unshared_count_ = 0;
  std::uint64_t completed_once_ = 0;  ///< part of the ids of shared questions, for invariant 4
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  std::array<Worker, kThreads> workers_;
};

}  // namespace quorate::ui
