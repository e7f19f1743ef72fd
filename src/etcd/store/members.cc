// The store's information about the cluster's members: their URLs from membership changes, and what each member
// published. The members' versions decide the version of the cluster.

#include <algorithm>

#include "base/assert.h"
#include "etcd/store/store_impl.h"

namespace quorate::kv {

void StoreImpl::run_publish_member(Task& task) {
  const NodeId member = task.command.header.request.origin;
  const Buffer description = Buffer::copy_of(task.command.request);
  members_[member] = description;
  add_side_op(task.id.index, {env::RecordBatch::Op::Kind::put, keys_.member(member), description});
  observer_.on_versions_changed();
}

/// Does nothing if a member has published an older version since the leader looked, or has left.
void StoreImpl::run_raise_version(Task& task) {
  const std::optional<VersionRaise> raise = read_version_raise(task.command.request);
  if (!raise) {
    task.reply.failure = Failure::malformed;
    return;
  }
  const auto has_version = [&](NodeId member) {
    const auto own = members_.find(member);
    return own != members_.end() && published_version(own->second.view()) >= raise->version;
  };
  if (raise->version <= version_.version || !std::ranges::all_of(raise->members, has_version)) {
    return;
  }
  QUORATE_ASSERT(raise->version <= limits_.version,
                 "all members had a newer version, so the cluster has it now; start this node with the newer program "
                 "again",
                 raise->version, limits_.version);
  set_version(task.id.index, {raise->version, version_.next_version_marks});
  observer_.on_versions_changed();
}

void StoreImpl::run_next_version_mark(Task& task) {
  set_version(task.id.index, {std::max(version_.version, kNextVersion), version_.next_version_marks + 1});
}

void StoreImpl::set_version(LogIndex index, VersionRecord record) {
  version_ = record;
  add_side_op(index, {env::RecordBatch::Op::Kind::put, keys_.version(), encode_version_record(record)});
}

/// A member that is missing in `members` was removed, and its id is never used again. A space before its URLs says so.
void StoreImpl::configure(LogIndex index, std::span<const NodeId> members,
                          std::span<const state::MemberWithUrls> member_urls) {
  skip(index);
  const auto keep = [this, index](NodeId node, ByteView text) {
    Buffer& known = member_urls_[node];
    if (known.view() != text) {
      known = Buffer::copy_of(text);
      add_side_op(index, {env::RecordBatch::Op::Kind::put, keys_.member_urls(node), known});
    }
  };
  for (const state::MemberWithUrls& member : member_urls) {
    keep(member.node, member.text);
  }
  for (const auto& [node, text] : member_urls_) {
    const std::string urls(text.view().substr(0, text.view().find(' ')));
    if (!urls.empty() && !std::ranges::binary_search(members, node)) {
      keep(node, " " + urls);
      if (members_.erase(node) > 0) {
        add_side_op(index, {env::RecordBatch::Op::Kind::erase, keys_.member(node), {}});
      }
    }
  }
}

}  // namespace quorate::kv
