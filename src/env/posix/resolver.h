#pragma once
// Resolves names without blocking the loop: getaddrinfo() runs on at most four threads.
//
// Invariants:
// 1. Answers arrive on the loop, one per call.
// 2. At most kMaxThreads lookups run and kMaxWaiting more wait. Further ones fail at once.
// 3. A lookup that hangs does not delay the end of the process.
// Owned by the transport; the threads keep alive what they need.

#include <functional>
#include <memory>
#include <vector>

#include "base/result.h"
#include "env/posix/address.h"
#include "env/posix/poster.h"

namespace quorate::env_posix {

class Resolver {
 public:
  using Answer = std::function<void(Result<std::vector<SocketAddress>>)>;
  static constexpr std::size_t kMaxThreads = 4;
  static constexpr std::size_t kMaxWaiting = 1024;

  explicit Resolver(std::shared_ptr<Poster> poster);
  ~Resolver();
  Resolver(const Resolver&) = delete;
  Resolver& operator=(const Resolver&) = delete;

  /// Calls `answer` on the loop in a later iteration, unless the loop has ended.
  void look_up(HostPort host, Answer answer);

 private:
  struct Shared;
  static void work(const std::shared_ptr<Shared>& shared);
  std::shared_ptr<Shared> shared_;
};

}  // namespace quorate::env_posix
