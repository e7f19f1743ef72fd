#pragma once
// The client port of a node that manages the membership itself (node/member_group.h). Serves the RPCs of `quorate
// member`, `quorate status` and `quorate doctor`, and /metrics, /livez, /readyz and /health.
//
// There are no users: any client that can connect can change the membership, unless the node has private data
// (service::OperatorRights). Use --client-cert-auth to restrict access. Owned by the daemon; runs on the loop.

#include <memory>
#include <string>

#include "codec/field_writer.h"
#include "server/hosted_service.h"

namespace quorate::server {

[[nodiscard]] std::unique_ptr<ServiceFrontend> make_members_port(const ServiceContext& context);

/// Returns an encoded quorate.v1.DescribeResponse (proto/quorate/membership.proto), without the node's history.
/// `own_fields`: additional fields for its node description. `known_digest`: that of the request.
[[nodiscard]] std::string describe_cluster(const node::Node& node, Version cluster_version,
                                           codec::FieldWriter own_fields = {}, std::uint64_t known_digest = 0);

}  // namespace quorate::server
