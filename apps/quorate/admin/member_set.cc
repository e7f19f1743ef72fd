#include "admin/member_set.h"

#include <algorithm>
#include <functional>
#include <iostream>
#include <optional>
#include <thread>
#include <tuple>
#include <utility>
#include <vector>

#include <unistd.h>

#include "base/text.h"
#include "etcd/rpc.pb.h"
#include "range/drain.h"
#include "server/command_line/output.h"
#include "server/members/demote_call.h"
#include "terminal/progress.h"

namespace quorate {
namespace {

using MemberIds = std::vector<std::uint64_t>;

constexpr auto kSetPollInterval = std::chrono::milliseconds(200);
/// A dry run waits this long for a member that is starting, or for an election.
constexpr std::chrono::seconds kDryRunWait(5);

bool has_id(const MemberIds& ids, std::uint64_t id) { return std::ranges::count(ids, id) != 0; }

/// The ids of the named members, in ascending order.
Result<MemberIds> resolve(const MembershipView& view, const std::string& names) {
  MemberIds ids;
  for (const std::string_view name : split_items(names)) {
    const Result<const v1::MemberDescription*> member = view.find(name);
    QUORATE_TRY(member);
    ids.push_back((*member)->id());
  }
  std::ranges::sort(ids);
  ids.erase(std::ranges::unique(ids).begin(), ids.end());
  return ids.empty() ? fail(ErrorCode::invalid, "the list of members is empty") : Result<MemberIds>(ids);
}

std::string describe_deciders(const MembershipView& view, const MemberIds& voters) {
  return voters.size() == 1 ? view.label(voters.front()) + " alone forms a quorum"
                            : describe_quorum(view, voters) + " form a quorum";
}

bool serves_ranges(ClusterClient& cluster) {
  return std::ranges::any_of(ranges::kKeySpaceKinds, [&cluster](ranges::KeySpaceKind kind) {
    const Result<std::string> sent =
        cluster.inspect(service::encode_operator_request(ranges::call_name(kind, ranges::kNodesCall), ""));
    const Result<std::string> response = sent ? service::decode_operator_response(*sent) : sent;
    const std::optional<ranges::NodeList> list = response ? ranges::decode_node_list(*response) : std::nullopt;
    return list && list->ranges != 0;
  });
}

class MemberSetter {
 public:
  MemberSetter(ClusterClient& cluster, const MemberSetOptions& options, MembershipView view, MemberIds listed)
      : cluster_(cluster), options_(options), view_(std::move(view)), listed_(std::move(listed)) {}

  [[nodiscard]] Result<MembershipView> run(std::FILE* out);

 private:
  [[nodiscard]] bool is_joint_change() const { return !ranges_ && !options_.keeps_others; }
  [[nodiscard]] bool is_reachable(std::uint64_t id) const {
    return view_.find(id) != nullptr && !view_.find(id)->unreachable();
  }
  [[nodiscard]] MemberIds wanted_voters() const;
  [[nodiscard]] std::vector<NodeId> leaving() const;
  [[nodiscard]] std::string names_of(const std::vector<NodeId>& nodes) const {
    return join(nodes, ", ", [this](NodeId node) { return view_.label(node.value()); });
  }
  [[nodiscard]] bool is_done() const;

  [[nodiscard]] Status check_counts() const;
  [[nodiscard]] Status check_members() const;
  [[nodiscard]] Status check_cluster();
  void print_plan(std::FILE* out) const;
  [[nodiscard]] bool is_confirmed() const;

  /// Fails with ErrorCode::busy until the change is complete.
  [[nodiscard]] Status take_step();
  [[nodiscard]] Status drain();
  [[nodiscard]] Status change_one(std::string_view path, std::uint64_t id, const std::string& doing);
  [[nodiscard]] Result<std::string> call_as_root(std::string_view name, const std::string& request);
  /// Repeats `attempt` with a fresh view while it fails with ErrorCode::busy, until nothing has changed for `wait`.
  [[nodiscard]] Status repeat(std::chrono::seconds wait, const std::function<Status()>& attempt);

  ClusterClient& cluster_;
  const MemberSetOptions& options_;
  MembershipView view_;
  const MemberIds listed_;
  std::optional<range_cli::RangeClient> ranges_;  ///< unset if the cluster has no ranges
  bool must_drain_ = false;
  const std::vector<std::uint64_t> first_voters_ = view_.voters;
  std::uint64_t replicas_left_ = UINT64_MAX;  ///< the lowest count so far on the members that leave
};

/// With ranges, the list names all members that stay. Listed voters keep their votes, and learners fill up to five.
MemberIds MemberSetter::wanted_voters() const {
  if (!ranges_ || options_.keeps_others) {
    return listed_;
  }
  MemberIds voters = listed_;
  std::ranges::stable_sort(voters, std::greater(),
                           [this](std::uint64_t id) { return std::pair(view_.votes(id), is_reachable(id)); });
  while (voters.size() > doctor::kMaxAdvisedVoters && !view_.votes(voters.back())) {
    voters.pop_back();
  }
  std::ranges::sort(voters);
  return voters;
}

std::vector<NodeId> MemberSetter::leaving() const {
  std::vector<NodeId> nodes;
  for (const v1::MemberDescription& member : view_.members) {
    if (!options_.keeps_others && !has_id(listed_, member.id()) && (ranges_ || view_.votes(member.id()))) {
      nodes.emplace_back(member.id());
    }
  }
  return nodes;
}

bool MemberSetter::is_done() const {
  return view_.outgoing_voters.empty() && leaving().empty() &&
         std::ranges::is_permutation(view_.voters, wanted_voters());
}

// ---- the checks, which a dry run shares ---------------------------------------------------------------------

Status MemberSetter::check_counts() const {
  const MemberIds voters = wanted_voters();
  const auto lose_vote = std::ranges::count_if(view_.voters, [&](std::uint64_t id) { return !has_id(voters, id); });
  const std::size_t max = voters.size() + (is_joint_change() ? 0 : static_cast<std::size_t>(lose_vote));
  for (const std::size_t count : {voters.size(), max}) {
    if (!view_.quorum_sizes.fit(count)) {
      return fail(ErrorCode::invalid,
                  "the cluster was bootstrapped with --phase-1-quorum=" + std::to_string(view_.quorum_sizes.phase_1) +
                      " and --phase-2-quorum=" + std::to_string(view_.quorum_sizes.phase_2) + ", which do not allow " +
                      std::to_string(count) +
                      " voters: neither size may exceed the number of voters, and their sum must exceed it (0 means a "
                      "majority)");
    }
  }
  const std::size_t chosen = view_.members.size() >= doctor::kMaxAdvisedVoters ? doctor::kMaxAdvisedVoters : 3;
  if (ranges_ && options_.keeps_others && voters.size() < chosen && view_.members.size() >= chosen) {
    return fail(ErrorCode::invalid, "a cluster with ranges and " + std::to_string(view_.members.size()) +
                                        " members keeps at least " + std::to_string(chosen) + " voters");
  }
  return {};
}

Status MemberSetter::check_members() const {
  if (!view_.outgoing_voters.empty()) {
    return fail(ErrorCode::busy, "in joint consensus: " + describe_quorum(view_, view_.outgoing_voters) + ", and " +
                                     describe_quorum(view_, view_.voters));
  }
  if (!view_.told_by_leader) {
    const std::string lost = describe_lost_leader(view_);
    return fail(ErrorCode::busy, lost.empty() ? "the leader, " + view_.label(view_.leader) + ", is unreachable" : lost);
  }
  const MemberIds voters = wanted_voters();
  for (const std::uint64_t id : voters) {
    const v1::MemberDescription* const member = view_.find(id);
    if (member == nullptr) {
      return fail(ErrorCode::not_found, "member " + hex(id) + " has been removed meanwhile");
    }
    if (!view_.votes(id) && member->match() * 10 < view_.commit * 9) {
      return fail(ErrorCode::busy, view_.label(id) + " has " + std::to_string(member->match()) + " of " +
                                       std::to_string(view_.commit) + " entries");
    }
  }
  const auto reachable = std::ranges::count_if(voters, [this](std::uint64_t id) { return is_reachable(id); });
  if (std::cmp_less(reachable, view_.quorum_sizes.larger_of(voters.size()))) {
    return fail(ErrorCode::busy, "the new voters would have no quorum: the leader reaches only " +
                                     std::to_string(reachable) + " of " + std::to_string(voters.size()));
  }
  return {};
}

Status MemberSetter::check_cluster() {
  QUORATE_TRY(check_members());
  // A request without a member changes nothing, but needs the rights of a change.
  if (const Result<std::string> sent = call_as_root(server::kDemoteCall, ""); !sent) {
    const bool is_unknown = sent.error().code == ErrorCode::foreign && options_.keeps_others;
    if (sent.error().lacks_rights() || is_unknown) {
      return std::unexpected(is_unknown ? Error{ErrorCode::invalid, "the leader's release has no --keep-others"}
                                        : sent.error());
    }
  }
  if (ranges_ && !leaving().empty()) {
    const Result<bool> has_room = range_cli::can_drain(*ranges_, leaving());
    QUORATE_TRY(has_room);
    must_drain_ = *has_room;
  }
  return {};
}

void MemberSetter::print_plan(std::FILE* out) const {
  const MemberIds voters = wanted_voters();
  print_format(out, "current: %s\n", describe_deciders(view_, view_.voters).c_str());
  if (is_joint_change()) {
    print_format(out, "joint:   both %s and %s\n", describe_quorum(view_, view_.voters).c_str(),
                 describe_quorum(view_, voters).c_str());
  }
  print_format(out, "final:   %s\n", describe_deciders(view_, voters).c_str());
  for (const NodeId node : leaving()) {
    print_format(out, "to be %sremoved permanently: %s (%s)\n", must_drain_ ? "drained and " : "",
                 view_.label(node.value()).c_str(), hex(node.value()).c_str());
  }
  if (ranges_ && !leaving().empty() && !must_drain_) {
    std::fputs("too few nodes remain for all replicas: ranges will have fewer copies\n", out);
  }
  std::fflush(out);
}

/// Asks only if stdin is a terminal.
bool MemberSetter::is_confirmed() const {
  if (leaving().empty() || ::isatty(STDIN_FILENO) == 0) {
    return true;
  }
  print_format(stderr, "Permanently remove %s? Type yes to confirm: ", names_of(leaving()).c_str());
  std::string response;
  std::getline(std::cin, response);
  return response == "yes";
}

// ---- the change ---------------------------------------------------------------------------------------------

Result<std::string> MemberSetter::call_as_root(std::string_view name, const std::string& request) {
  const Result<std::string> sent =
      cluster_.change(service::kCommandMethod, service::encode_operator_request(name, request));
  return sent ? service::decode_operator_response(*sent) : sent;
}

/// Always fails, because only the next view shows whether the change is complete.
std::unexpected<Error> step_result(const std::string& doing, const Result<std::string>& response) {
  return response ? fail(ErrorCode::busy, doing) : busy_unless_denied(response.error().with_context(doing));
}

Status MemberSetter::change_one(std::string_view path, std::uint64_t id, const std::string& doing) {
  etcdserverpb::MemberRemoveRequest request;  // a request to promote has the same encoding
  request.set_id(id);
  return step_result(doing + " " + view_.label(id), cluster_.change(path, request));
}

Status MemberSetter::drain() {
  if (replicas_left_ == UINT64_MAX) {
    QUORATE_TRY(range_cli::begin_drain(*ranges_, leaving()));
  }
  const Result<std::uint64_t> left = range_cli::count_replicas(*ranges_, leaving());
  QUORATE_TRY(left);
  replicas_left_ = std::min(replicas_left_, *left);
  if (*left != 0) {
    return fail(ErrorCode::busy, "draining " + names_of(leaving()) + ": " + std::to_string(*left) + " replicas left");
  }
  must_drain_ = false;
  return {};
}

Status MemberSetter::take_step() {
  if (is_done()) {
    return {};
  }
  QUORATE_TRY(check_members());
  const MemberIds voters = wanted_voters();
  if (is_joint_change()) {
    v1::SetRequest request;
    request.mutable_voters()->Add(voters.begin(), voters.end());
    return step_result("replacing the voters", cluster_.change("/quorate.v1.Membership/Set", request));
  }
  if (must_drain_) {
    QUORATE_TRY(drain());
    return fail(ErrorCode::busy, "drained " + names_of(leaving()));  // votes may have moved meanwhile
  }
  // A cluster with ranges moves votes to other zones by itself. Once their number is right, that must not be undone.
  if (ranges_ && options_.keeps_others && view_.voters.size() == voters.size() && view_.voters != first_voters_) {
    return {};
  }
  const auto lacks_vote = [this](std::uint64_t id) { return !view_.votes(id); };
  if (const auto learner = std::ranges::find_if(voters, lacks_vote); learner != voters.end()) {
    return change_one("/etcdserverpb.Cluster/MemberPromote", *learner, "promoting");
  }
  // A member that is down goes first, because the others may be needed for a quorum until then.
  const auto reachability = [this](NodeId node) { return is_reachable(node.value()); };
  if (const std::vector<NodeId> nodes = leaving(); !nodes.empty()) {
    return change_one("/etcdserverpb.Cluster/MemberRemove", std::ranges::min(nodes, {}, reachability).value(),
                      "removing");
  }
  const std::uint64_t voter = std::ranges::min(
      view_.voters, {}, [&](std::uint64_t id) { return std::pair(has_id(voters, id), is_reachable(id)); });
  return step_result("demoting " + view_.label(voter), call_as_root(server::kDemoteCall, hex(voter)));
}

Status MemberSetter::repeat(std::chrono::seconds wait, const std::function<Status()>& attempt) {
  using std::chrono::steady_clock;
  const auto state = [this] { return std::tuple(view_.voters.size(), view_.members.size(), replicas_left_); };
  Progress progress(Progress::Style::one_line);
  Status done = attempt();
  for (auto deadline = steady_clock::now() + wait; !done && done.error().code == ErrorCode::busy;) {
    if (steady_clock::now() >= deadline) {
      return fail(ErrorCode::busy,
                  "timed out after " + std::to_string(wait.count()) + " s (" + done.error().text + ")");
    }
    progress.report(done.error().text);
    std::this_thread::sleep_for(kSetPollInterval);
    const auto before = state();
    if (Result<MembershipView> view = cluster_.fetch_view()) {
      view_ = std::move(*view);
      done = attempt();
    } else {
      done = busy_unless_denied(view.error());
    }
    deadline = state() == before ? deadline : steady_clock::now() + wait;
  }
  return done;
}

Result<MembershipView> MemberSetter::run(std::FILE* out) {
  if (serves_ranges(cluster_)) {
    QUORATE_TRY(ranges_.emplace(join(cluster_.endpoints(), ","), cluster_.security(), options_.wait).connect({}));
  }
  QUORATE_TRY(check_counts());
  const std::chrono::seconds wait = options_.is_dry_run ? std::min(options_.wait, kDryRunWait) : options_.wait;
  if (const Status possible = is_done() ? Status() : repeat(wait, [this] { return check_cluster(); }); !possible) {
    return fail(possible.error().code, possible.error().text + "; nothing was changed");
  }
  print_plan(out);
  if (options_.is_dry_run || is_done()) {
    std::fputs(options_.is_dry_run ? "nothing was changed (--dry-run)\n"
                                   : "nothing to do: these members are already the voters\n",
               out);
    return view_;
  }
  if (!is_confirmed()) {
    return fail(ErrorCode::invalid, "nothing was changed");
  }
  const auto began = std::chrono::steady_clock::now();
  if (const Status done = repeat(wait, [this] { return take_step(); }); !done) {
    const char* const advice = replicas_left_ == UINT64_MAX
                                   ? "; run `quorate member list` to see the current state"
                                   : "; repeat this command, or cancel the drains with `quorate range undrain`";
    return fail(done.error().code, done.error().text + advice);
  }
  const auto took = std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::steady_clock::now() - began);
  print_format(out, "done in %s ms: %s\n", std::to_string(took.count()).c_str(),
               describe_deciders(view_, view_.voters).c_str());
  return view_;
}

}  // namespace

Result<MembershipView> set_members(ClusterClient& cluster, const MemberSetOptions& options, std::FILE* out) {
  Result<MembershipView> view = cluster.fetch_view();
  QUORATE_TRY(view);
  Result<MemberIds> listed = resolve(*view, options.members);
  QUORATE_TRY(listed);
  return MemberSetter(cluster, options, std::move(*view), std::move(*listed)).run(out);
}

}  // namespace quorate
