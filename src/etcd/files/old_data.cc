#include "etcd/files/old_data.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "backup/replay.h"
#include "base/hash.h"
#include "base/text.h"
#include "codec/reader.h"
#include "codec/writer.h"
#include "consensus/contract/membership_codec.h"
#include "consensus/contract/recency.h"
#include "consensus/protocols/protocols.h"
#include "env/memory/record_store.h"
#include "env/posix/entropy.h"
#include "etcd/files/backup/offline_store.h"
#include "etcd/files/member_folder_import.h"
#include "etcd/files/merged_stores.h"
#include "etcd/files/move_aside.h"
#include "etcd/files/restore.h"
#include "etcd/store/records/record.h"
#include "server/members/new_member.h"

namespace quorate::etcd {
namespace {

namespace fs = std::filesystem;

constexpr GroupId kLastStoreGroup{4096};  // the highest value of --groups; other services have higher groups
constexpr std::string_view kMergedPrefix = "merged-stores-";
constexpr std::string_view kOfferQuestion = "?stores";
constexpr std::string_view kPageQuestion = "?store ";  // followed by the store's number, a space and an offset
constexpr std::size_t kStorePageBytes = peer::MembersQuery::kMaxResponseBytes / 2;

/// A member's report to the others about its stores.
struct StoreOffer {
  ClusterId built;                    ///< the cluster whose first state it has built, if any
  std::map<GroupId, EntryId> last{};  ///< the end of each store's log

  [[nodiscard]] std::string encode() const {
    codec::Writer writer;
    writer.u64(built.value());
    for (const auto& [number, entry] : last) {
      writer.u64(number.value());
      writer.u64(entry.index.value());
      writer.u64(entry.term.value());
    }
    return writer.take();
  }

  [[nodiscard]] static std::optional<StoreOffer> decode(ByteView bytes) {
    codec::Reader reader(bytes);
    StoreOffer offer{.built = ClusterId(reader.u64())};
    while (reader.ok() && !reader.at_end()) {
      const GroupId number(reader.u64());
      offer.last[number] = {LogIndex(reader.u64()), Term(reader.u64())};
    }
    return reader.ok() ? std::optional(offer) : std::nullopt;
  }
};

/// The member that has the newest log of a store.
struct StoreSource {
  NodeId member;
  EntryId last;
};
using StoreSources = std::map<GroupId, StoreSource>;

/// The newest log has all committed entries. Of equal logs, that of the member with the lowest id is taken.
StoreSources choose_sources(const std::map<NodeId, StoreOffer>& offers) {
  StoreSources sources;
  for (const auto& [member, offer] : offers) {
    for (const auto& [number, last] : offer.last) {
      StoreSource& best = sources.try_emplace(number, StoreSource{member, last}).first->second;
      if (consensus::is_more_recent(last, best.last)) {
        best = {member, last};
      }
    }
  }
  return sources;
}

/// A copy of a stopped member's records of one group, in the first generation.
struct CopiedRecords {
  explicit CopiedRecords(posix::EventLoop& loop) : store(memory, loop, loop, entropy) {}

  [[nodiscard]] std::unique_ptr<env::RecordCursor> scan(GroupId group) {
    const group::RecordSpace space{group, group::kFirstGeneration};
    return store.scan(space.first().view(), space.end_key().view());
  }

  posix::SystemEntropy entropy;
  env::MemoryRecords memory;
  env::MemoryRecordStore store;
};

/// Applies the whole log of a store to its records, and encodes them.
Result<std::string> replay_store(server::StoppedMember& stopped, const wal::RecoveredGroup& log,
                                 CopiedRecords& records) {
  const std::unique_ptr<group::OfflineState> state = backup::make_offline_store(log.group, records.store);
  const Result<LogIndex> saved = state->machine().recover(group::kFirstGeneration);
  QUORATE_TRY(saved);
  QUORATE_TRY(stopped.read_log(log, *saved, [&state](const wal::LogEntry& entry) {
    return quorate::backup::apply_entry(*state, entry.id, static_cast<consensus::EntryKind>(entry.kind), entry.payload);
  }));
  QUORATE_TRY(quorate::backup::write_records(*state));
  QUORATE_TRY(state->begin_timeline(state->machine().applied(), 0));  // drops the records of an unfinished revision
  return encode_store(*records.scan(log.group));
}

/// The group of another service goes on with this member's log and records. Its protocol lets the members catch up.
Result<server::NewGroup> keep_group(server::StoppedMember& stopped, const wal::RecoveredGroup& log,
                                    std::shared_ptr<CopiedRecords> records) {
  using Kind = wal::LogOp::Kind;
  server::NewGroup kept{.group = log.group};
  if (!log.discarded.index.is_none()) {
    kept.kept_log.push_back({.kind = Kind::reset_to,
                             .entry = {.id = log.discarded},
                             .generation = group::kFirstGeneration,
                             .blob = log.discarded_blob});
  }
  kept.kept_log.push_back({.kind = Kind::set_state, .blob = log.state});
  QUORATE_TRY(stopped.read_log(log, log.discarded.index, [&kept](const wal::LogEntry& entry) {
    kept.kept_log.push_back({.kind = Kind::put, .entry = entry});
    return Status();
  }));
  kept.write_records = [records = std::move(records), id = log.group](group::RecordSink& sink) -> Status {
    const std::unique_ptr<env::RecordCursor> cursor = records->scan(id);
    for (; cursor->valid(); cursor->next()) {
      QUORATE_TRY(sink.put(Buffer::copy_of(cursor->key()), Buffer::copy_of(cursor->value())));
    }
    return cursor->status();
  };
  return kept;
}

class StoreMerge {
 public:
  StoreMerge(const server::MemberOptions& options, posix::StoredIdentity stored, migration::Peers& peers,
             server::EventLog& log)
      : options_(options), stored_(std::move(stored)), peers_(peers), log_(log), data_(options.data_dir) {}
  ~StoreMerge() { peers_.respond_with({}); }

  Status read(server::StoppedMember& stopped) {
    Result<std::unique_ptr<posix::EventLoop>> loop = posix::EventLoop::make();
    QUORATE_TRY(loop);
    loop_ = std::move(*loop);
    for (const wal::RecoveredGroup& group : stopped.groups()) {
      const auto records = std::make_shared<CopiedRecords>(*loop_);
      QUORATE_TRY(stopped.copy_records(group, records->store));
      if (group.group > kLastStoreGroup) {
        Result<server::NewGroup> kept = keep_group(stopped, group, records);
        QUORATE_TRY(kept);
        other_groups_.push_back(std::move(*kept));
        continue;
      }
      Result<std::string> encoded = replay_store(stopped, group, *records);
      QUORATE_TRY(encoded);
      own_stores_[group.group] = std::move(*encoded);
      own_.last[group.group] = stopped.lineage_of(group).last();
    }
    // The name has the number of starts. So a result is not used if the old release has run since it was built.
    folder_ = data_ / (std::string(kMergedPrefix) + std::to_string(stored_.incarnation.value()));
    if (const auto built = posix::DataDirectory::look(folder_); built && *built) {
      own_.built = (*built)->who.effective_cluster();
    }
    return {};
  }

  Status run() {
    peers_.respond_with([this](std::string_view question) { return respond(question); });
    Result<bool> is_agreed = false;
    QUORATE_TRY(peers_.await([&] {
      is_agreed = step();
      return is_agreed.value_or(true);
    }));
    QUORATE_TRY(is_agreed);
    QUORATE_TRY(rename_durably(folder_, data_ / kBuiltFolder));
    QUORATE_TRY(take_over_restored_folder(options_, {}, log_));
    log_.warn("merged the key-value stores into one, and raised its revision",
              {{"cluster", hex(own_.built.value())},
               {"old data", (data_ / kAsidePrefix).string() + "*"},
               {"next", "check the users' permissions: docs/operating/upgrades.md#multiple-stores"}});
    return {};
  }

 private:
  /// Builds the result once all members have made their offers. Returns true when all have built the same one.
  Result<bool> step() {
    const NodeId self = peers_.cluster().self;
    const auto runs_result = [this](const auto& peer) { return peer.second.cluster == own_.built; };
    if (std::ranges::any_of(peers_.upgraded(), runs_result)) {
      return true;  // that member has seen that all have built it
    }
    std::map<NodeId, StoreOffer> offers{{self, own_}};
    for (const NodeId member : peers_.cluster().voters) {
      if (member == self || options_.force_new_cluster) {
        continue;
      }
      const std::optional<StoreOffer> offer =
          StoreOffer::decode(peers_.ask(member, std::string(kOfferQuestion)).value_or(""));
      if (!offer) {
        return false;
      }
      offers[member] = *offer;
    }
    const StoreSources sources = choose_sources(offers);
    if (own_.built != result_of(sources).effective_cluster()) {
      QUORATE_TRY(build(sources));
      return false;
    }
    return std::ranges::all_of(offers, [this](const auto& offer) { return offer.second.built == own_.built; });
  }

  [[nodiscard]] posix::DataIdentity result_of(const StoreSources& sources) const {
    Hasher content;
    content.add(stored_.who.restored);
    for (const auto& [number, source] : sources) {
      for (const std::uint64_t part :
           {number.value(), source.member.value(), source.last.index.value(), source.last.term.value()}) {
        content.add(part);
      }
    }
    posix::DataIdentity who = stored_.who;
    who.restored = content.value() | 1U;  // 0 would mean that it was not restored
    return who;
  }

  /// Builds nothing if a source stops responding. The next step tries again.
  Status build(const StoreSources& sources) {
    MergedStores merged;
    for (const auto& [number, source] : sources) {
      const Result<std::string> encoded = fetch(number, source.member);
      if (!encoded) {
        return {};
      }
      QUORATE_TRY(merged.add(number, *encoded));
    }
    own_.built = {};
    server::MemberOptions member = options_;
    member.data_dir = folder_;
    std::error_code error;
    member.wal_dir = fs::is_symlink(data_ / "log", error) ? fs::canonical(data_ / "log", error) / kNewLogFolder : "";
    QUORATE_TRY(remove_earlier_results(member.wal_dir));

    const posix::DataIdentity who = result_of(sources);
    server::MemberPlan plan{&member, protocols::find(who.protocol), server::identity_of(stored_, options_),
                            who.restored};
    plan.identity.cluster = who.cluster;
    std::vector<server::NewGroup> groups = other_groups_;
    groups.push_back(
        {kRestoredGroup, plan.protocol, [&merged](group::RecordSink& sink) { return merged.write(sink); }});
    const Result<ClusterId> built = server::create_member(plan, groups);
    QUORATE_TRY(built);
    own_.built = *built;
    log_.warn("built one key-value store from several; all members must do so before it replaces them",
              {{"stores", std::to_string(sources.size())},
               {"keys moved to /quorate-group/", std::to_string(merged.changes().renamed_keys)},
               {"leases with a new ID", std::to_string(merged.changes().renumbered_leases)},
               {"users without roles", join(merged.changes().users_without_roles, ", ")}});
    return {};
  }

  [[nodiscard]] Status remove_earlier_results(const std::string& wal_dir) const {
    const Result<std::vector<std::string>> names = movable_names(data_);
    QUORATE_TRY(names);
    std::error_code error;
    for (const std::string& name : *names) {
      if (name.starts_with(kMergedPrefix)) {
        fs::remove(data_ / name / "identity", error);  // first, so that a half-removed result is not taken for whole
        fs::remove_all(data_ / name, error);
      }
    }
    fs::remove_all(wal_dir, error);
    return {};
  }

  Result<std::string> fetch(GroupId number, NodeId member) {
    if (member == peers_.cluster().self) {
      return own_stores_.at(number);
    }
    // Each page follows the store's size, so that the empty response of a restarting member does not end the store.
    for (std::string encoded;;) {
      const Result<std::string> response = peers_.ask(
          member, std::string(kPageQuestion) + std::to_string(number.value()) + " " + std::to_string(encoded.size()));
      QUORATE_TRY(response);
      codec::Reader reader(*response);
      const std::uint64_t size = reader.u64();
      const ByteView page = reader.sized_bytes();
      encoded += page;
      if (reader.ok() && encoded.size() == size) {
        return encoded;
      }
      if (page.empty()) {
        return fail(ErrorCode::io, "member " + hex(member.value()) + " has not sent the whole store");
      }
    }
  }

  [[nodiscard]] std::string respond(std::string_view question) const {
    if (question == kOfferQuestion) {
      return own_.encode();
    }
    const std::size_t space = question.rfind(' ');
    if (!question.starts_with(kPageQuestion) || space < kPageQuestion.size()) {
      return "";
    }
    const auto number = parse_number(question.substr(kPageQuestion.size(), space - kPageQuestion.size()));
    const auto offset = parse_number(question.substr(space + 1));
    const auto encoded = own_stores_.find(GroupId(number.value_or(0)));
    if (encoded == own_stores_.end() || !offset || *offset > encoded->second.size()) {
      return "";
    }
    codec::Writer page;
    page.u64(encoded->second.size());
    page.sized_bytes(ByteView(encoded->second).substr(*offset, kStorePageBytes));
    return page.take();
  }

  const server::MemberOptions& options_;
  const posix::StoredIdentity stored_;
  migration::Peers& peers_;
  server::EventLog& log_;
  const fs::path data_;
  fs::path folder_;  ///< where the result is built
  StoreOffer own_;
  std::map<GroupId, std::string> own_stores_;  ///< see encode_store()
  std::unique_ptr<posix::EventLoop> loop_;     ///< of the records in `other_groups_`
  std::vector<server::NewGroup> other_groups_;
};

}  // namespace

std::string read_peer_urls(const server::StoppedMember& stopped, NodeId member) {
  const auto log = std::ranges::find(stopped.groups(), kRestoredGroup, &wal::RecoveredGroup::group);
  if (log == stopped.groups().end()) {
    return "";
  }
  const store::RecordKeys keys(server::StoppedMember::space_of(*log));
  const std::optional<Buffer> record = stopped.read_record(keys.member_urls(member)).value_or(std::nullopt);
  return record ? consensus::member_urls_from_text(member, record->view()).urls : "";
}

Status merge_multiple_stores(const server::MemberOptions& options, migration::Peers& peers, server::EventLog& log) {
  const Result<std::optional<posix::StoredIdentity>> stored = posix::DataDirectory::look(options.data_dir);
  QUORATE_TRY(stored);
  const auto is_extra_store = [](const wal::RecoveredGroup& one) {
    return one.group > kRestoredGroup && one.group <= kLastStoreGroup;
  };
  std::optional<server::StoppedMember> stopped(std::in_place);
  // The node's start reports why a log is unreadable.
  if (!*stored || !stopped->open(options.data_dir) || std::ranges::none_of(stopped->groups(), is_extra_store)) {
    return {};
  }
  if (protocols::find((*stored)->who.protocol) == nullptr) {
    return fail(ErrorCode::foreign, "data directory '" + options.data_dir + "' has an unknown protocol");
  }
  StoreMerge merge(options, **stored, peers, log);
  QUORATE_TRY(merge.read(*stopped));
  stopped.reset();
  return merge.run();
}

}  // namespace quorate::etcd
