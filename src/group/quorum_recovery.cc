#include "group/quorum_recovery.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "codec/crc32c.h"
#include "codec/field_list.h"
#include "codec/reader.h"
#include "codec/writer.h"
#include "consensus/contract/recency.h"

namespace quorate::group {
namespace {

constexpr std::string_view kQuorumRecoveryFile = "quorum_recovery";
constexpr std::string_view kNewQuorumRecoveryFile = "quorum_recovery.new";
constexpr std::size_t kMaxQuorumRecoveryBytes = 1U << 20;

constexpr auto kQuorumRecoveryFields = [](auto& field, auto& recovery) {
  field.in_order(recovery.cluster, recovery.former_cluster_ids, recovery.lost);
  field(4, recovery.survivors, [](auto& inner, auto& one) { inner.in_order(one.node, one.urls, one.will_vote); });
  field(5, recovery.sources,
        [](auto& inner, auto& one) { inner.in_order(one.group, one.node, one.end.index, one.end.term); });
  field(6, recovery.used_range_ids);
};

}  // namespace

bool QuorumRecovery::has_survivor(NodeId node) const {
  return std::ranges::count(survivors, node, &consensus::MemberUrls::node) != 0;
}

const QuorumRecovery::Source* QuorumRecovery::source_of(GroupId group) const {
  const auto found = std::ranges::find(sources, group, &Source::group);
  return found == sources.end() ? nullptr : &*found;
}

bool QuorumRecovery::allows_campaign(GroupId group, EntryId last) const {
  const Source* const source = source_of(group);
  return source == nullptr || consensus::is_more_recent(last, source->end);
}

/// Only the membership group has URLs, and promotes learners by itself. The other groups follow it.
consensus::Configuration QuorumRecovery::configuration_of(const Source& source) const {
  consensus::Configuration configuration;
  configuration.membership.voters = {source.node};
  for (consensus::MemberUrls survivor : survivors) {
    if (survivor.node == source.node) {
      survivor.will_vote = false;
    } else {
      configuration.membership.learners.push_back(survivor.node);
    }
    if (source == sources.front()) {
      configuration.member_urls.push_back(std::move(survivor));
    }
  }
  return configuration;
}

std::string encode_quorum_recovery(const QuorumRecovery& recovery) {
  return codec::encode_message(recovery, kQuorumRecoveryFields);
}

std::optional<QuorumRecovery> decode_quorum_recovery(ByteView bytes) {
  std::optional<QuorumRecovery> recovery = codec::decode_message<QuorumRecovery>(bytes, kQuorumRecoveryFields);
  if (!recovery || recovery->cluster.is_none() || recovery->survivors.size() > consensus::kMaxMembers) {
    return std::nullopt;
  }
  NodeId previous;
  for (const consensus::MemberUrls& survivor : recovery->survivors) {
    if (survivor.node <= std::exchange(previous, survivor.node) || survivor.urls.empty()) {
      return std::nullopt;
    }
  }
  const auto is_survivor = [&](const QuorumRecovery::Source& source) { return recovery->has_survivor(source.node); };
  return std::ranges::all_of(recovery->sources, is_survivor) ? recovery : std::nullopt;
}

Result<std::optional<QuorumRecovery>> read_quorum_recovery(env::FileSystem& files, ClusterId cluster) {
  const Result<std::unique_ptr<env::File>> file = files.open(kQuorumRecoveryFile, env::OpenMode::existing);
  if (!file && file.error().code == ErrorCode::not_found) {
    return std::nullopt;
  }
  QUORATE_TRY(file);
  const Result<std::string> bytes = (*file)->read(0, kMaxQuorumRecoveryBytes);
  QUORATE_TRY(bytes);
  codec::Reader reader(*bytes);
  const std::uint64_t checksum = reader.varint();
  const ByteView content = reader.sized_bytes();
  const std::optional<QuorumRecovery> recovery = decode_quorum_recovery(content);
  if (!recovery || checksum != codec::crc32c(content)) {
    return fail(ErrorCode::corrupt, "the file " + std::string(kQuorumRecoveryFile) + " is damaged",
                "delete it if the other members have a leader; otherwise copy it from one of them");
  }
  return recovery->covers(cluster) ? recovery : std::nullopt;
}

Status write_quorum_recovery(env::FileSystem& files, const QuorumRecovery& recovery) {
  const std::string content = encode_quorum_recovery(recovery);
  codec::Writer writer;
  writer.varint(codec::crc32c(content));
  writer.sized_bytes(content);
  (void)files.remove(kNewQuorumRecoveryFile);  // a crash may have left it
  const Result<std::unique_ptr<env::File>> file = files.open(kNewQuorumRecoveryFile, env::OpenMode::create_new);
  QUORATE_TRY(file);
  QUORATE_TRY((*file)->write(0, writer.view()));
  QUORATE_TRY((*file)->sync());
  QUORATE_TRY(files.rename(kNewQuorumRecoveryFile, kQuorumRecoveryFile));
  return files.sync_directory("");
}

}  // namespace quorate::group
