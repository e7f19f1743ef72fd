#pragma once
// The encodings that replicate and store the cluster version (base/version.h).
//
// Each member publishes its allowed version at every start, in a field of its etcdserverpb.Member that clients never
// see. When all members have a newer version than the cluster, the leader appends a VersionRaise.
// docs/internals/formats/command.md and docs/internals/formats/records.md describe them. Pure.

#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/version.h"

namespace quorate::etcd::store {

/// Appends the member's allowed version to `member`, an encoded etcdserverpb.Member.
[[nodiscard]] Buffer with_version(Buffer member, quorate::Version version);
/// Returns the version that a member published. Returns 0 if it published none, as programs before version 1
/// do.
[[nodiscard]] quorate::Version published_version(ByteView member);

/// The request of CommandKind::raise_version.
struct VersionRaise {
  quorate::Version version = 0;
  std::vector<NodeId> members;  ///< each must have published `version`; never empty
};
[[nodiscard]] Buffer encode_version_raise(const VersionRaise& raise);
/// Returns nullopt if the request is malformed.
[[nodiscard]] std::optional<VersionRaise> read_version_raise(ByteView request);

/// The value of the version record.
struct VersionRecord {
  quorate::Version version = 0;  ///< the cluster version; older programs cannot read the records
};
[[nodiscard]] Buffer encode_version_record(const VersionRecord& record);
/// Decodes the record; nullopt if it is malformed. If the cluster version in it is newer than `runs_as`, the other
/// fields are not read.
[[nodiscard]] std::optional<VersionRecord> read_version_record(ByteView value,
                                                               quorate::Version runs_as = kNewestVersion);

}  // namespace quorate::etcd::store
