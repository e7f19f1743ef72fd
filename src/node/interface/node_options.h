#pragma once
// The settings with which a node is opened. A value type.

#include <cstddef>
#include <optional>
#include <string>

#include "cluster/membership/auto_join.h"
#include "cluster/membership/identity.h"
#include "cluster/start/start_facts.h"
#include "consensus/contract/core.h"
#include "group/host_config.h"
#include "node/consistency/comparison_config.h"
#include "service/cluster_members.h"
#include "service/service_config.h"

namespace quorate::node {

struct NodeOptions {
  cluster::ClusterIdentity identity;
  service::PublishedMember published;  ///< this member's name and the URLs for its clients
  consensus::CoreFactory cores;        ///< the cluster's protocol
  /// The next three configs need not set the fields that derive from `identity`: the node fills those in.
  group::HostConfig host;
  consensus::CoreConfig core;
  service::ServiceConfig service;
  std::size_t cache_bytes = 96U << 20;  ///< for the cached records of all state machines together
  ComparisonConfig comparison{};
  cluster::StartSettings start{};       ///< the settings from which the start was decided
  cluster::ServerList new_addresses{};  ///< see cluster::Opening
  /// Set if the servers in the operator's list join automatically. Otherwise only operators add members.
  std::optional<cluster::AutoJoinConfig> auto_join{};
  std::string advice_after_removal{};  ///< appended to the error when a removed member is restarted
  /// Appended to the error when a node runs on a copy of a running member's directory.
  std::string advice_for_copy = "move it aside, or begin a separate cluster from a backup";
  std::string advice_for_quarantine{};  ///< how to save a quarantined member's data, and how it rejoins
  std::string advice_to_rejoin{};       ///< the same for this very member, if that is more precise
  std::string advice_for_lost_voter{};  ///< what to do if the repair of a rollback waits for a member that is lost
  std::string advice_to_continue{};     ///< the command that makes this member's data the cluster's
  std::string host_label{};             ///< the operator's name for this node's machine; empty: unknown
};

}  // namespace quorate::node
