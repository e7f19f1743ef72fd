#pragma once
// The process of `quorate import etcd --from`. It runs the procedures of src/etcd/follow on threads, and prints what
// they do:
//
//   the main thread   joins etcd, then watches that the learner is still one, and removes it if it has stopped
//   PeerPort's three  the learner
//   the applier       writes the spool to the standby
//   the controller    saves the seed, compares, and carries out the switch while --take-over is connected
//
// The process may die at any moment, so it exits without stopping its threads.

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "etcd/follow/spool.h"
#include "follow/directory.h"
#include "server/config/url.h"

namespace quorate::follow {

struct FollowerOptions {
  std::vector<client::Endpoint> etcd{};
  std::vector<client::Endpoint> standby{};
  server::Url peer_url{};
  server::Url listen_url{};
  client::Security peer_security{};
  SpoolOptions spool{};
  std::chrono::seconds compare_interval{};
  bool is_dry_run = false;
};

/// The first byte that --take-over sends. The follower responds with lines, each of which begins with a Progress.
enum class Request : char { take_over = 't', take_over_assuming_stopped = 's' };
enum class Progress : char { message = ' ', done = '+', failed = '-' };

inline constexpr std::string_view kSwitchIsComplete = "the switch is complete; the follower is no longer needed";

/// Returns only if it has not started its threads: after a failure, a dry run, or an earlier switch.
[[nodiscard]] Status run_follower(const FollowerOptions& options, Directory& directory);

/// Repeats `attempt` while it fails temporarily, for about 20 seconds.
[[nodiscard]] Status with_retries(const std::function<Status()>& attempt);

}  // namespace quorate::follow
