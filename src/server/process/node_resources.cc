#include "server/process/node_resources.h"

#include <utility>

#include <fmt/format.h>

#include "base/text.h"
#include "env/posix/entropy.h"
#include "group/quorum_recovery.h"
#include "server/data/etcd_fence.h"
#include "server/data/unused_directory.h"
#include "server/data/wal_directory.h"

namespace quorate::server {
namespace {

/// Writes the node's first log line.
void log_starting(const MemberOptions& options, const ClusterIdentity& identity, const consensus::Protocol& protocol,
                  const posix::DataDirectory& directory, EventLog& log) {
  const quorum::PhaseSizes& sizes = identity.quorum_sizes;
  log.info("starting", {{"name", options.name},
                        {"member", hex(identity.self.value())},
                        {"cluster", hex(identity.cluster.value())},
                        {"members", std::to_string(identity.members.size())},
                        {"consensus", std::string(protocol.name())},
                        {"quorums", sizes.are_majorities() ? "majorities" : sizes.text()},
                        {"data", options.data_dir},
                        {"start", std::to_string(directory.incarnation().value())}});
  if (const std::uint32_t mode = directory.open_to_others(); mode != 0) {
    log.warn("the data directory is accessible to other users, although its contents are not",
             {{"data", options.data_dir}, {"mode", fmt::format("{:04o}", mode)}, {"next", "chmod 0700"}});
  }
}

Status take_recovered_cluster_id(NodeResources& resources, EventLog& log) {
  const ClusterId cluster = resources.directory->cluster();
  const Result<std::optional<group::QuorumRecovery>> stored = group::read_quorum_recovery(*resources.files, cluster);
  QUORATE_TRY(stored);
  if (!*stored) {
    return {};
  }
  if ((*stored)->is_frozen()) {
    log.warn("this member is frozen for the recovery of a lost quorum, and elects no leader",
             {{"next", "if `quorate range recover` was interrupted, repeat it"}});
  }
  return (*stored)->cluster == cluster ? Status() : resources.directory->change_cluster((*stored)->cluster);
}

}  // namespace

Result<NodeResources> open_node_resources(const MemberOptions& options, ClusterIdentity& identity,
                                          const consensus::Protocol& protocol, EventLog& log) {
  NodeResources resources;
  Result<std::unique_ptr<posix::EventLoop>> loop = posix::EventLoop::make();
  QUORATE_TRY(loop);
  resources.loop = std::move(*loop);
  const posix::DataIdentity who{.cluster = identity.cluster,
                                .member = identity.self,
                                .protocol = std::string(protocol.name()),
                                .quorum_sizes = identity.quorum_sizes};
  Result<posix::DataDirectory> directory = posix::DataDirectory::open(
      options.data_dir, who, origin_of(identity), [&options] { return is_unused(options.data_dir); },
      {.allows_foreign_files = true, .has_marker = options.may_replace_etcd()});
  QUORATE_TRY(directory);
  resources.directory = std::move(*directory);
  Result<posix::Descriptor> log_lock =
      prepare_wal_directory(options.data_dir, options.wal_dir, resources.directory->data_dir_id());
  QUORATE_TRY(log_lock);
  resources.log_lock = std::move(*log_lock);
  if (options.may_replace_etcd()) {
    QUORATE_TRY(fence_etcd(options.data_dir));
  }
  Result<std::unique_ptr<posix::PosixFiles>> files = posix::PosixFiles::open(options.data_dir, *resources.loop);
  QUORATE_TRY(files);
  resources.files = std::move(*files);
  QUORATE_TRY(take_recovered_cluster_id(resources, log));
  identity.cluster = resources.directory->cluster();
  resources.instance = {resources.directory->incarnation(), resources.directory->data_dir_id(),
                        posix::SystemEntropy().next()};
  log_starting(options, identity, protocol, *resources.directory, log);
  return resources;
}

}  // namespace quorate::server
