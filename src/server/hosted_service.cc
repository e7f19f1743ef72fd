#include "server/hosted_service.h"

#include <utility>

#include "server/config/node_config.h"

namespace quorate::server {

node::Notify notices_to(EventLog& log) {
  return [&log](const node::Notice& notice) {
    log.write_line(notice.is_warning ? Level::warn : Level::info, notice.message, notice.fields);
  };
}

service::ServicePlace place_of(const NodeContext& node, GroupId group, const consensus::Protocol& protocol) {
  service::ServiceConfig config = service_config_of(node.options, node.identity);
  config.follows_members = true;
  config.node_groups = &node.roster;
  if (!protocol.takes_quorum_sizes()) {
    config.quorum_sizes = {};  // they belong to the cluster's protocol, and this group runs another one
  }
  return {.config = config,
          .group = group,
          .self = node.identity.self,
          .incarnation = node.home.directory->incarnation(),
          .clock = *node.home.loop,
          .loop = *node.home.loop,
          .records = node.records,
          .traces = node.traces};
}

Status add_group(const NodeContext& node, std::string name, const service::ServicePlace& place,
                 const consensus::Protocol& protocol, service::ReplicatedService& service,
                 const std::vector<quorum::VoterWeight>& weights) {
  consensus::CoreConfig cores = core_config_of(node.options, node.identity);
  cores.quorum_sizes = place.config.quorum_sizes;
  cores.initial_membership.weights = weights;
  QUORATE_TRY(
      node.host.add_group({place.group, protocol.cores, std::move(cores)}, service.machine(), service.events()));
  service.attach(node.host.replica(place.group));
  node.roster.add({std::move(name), service, node.host.replica(place.group), place.config.quorum_sizes});
  return {};
}

}  // namespace quorate::server
