#pragma once
// Resolves names without blocking the loop: getaddrinfo() runs on a few threads.
//
// Invariants:
// 1. Results arrive on the loop, one per call.
// 2. Calls for one name share a lookup, so a hanging lookup occupies only one thread. At most kMaxThreads lookups run.
//    Beyond kMaxNames names, or kMaxWaiting calls for one name, calls fail immediately.
// 3. A lookup that hangs does not delay process exit.
// Owned by the transport; the threads keep alive what they need.

#include <functional>
#include <memory>
#include <vector>

#include "base/result.h"
#include "env/posix/address.h"
#include "env/posix/task_runner.h"

namespace quorate::posix {

class Resolver {
 public:
  using LookupCallback = std::function<void(Result<std::vector<SocketAddress>>)>;
  static constexpr std::size_t kMaxThreads = 16;
  static constexpr std::size_t kMaxNames = 1024;
  static constexpr std::size_t kMaxWaiting = 1024;

  explicit Resolver(std::shared_ptr<TaskRunner> task_runner);
  ~Resolver();
  Resolver(const Resolver&) = delete;
  Resolver& operator=(const Resolver&) = delete;

  /// Calls `callback` on the loop in a later iteration, unless the loop has ended.
  void look_up(env::Address host, LookupCallback callback);
  /// The result of the last finished lookup; empty if there was none, or if it failed.
  [[nodiscard]] std::vector<SocketAddress> last_result(const env::Address& host) const;

 private:
  struct Shared;
  static void work(const std::shared_ptr<Shared>& shared);
  std::shared_ptr<Shared> shared_;
};

}  // namespace quorate::posix
