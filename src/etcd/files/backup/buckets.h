#pragma once
// The bucket and key names in an etcd database that a backup uses. See docs/internals/formats/etcd_snapshot.md.
//
// Invariant: etcd 3.4 to 3.6 read the same content under these names. Pure.

#include <string_view>

namespace quorate::etcd::backup {

inline constexpr std::string_view kAlarmBucket = "alarm";
inline constexpr std::string_view kAuthBucket = "auth";
inline constexpr std::string_view kRoleBucket = "authRoles";
inline constexpr std::string_view kUserBucket = "authUsers";
inline constexpr std::string_view kKeyBucket = "key";
inline constexpr std::string_view kLeaseBucket = "lease";
inline constexpr std::string_view kMetaBucket = "meta";

/// The buckets of a new etcd database. Quorate's snapshot files have all of them.
inline constexpr std::string_view kBuckets[] = {kAlarmBucket,      kAuthBucket, kRoleBucket,  kUserBucket,
                                                "cluster",         kKeyBucket,  kLeaseBucket, "members",
                                                "members_removed", kMetaBucket};

// Keys in the `meta` bucket. If a compaction was scheduled but not finished, the server that opens the database reruns
// the compaction.
inline constexpr std::string_view kConsistentIndex = "consistent_index";
inline constexpr std::string_view kScheduledCompaction = "scheduledCompactRev";
inline constexpr std::string_view kFinishedCompaction = "finishedCompactRev";

// Keys in the `auth` bucket. The value of `authEnabled` is one byte, and that of `authRevision` is a big-endian 64-bit
// number.
inline constexpr std::string_view kAuthEnabled = "authEnabled";
inline constexpr std::string_view kAuthRevision = "authRevision";

}  // namespace quorate::etcd::backup
