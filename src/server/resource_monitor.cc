#include "server/resource_monitor.h"

#include "env/posix/process_limits.h"
#include "group/conditions/condition_monitor.h"
#include "server/metrics/open_descriptors.h"

namespace quorate::server {

ResourceMonitor::ResourceMonitor(const ServerOptions& options, posix::EventLoop& loop, group::Host& host,
                                 rpc::ClientMemory& memory, admission::ConnectionLimit& connections)
    : plan_(node::plan_memory(options.memory_limit_bytes)),
      loop_(loop),
      host_(host),
      memory_(memory),
      connections_(connections),
      descriptor_limit_(posix::descriptor_limit()) {
  if (!options.clients.uses_free_memory) {
    fixed_client_bytes_ = options.clients.max_memory_bytes;
  }
  measure_memory(0);
  measure_descriptors(0);
}

void ResourceMonitor::measure_memory(std::uint64_t) {
  const node::MemoryReading reading{.data_bytes = host_.conditions().data_memory().used,
                                    .client_bytes = memory_.bytes(),
                                    .kept_bytes = memory_.lasting_bytes(),
                                    .client_limit_bytes = memory_.limit_bytes(),
                                    .resident_bytes = posix::anonymous_memory_bytes(),
                                    .machine_bytes = posix::machine_memory_bytes()};
  const node::PoolShares shares = node::divide_pool(plan_, reading, fixed_client_bytes_);
  memory_.set_limit_bytes(shares.client_limit_bytes);
  host_.lend_data_memory(shares.lent_bytes);
  if (plan_.limit_bytes != 0) {  // otherwise the shares never change
    memory_timer_.arm(loop_.now() + std::chrono::milliseconds(100));
  }
}

/// Runs rarely, because the count takes time for each descriptor before Linux 6.2.
void ResourceMonitor::measure_descriptors(std::uint64_t) {
  connections_.update(descriptor_limit_, count_open_descriptors(), memory_.limit_bytes());
  descriptor_timer_.arm(loop_.now() + std::chrono::seconds(5));
}

std::vector<health::ResourceUsage> ResourceMonitor::usage() const {
  constexpr auto kKept = rpc::ClientMemory::Account::kept;
  return {{.resource = health::Resource::connections,
           .used = connections_.connections(),
           .limit = connections_.max_connections(),
           .is_full = connections_.connections() >= connections_.max_connections()},
          {.resource = health::Resource::client_memory,
           .used = memory_.bytes(kKept),
           .limit = memory_.share_bytes(kKept),
           .is_full = !memory_.may_keep(0)}};
}

}  // namespace quorate::server
