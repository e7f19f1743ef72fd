#include "etcd/store/state_machine/members.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/assert.h"

namespace quorate::etcd::store {

void Members::adopt(LoadedState& loaded) {
  published_ = std::move(loaded.members);
  urls_ = std::move(loaded.member_urls);
  version_ = loaded.version_record;
}

void Members::publish(const ApplyTask& task) {
  const NodeId member = task.command.header.request.origin;
  const Buffer description = Buffer::copy_of(task.command.request);
  published_[member] = description;
  write_buffer_.put(task.id.index, write_buffer_.keys().member(member), description);
  observer_.on_versions_changed();
}

/// Raises the cluster version, unless a member named in the command has left or been downgraded since it was proposed.
void Members::raise_version(ApplyTask& task) {
  const std::optional<VersionRaise> raise = read_version_raise(task.command.request);
  if (!raise) {
    task.reply.failure = Failure::malformed;
    return;
  }
  const auto has_version = [&](NodeId member) {
    const auto own = published_.find(member);
    return own != published_.end() && published_version(own->second.view()) >= raise->version;
  };
  if (raise->version <= version_.version || !std::ranges::all_of(raise->members, has_version)) {
    return;
  }
  QUORATE_ASSERT(raise->version <= runs_as_,
                 "all members had a newer version, so the cluster has it now; start this node with the newer program "
                 "again",
                 raise->version, runs_as_);
  set_version(task.id.index, {raise->version});
  observer_.on_versions_changed();
}

void Members::set_version(LogIndex index, VersionRecord record) {
  version_ = record;
  write_buffer_.put(index, write_buffer_.keys().version(), encode_version_record(record));
}

/// Stores the members' URLs. A known member that is missing from `members` was removed, and its id is never reused.
/// Removal is marked by a leading space in the stored URLs.
void Members::configure(LogIndex index, std::span<const NodeId> members,
                        std::span<const group::MemberWithUrls> member_urls) {
  const auto keep = [this, index](NodeId node, ByteView text) {
    Buffer& known = urls_[node];
    if (known.view() != text) {
      known = Buffer::copy_of(text);
      write_buffer_.put(index, write_buffer_.keys().member_urls(node), known);
    }
  };
  for (const group::MemberWithUrls& member : member_urls) {
    keep(member.node, member.text);
  }
  for (const auto& [node, text] : urls_) {
    const std::string urls(text.view().substr(0, text.view().find(' ')));
    if (!urls.empty() && !std::ranges::binary_search(members, node)) {
      keep(node, " " + urls);
      if (published_.erase(node) > 0) {
        write_buffer_.erase(index, write_buffer_.keys().member(node));
      }
    }
  }
}

void Members::hash_into(Hasher& hasher) const {
  for (const auto* known : {&published_, &urls_}) {
    for (const auto& [member, description] : *known) {
      hasher.add(member);
      hasher.add(description.view());
    }
  }
  hasher.add(std::uint64_t{version_.version});
}

}  // namespace quorate::etcd::store
