#include "etcd/files/unsupported_hold.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/release.h"
#include "etcd/store/command.h"
#include "etcd/store/records/record.h"
#include "etcd/store/records/version_record.h"
#include "node/context/service.h"
#include "server/data/stopped_member.h"

namespace quorate::etcd {
namespace {

/// The version that the member has last published, in its records or in the log after them. 0: none.
Result<Version> read_published_version(const std::string& data_dir) {
  server::StoppedMember member;
  QUORATE_TRY(member.open(data_dir));
  const auto log = std::ranges::find(member.groups(), node::kFirstGroup, &wal::RecoveredGroup::group);
  if (log == member.groups().end()) {
    return 0;
  }
  const NodeId self = member.identity().member;
  const store::RecordKeys keys(server::StoppedMember::space_of(*log));
  const Result<std::optional<Buffer>> meta_record = member.read_record(keys.meta());
  QUORATE_TRY(meta_record);
  const Result<store::Meta> meta = *meta_record ? store::decode_meta((*meta_record)->view()) : store::Meta();
  QUORATE_TRY(meta);
  const Result<std::optional<Buffer>> own_record = member.read_record(keys.member(self));
  QUORATE_TRY(own_record);

  Version published = *own_record ? store::published_version((*own_record)->view()) : 0;
  const auto note_publication = [&](const wal::LogEntry& entry) -> Status {
    if (entry.kind != std::to_underlying(consensus::EntryKind::command)) {
      return {};
    }
    const Result<store::Command> command = store::decode_command(entry.payload.view());
    QUORATE_TRY(command);
    const bool is_publication = command->header.kind == std::to_underlying(store::CommandKind::publish_member);
    if (is_publication && command->header.request.origin == self) {
      published = store::published_version(command->request);
    }
    return {};
  };
  QUORATE_TRY(member.read_log(*log, meta->applied, note_publication));
  return published;
}

}  // namespace

Status check_no_unsupported_hold(const std::string& data_dir) {
  const Result<std::optional<posix::StoredIdentity>> stored = posix::DataDirectory::look(data_dir);
  if (!stored || !*stored || (*stored)->required_version >= kOldestVersion) {
    return {};
  }
  const Version published = read_published_version(data_dir).value_or(0);
  if (published == 0 || published >= kOldestVersion) {
    return {};
  }
  const std::string oldest = kOldestRelease;
  return fail(ErrorCode::invalid,
              "data directory '" + data_dir + "' is still held at release " + kLastUnsupportedRelease +
                  ", or was last used by it; that release is no longer supported. Nothing was changed",
              "release the hold first: run all members with Quorate " + oldest +
                  " and without --max-cluster-version, until `quorate status` shows release " + oldest +
                  ". See docs/operating/upgrades.md#supported-versions");
}

}  // namespace quorate::etcd
