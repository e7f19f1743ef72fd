#pragma once
// HTTP requests that wait for the result of one check, such as a probe's read. Any number of them cost one check.
//
// Invariants:
//   1. At most one check is in progress.
//   2. A success counts only for the requests that came before its check began. The others get the next check.
//   3. A failure counts for all requests, so none waits for two timeouts.
//   4. A request whose client has left is forgotten.
// Owned by a handler, on the loop.

#include <functional>
#include <list>
#include <memory>
#include <string_view>
#include <utility>

#include "net/rpc/server.h"

namespace quorate::rpc {

class SharedCheck {
 public:
  /// `failure` is empty after a success.
  using Done = std::function<void(std::shared_ptr<HttpResponder> responder, std::string_view failure)>;

  /// `begin` starts a check. Its end must be reported with finish().
  explicit SharedCheck(std::function<void()> begin) : begin_(std::move(begin)) {}
  ~SharedCheck();
  SharedCheck(const SharedCheck&) = delete;
  SharedCheck& operator=(const SharedCheck&) = delete;

  void wait(std::shared_ptr<HttpResponder> responder, Done done);
  void finish(std::string_view failure);

 private:
  struct Waiting final : HttpProducer {
    void on_client_gone() override { list->erase(place); }

    std::list<Waiting>* list = nullptr;
    std::list<Waiting>::iterator place;
    std::shared_ptr<HttpResponder> responder;
    Done done;
  };

  static void move_all(std::list<Waiting>& from, std::list<Waiting>& to);
  void begin_if_needed();

  const std::function<void()> begin_;
  bool is_running_ = false;
  std::list<Waiting> current_;  ///< they came before the running check began
  std::list<Waiting> next_;
};

}  // namespace quorate::rpc
