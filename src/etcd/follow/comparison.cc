#include "etcd/follow/comparison.h"

#include <algorithm>
#include <string>

#include "base/text.h"

namespace quorate::etcd::follow {
namespace {

using Items = std::set<std::string>;

constexpr int kMaxPauses = 200;
/// An item differs only if it does so in this many rounds, because it may be created and deleted between the reads.
constexpr int kRounds = 8;

std::string quoted_key(ByteView key) {
  constexpr std::size_t kMaxBytes = 200;
  std::string text = "\"";
  for (const char byte : key.substr(0, kMaxBytes)) {
    text += byte >= ' ' && byte <= '~' ? std::string(1, byte) : "\\x" + bytes_to_hex({&byte, 1});
  }
  return text + (key.size() > kMaxBytes ? "\"..." : "\"");
}

struct KeyScan {
  std::string difference;
  bool has_keys = false;
};

/// Reads all keys at `revision` from both, up to the first that differs.
Result<KeyScan> scan_keys(Etcd& etcd, StandbyCluster& standby, std::int64_t revision) {
  KeyScan scan;
  for (std::string from(1, '\0');; scan.has_keys = true) {
    const Result<std::vector<ComparedData::Key>> theirs = etcd.read_keys(from, revision);
    QUORATE_TRY(theirs);
    const Result<std::vector<ComparedData::Key>> ours = standby.read_keys(from, revision);
    QUORATE_TRY(ours);
    if (theirs->empty() && ours->empty()) {
      return scan;
    }
    const auto [their, our] = std::ranges::mismatch(*theirs, *ours);
    if (their != theirs->begin()) {
      from = std::prev(their)->key + '\0';
      continue;
    }
    const bool only_in_etcd = ours->empty() || (!theirs->empty() && their->key < our->key);
    const bool only_in_standby = !only_in_etcd && (theirs->empty() || our->key < their->key);
    const char* how = " has another value, revision or lease";
    if (only_in_etcd) {
      how = " is only in etcd";
    } else if (only_in_standby) {
      how = " is only in the standby";
    }
    scan.difference = "the key " + quoted_key(only_in_etcd ? their->key : our->key) + how + " at revision " +
                      std::to_string(revision);
    return scan;
  }
}

/// Each compare function returns the difference, or an empty string.
Result<std::string> compare_keys(Etcd& etcd, StandbyCluster& standby, std::int64_t revision, bool is_compacted) {
  // At exactly the compacted revision, HashKV depends on etcd's version and on restarts.
  if (!is_compacted) {
    const Result<ComparedData::Hash> theirs = etcd.hash(revision);
    QUORATE_TRY(theirs);
    const Result<ComparedData::Hash> ours = standby.hash(revision);
    QUORATE_TRY(ours);
    const Result<StandbyStatus> after = standby.status();
    QUORATE_TRY(after);
    if (std::max<std::int64_t>(theirs->compact_revision, 0) != std::max<std::int64_t>(ours->compact_revision, 0) ||
        after->compact_revision >= revision) {
      return fail(ErrorCode::busy, "a compaction has interrupted the comparison");
    }
    if (theirs->hash == ours->hash) {
      return "";
    }
  }
  const Result<KeyScan> scan = scan_keys(etcd, standby, revision);
  QUORATE_TRY(scan);
  // Without keys, etcd's hash depends on the progress of its compaction (store/mvcc/hash_job.h).
  if (is_compacted || !scan->has_keys || !scan->difference.empty()) {
    return scan->difference;
  }
  return "the keys are equal at revision " + std::to_string(revision) + ", but their earlier versions are not";
}

Result<std::string> compare_leases_and_users(Etcd& etcd, StandbyCluster& standby) {
  Items missing;
  Items extra;
  for (int round = 0; round < kRounds; ++round) {
    const Result<Items> theirs = etcd.list_leases_and_users();
    QUORATE_TRY(theirs);
    const Result<EtcdStatus> etcd_status = etcd.status();
    QUORATE_TRY(etcd_status);
    QUORATE_TRY(wait_for_entry(standby, etcd_status->commit));
    const Result<Items> ours = standby.list_leases_and_users();
    QUORATE_TRY(ours);
    if (round == 0) {
      missing = *theirs;
      extra = *ours;
    }
    std::erase_if(missing, [&](const std::string& item) { return !theirs->contains(item) || ours->contains(item); });
    std::erase_if(extra, [&](const std::string& item) { return theirs->contains(item) || !ours->contains(item); });
    if (missing.empty() && extra.empty()) {
      return "";
    }
  }
  return missing.empty() ? "only the standby has " + *extra.begin() : "only etcd has " + *missing.begin();
}

}  // namespace

Result<StandbyStatus> wait_for_entry(StandbyCluster& standby, std::uint64_t index) {
  for (int pauses = 0;; ++pauses) {
    Result<StandbyStatus> status = standby.status();
    if (!status || status->index >= index) {
      return status;
    }
    if (pauses == kMaxPauses) {
      return fail(ErrorCode::busy, "the standby is " + std::to_string(index - status->index) + " entries behind etcd");
    }
    standby.pause();
  }
}

Result<StandbyStatus> compare(Etcd& etcd, StandbyCluster& standby) {
  const Result<EtcdStatus> before = etcd.status();
  QUORATE_TRY(before);
  const Result<StandbyStatus> status = wait_for_entry(standby, before->commit);
  QUORATE_TRY(status);
  const Result<EtcdStatus> after = etcd.status();
  QUORATE_TRY(after);
  const std::int64_t revision = std::min(status->revision, after->revision);
  Result<std::string> difference;
  if (status->revision >= before->revision && status->revision <= after->revision) {
    difference = compare_keys(etcd, standby, revision, revision <= status->compact_revision);
    QUORATE_TRY(difference);
  } else {
    const std::string key = scan_keys(etcd, standby, revision).value_or(KeyScan()).difference;
    difference = (key.empty() ? "" : key + "; ") + "the standby was at revision " + std::to_string(status->revision) +
                 " while etcd went from " + std::to_string(before->revision) + " to " + std::to_string(after->revision);
  }
  if (difference->empty()) {
    difference = compare_leases_and_users(etcd, standby);
    QUORATE_TRY(difference);
  }
  return standby.write_one({.action = store::StandbyCommand::Action::compared,
                            .learner = status->learner,
                            .revision = revision,
                            .payload = *difference});
}

}  // namespace quorate::etcd::follow
