#include "library/runtime/recovery.h"

#include <chrono>
#include <filesystem>
#include <memory>
#include <set>
#include <string>
#include <system_error>
#include <tuple>
#include <utility>
#include <vector>

#include "env/posix/entropy.h"
#include "env/posix/files.h"
#include "library/runtime/data_directory.h"
#include "library/runtime/peer_transport.h"
#include "library/service/member/member.h"
#include "library/service/state_machine_exceptions.h"
#include "library/state/record_file.h"
#include "net/peer/members_query.h"

namespace quorate::library {
namespace {

constexpr Duration kRecoveryTimeLimit = std::chrono::minutes(10);

/// Runs all jobs between the iterations of the loop.
class RecoveryOwner final : public MemberOwner, public TraceSink, private Workers {
 public:
  RecoveryOwner(const v1::Options& options, posix::DataDirectory& directory)
      : options_(options), directory_(directory) {}

  void run(posix::EventLoop& loop) {
    for (const Instant limit = loop.now() + kRecoveryTimeLimit; !has_ended_ && loop.now() < limit;) {
      loop.run_once(jobs_.empty() ? Duration(options_.election_timeout) : Duration());
      for (Job& job : std::exchange(jobs_, {})) {
        job();
      }
    }
  }

 private:
  [[nodiscard]] Workers& workers_of(v1::GroupNumber /*group*/) override { return *this; }
  void post(Worker /*worker*/, Job job) override { jobs_.push_back(std::move(job)); }
  void on_log(v1::Severity severity, std::string line, node::Notice::Topic /*topic*/) override {
    if (options_.on_log) {
      std::ignore = call_state_machine("on_log", [&] { options_.on_log(severity, line); });
    }
  }
  void on_ended() override { has_ended_ = true; }
  [[nodiscard]] Status check_recovery(const std::vector<consensus::MemberUrls>& members) override;
  [[nodiscard]] Status change_cluster(ClusterId cluster) override { return directory_.change_cluster(cluster); }
  void trace(const TraceEvent& /*event*/) override {}

  const v1::Options& options_;
  posix::DataDirectory& directory_;
  std::vector<Job> jobs_;
  bool has_ended_ = false;
};

/// Fails if another member of this cluster responds at a stored or a listed address. The query has a loop of its own,
/// because the member has not started yet.
Status RecoveryOwner::check_recovery(const std::vector<consensus::MemberUrls>& members) {
  std::set<std::string> addresses;
  for (const v1::Member& member : options_.members) {
    addresses.insert(member.address);
  }
  for (const consensus::MemberUrls& member : members) {
    addresses.insert(member_at(member.urls).address);
  }
  const Result<std::unique_ptr<posix::EventLoop>> loop = posix::EventLoop::make();
  QUORATE_TRY(loop);
  const auto peers = PeerTransport::make(options_, **loop, [](const std::string&) {});
  QUORATE_TRY(peers);
  bool has_ended = false;
  peer::MembersQuery query(**loop, **loop, (*peers)->transport(), [&has_ended] { has_ended = true; });
  query.send_query({addresses.begin(), addresses.end()}, options_.election_timeout);
  while (!has_ended) {
    (*loop)->run_once(Duration::max());
  }
  for (const peer::MembersQuery::Outcome& outcome : query.outcomes()) {
    if (const auto reply = group::members_reply_in(outcome.response); reply && reply->cluster == directory_.cluster()) {
      return fail(ErrorCode::invalid, "the member at " + outcome.address +
                                          " is running; a recovery removes all other members, so stop them first");
    }
  }
  return {};
}

std::string describe_recovery(const Member& member) {
  std::string text = member.status().name +
                     " will be the only member. Commands that only the others have are lost, even if they were "
                     "acknowledged. Unacknowledged commands in its own logs are applied.";
  for (const auto& [id, first_members] : member.node().member_group()->listed_groups()) {
    if (timeline_of(id) == 0) {
      const GroupView group = member.groups().view_of(number_of(id));
      const LogIndex last = member.groups().core_status(number_of(id)).last;
      text += "\n";
      if (group.is_deleted() && group.is_recovering()) {
        text += group.whereabouts();
      } else if (group.is_deleted()) {
        text += group_text(id) + " will be deleted, if it is not yet: this member has no copy";
      } else if (group.is_recovering()) {
        text += group_text(id) + " will finish its own recovery";
      } else {
        text += group_text(id) + " will continue after log entry " + std::to_string(last.value());
      }
    }
  }
  return text;
}

Result<cluster::ClusterIdentity> identity_to_recover(const v1::Options& options) {
  Result<std::optional<cluster::ClusterIdentity>> stored = stored_identity(options);
  QUORATE_TRY(stored);
  if (!*stored) {
    return fail(ErrorCode::invalid, "Options::directory '" + options.directory.string() + "' has no data to recover");
  }
  return std::move(**stored);
}

}  // namespace

Result<std::string> recover_directory(const v1::Options& options) {
  Result<cluster::ClusterIdentity> stored = identity_to_recover(options);
  QUORATE_TRY(stored);
  cluster::ClusterIdentity& identity = *stored;
  Result<posix::DataDirectory> directory = open_directory(options, identity);
  QUORATE_TRY(directory);
  identity.cluster = directory->cluster();
  const Result<std::unique_ptr<posix::EventLoop>> made = posix::EventLoop::make();
  QUORATE_TRY(made);
  posix::EventLoop& loop = **made;
  const auto peers = PeerTransport::make(options, loop, [](const std::string&) {});
  QUORATE_TRY(peers);

  posix::SystemEntropy entropy;
  const auto files = posix::PosixFiles::open(options.directory, loop);
  QUORATE_TRY(files);
  const auto records = RecordFile::open(**files, loop, loop, entropy);
  QUORATE_TRY(records);
  MemberConfig config =
      member_config(options, std::move(identity), {directory->incarnation(), directory->data_dir_id(), entropy.next()});
  config.is_recovery = true;
  RecoveryOwner owner(options, *directory);
  Member member(std::move(config), {loop, loop, entropy, **files, (*peers)->transport(), **records, owner}, owner);
  QUORATE_TRY(member.start());
  owner.run(loop);
  const std::optional<v1::Error> stopped = member.status().stopped;
  if (member.has_recovered()) {
    return describe_recovery(member);
  }
  return fail(ErrorCode::io, "the recovery has not finished: " + (stopped ? stopped->text : "it has timed out"));
}

Result<std::string> recover_copy(const v1::Options& options) {
  const Result<cluster::ClusterIdentity> identity = identity_to_recover(options);
  QUORATE_TRY(identity);
  const Result<posix::DataDirectory> locked = open_directory(options, *identity);
  QUORATE_TRY(locked);
  v1::Options trial = options;
  trial.directory /= kTemporaryCopy;
  trial.on_log = nullptr;
  const Status copied = make_temporary_copy(options.directory);
  Result<std::string> plan = copied ? recover_directory(trial) : std::unexpected(copied.error());
  std::error_code ignored;
  std::filesystem::remove_all(trial.directory, ignored);
  return plan;
}

}  // namespace quorate::library
