#include "simulated_services.h"

#include <algorithm>
#include <vector>

#include "base/text.h"
#include "consensus/protocols/protocols.h"
#include "etcd/follow/sim/workload.h"
#include "etcd/sim/workload.h"
#include "ranges/sim/run/workload.h"
#include "register/sim/workload.h"
#include "zookeeper/sim/workload.h"

namespace quorate {
namespace {

/// The products that `service` names, in the order of the server's services.
std::vector<sim::Product> products_of(std::string_view service) {
  std::vector products = {sim::etcd_product(), sim::zookeeper_product(), ranges::simulated::ranges_product(),
                          ranges::simulated::transactions_product()};
  const std::vector<std::string_view> names = split(service == "both" ? "etcd,zookeeper" : service, ',');
  std::erase_if(products,
                [&](const sim::Product& one) { return service != "all" && std::ranges::count(names, one.name) == 0; });
  return products;
}

}  // namespace

bool is_simulated_service(std::string_view service) {
  return service == "library" || service == "both" || service == "helm" || service == "follow" || service == "all" ||
         (!service.empty() && products_of(service).size() == split(service, ',').size());
}

sim::RunSettings service_settings(std::string_view service, std::uint64_t seed, const consensus::CoreFactory& factory,
                                  bool has_fixed_servers) {
  if (service == "follow") {
    return sim::draw_settings(seed, factory, {sim::follow_product()});
  }
  std::optional<sim::OperatorKind> operator_kind;
  if (service == "both" || has_fixed_servers) {
    operator_kind = service == "both" ? sim::OperatorKind::server_list : sim::OperatorKind::none;
  }
  if (service == "helm") {
    operator_kind = sim::OperatorKind::stateful_set;
    const bool has_ranges = seed % 2 == 0 && factory.protocol == protocols::default_protocol().cores.protocol;
    service = has_ranges ? "etcd,ranges" : "etcd,zookeeper";
  }
  return sim::draw_settings(
      seed, factory, factory.keeps_log() ? products_of(service) : std::vector{sim::register_product()}, operator_kind);
}

}  // namespace quorate
