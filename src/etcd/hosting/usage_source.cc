#include "etcd/hosting/usage_source.h"

#include <algorithm>
#include <optional>

#include "etcd/store/index/key_index.h"
#include "etcd/wire/prefix.h"

namespace quorate::etcd {
namespace {

/// Counts the versions of `entry` after revision `counted`, until `work` is used up. Returns true if that was all of
/// them. Otherwise it advances `counted`.
bool count_versions(const store::KeyEntry& entry, std::int64_t recent_after, std::uint64_t& counted, std::size_t& work,
                    usage::Size& size) {
  const std::size_t versions = entry.version_count();
  for (std::size_t i = counted == 0 ? 0 : entry.count_up_to(static_cast<std::int64_t>(counted)); i < versions; ++i) {
    const store::Version version = entry.version_at(i);
    if (work >= usage::kSliceKeys && static_cast<std::uint64_t>(version.main) != counted) {
      return false;
    }
    const bool is_live = i + 1 == versions && entry.is_live();
    ++(is_live ? size.keys : size.old_versions);
    (is_live ? size.live_bytes : size.history_bytes) += version.size_bytes;
    size.recent_bytes += version.main > recent_after ? version.size_bytes : 0;
    counted = static_cast<std::uint64_t>(version.main);
    ++work;
  }
  return true;
}

}  // namespace

void UsageSource::note_revision(std::uint64_t) {
  const Instant now = clock_.now();
  marks_.push_back({now, store_.revision()});
  while (marks_.size() > 1 && now - marks_[1].time >= std::chrono::seconds(usage::kRecentSeconds)) {
    marks_.pop_front();
  }
  timer_.arm(now + kMarkInterval);
}

Status UsageSource::count_slice(usage::Scan& scan) const {
  const auth::AuthState& users = store_.auth();
  const auth::Caller caller{.kind = scan.user.empty() ? auth::Caller::Kind::anonymous : auth::Caller::Kind::user,
                            .user = scan.user,
                            .revision = users.revision()};
  if (users.check_user(caller) != auth::AuthError::none) {
    return fail(ErrorCode::permission_denied, "permission denied: the users have changed during the scan");
  }
  usage::Page& page = scan.page;
  const Mark since = marks_.empty() ? Mark{clock_.now(), INT64_MAX} : marks_.front();
  page.coverage.recent_seconds = std::min(
      usage::kRecentSeconds, static_cast<std::uint64_t>((clock_.now() - since.time) / std::chrono::seconds(1)));
  const bool may_read_all =
      users.check_range(caller, std::max<ByteView>(scan.prefix, auth::kOpenEnd), wire::end_of_prefix(scan.prefix),
                        auth::Access::read) == auth::AuthError::none;
  page.coverage.is_restricted |= !may_read_all;

  const store::KeyIndex& index = *store_.key_index();
  store::KeyIndex::Cursor at = index.lower_bound(std::max(page.position.key, scan.prefix));
  for (std::size_t work = 0; at.valid() && at.entry().key().starts_with(scan.prefix);) {
    const ByteView key = at.entry().key();
    const std::optional<ByteView> readable = may_read_all ? key : users.first_readable(caller, key);
    if (!readable) {
      break;
    }
    if (*readable != key) {
      page.position = {.key = std::string(*readable)};
      return {};
    }
    std::uint64_t counted = key == page.position.key ? page.position.version : 0;
    usage::Size size;
    const bool is_complete = count_versions(at.entry(), since.revision, counted, work, size);
    scan.tally.add(key, size);
    if (!is_complete) {
      page.position = {.key = std::string(key), .version = counted};
      return {};
    }
    at.next();
  }
  page.position = {};
  page.is_last = true;
  return {};
}

}  // namespace quorate::etcd
