#pragma once
// The store's information about the cluster's members: their URLs from membership changes, and what each member
// published. The members' versions decide the version of the cluster.
// Owned by the store.

#include <map>
#include <span>

#include "etcd/store/image.h"
#include "etcd/store/records/journal.h"
#include "etcd/store/task.h"

namespace quorate::kv {

class Members {
 public:
  /// `runs_as`: the version that this node runs as.
  Members(Journal& journal, StoreObserver& observer, quorate::Version runs_as)
      : journal_(journal), observer_(observer), runs_as_(runs_as) {}
  void adopt(Image& image);

  void publish(const Task& task);
  void raise_version(Task& task);
  void mark_next_version(const Task& task);
  /// See StateMachine::configure().
  void configure(LogIndex index, std::span<const NodeId> members, std::span<const state::MemberWithUrls> member_urls);

  [[nodiscard]] const std::map<NodeId, Buffer>& published() const { return published_; }
  [[nodiscard]] const std::map<NodeId, Buffer>& urls() const { return urls_; }
  [[nodiscard]] quorate::Version cluster_version() const { return version_.version; }
  void hash_into(Hasher& hasher) const;

 private:
  void set_version(LogIndex index, VersionRecord record);

  Journal& journal_;
  StoreObserver& observer_;
  const quorate::Version runs_as_;
  std::map<NodeId, Buffer> published_;
  std::map<NodeId, Buffer> urls_;  ///< see Store::member_urls()
  VersionRecord version_;
};

}  // namespace quorate::kv
