#pragma once
// The client port of a node that keeps the cluster's members itself (node/member_group.h). It serves the calls of
// `quorate member`, `quorate status` and `quorate doctor`, and /metrics, /livez, /readyz and /health.
//
// It has no users: whoever may connect may change the members. --client-cert-auth restricts that.
// Owned by the daemon, on the loop.

#include <memory>
#include <string>

#include "codec/field_writer.h"
#include "server/hosted_service.h"

namespace quorate::server {

[[nodiscard]] std::unique_ptr<ServiceFrontend> make_members_port(const ServiceContext& context);

/// An encoded quorate.v1.DescribeResponse (proto/quorate/membership.proto), without the node's history. `own_fields`:
/// further fields of its message Node.
[[nodiscard]] std::string describe_cluster(const node::Node& node, Version cluster_version,
                                           codec::FieldWriter own_fields = {});

}  // namespace quorate::server
