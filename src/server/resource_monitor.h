#pragma once
// Measures the memory and the file descriptors in use, and updates the limits that depend on them. The rules are in
// node/memory_plan.h and listen/connection_limit.h.
//
// Owned by the daemon, on the loop, while its node runs.

#include <cstdint>
#include <optional>
#include <vector>

#include "admission/port/connection_limit.h"
#include "env/posix/loop.h"
#include "env/timer.h"
#include "group/host/host.h"
#include "net/rpc/client_memory.h"
#include "node/health/report.h"
#include "node/memory_plan.h"
#include "server/config/options.h"

namespace quorate::server {

class ResourceMonitor {
 public:
  /// All arguments outlive this object.
  ResourceMonitor(const ServerOptions& options, posix::EventLoop& loop, group::Host& host, rpc::ClientMemory& memory,
                  admission::ConnectionLimit& connections);

  /// The resources that clients use.
  [[nodiscard]] std::vector<health::ResourceUsage> usage() const;

 private:
  void measure_memory(std::uint64_t);
  void measure_descriptors(std::uint64_t);

  const node::MemoryPlan plan_;
  std::optional<std::uint64_t> fixed_client_bytes_;
  posix::EventLoop& loop_;
  group::Host& host_;
  rpc::ClientMemory& memory_;
  admission::ConnectionLimit& connections_;
  const int descriptor_limit_;  ///< at startup, when the ports have set their ceilings
  env::Timer memory_timer_{loop_, Callback<>::to<&ResourceMonitor::measure_memory>(this)};
  env::Timer descriptor_timer_{loop_, Callback<>::to<&ResourceMonitor::measure_descriptors>(this)};
};

}  // namespace quorate::server
