#pragma once
// The store's information about the cluster's members: their URLs from membership changes, and what each member
// published. The members' versions determine the cluster version.
// Owned by the store.

#include <map>
#include <span>

#include "etcd/store/apply_task.h"
#include "etcd/store/loaded_state.h"
#include "etcd/store/records/write_buffer.h"

namespace quorate::etcd::store {

class Members {
 public:
  /// `runs_as`: the version that this node runs as.
  Members(WriteBuffer& write_buffer, StoreObserver& observer, quorate::Version runs_as)
      : write_buffer_(write_buffer), observer_(observer), runs_as_(runs_as) {}
  void adopt(LoadedState& loaded);

  void publish(const ApplyTask& task);
  void raise_version(ApplyTask& task);
  /// See StateMachine::configure().
  void configure(LogIndex index, std::span<const NodeId> members, std::span<const group::MemberWithUrls> member_urls);

  [[nodiscard]] const std::map<NodeId, Buffer>& published() const { return published_; }
  [[nodiscard]] const std::map<NodeId, Buffer>& urls() const { return urls_; }
  [[nodiscard]] quorate::Version cluster_version() const { return version_.version; }
  void hash_into(Hasher& hasher) const;

 private:
  void set_version(LogIndex index, VersionRecord record);

  WriteBuffer& write_buffer_;
  StoreObserver& observer_;
  const quorate::Version runs_as_;
  std::map<NodeId, Buffer> published_;
  std::map<NodeId, Buffer> urls_;  ///< see Store::member_urls()
  VersionRecord version_;
};

}  // namespace quorate::etcd::store
