#include "node/consistency/comparison.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/text.h"
#include "service/change_safety_checks.h"

namespace quorate::node {
namespace {

constexpr int kMaxComparisonAttempts = 6;
/// Later attempts go on without the members that decline.
constexpr int kAttemptsWithAllMembers = 3;

std::string printable_name(const StateSlice& slice, std::size_t position) {
  if (position >= slice.names.size()) {
    return "no further record";
  }
  return join(slice.names[position], "", [](char one) {
    return one >= ' ' && one <= '~' && one != '\\' ? std::string(1, one) : "\\x" + bytes_to_hex({&one, 1});
  });
}

}  // namespace

Comparison::Comparison(const NodeView& node, ComparisonChannel& channel, GroupId group, Speed speed,
                       std::uint64_t slice_records, OnReport on_report)
    : node_(node),
      channel_(channel),
      speed_(speed),
      began_(node.context().clock.now()),
      slice_records_(slice_records),
      on_report_(std::move(on_report)),
      report_{.group = group},
      timer_(node.context().loop, Callback<>::to<&Comparison::advance>(this)) {
  wait(Stage::before_attempt, next_pause());
}

Duration Comparison::next_pause() const {
  const bool is_at_full_speed = node_.context().clock.now() - began_ < speed_.full_speed_time;
  // A member that has differed once keeps serving until the next attempt confirms it.
  const bool confirms_urgently = !suspects_.empty() && speed_.full_speed_time > Duration::zero();
  return is_at_full_speed || confirms_urgently ? Duration() : speed_.pause;
}

/// The members' reads are not paced, because a slice has a timeout. So the pause comes between two slices.
Duration Comparison::pause_for_clients() const {
  const env::Headroom headroom = node_.host().replica(report_.group).headroom();
  const double share = env::share_of(env::BackgroundWork::scan, headroom);
  return std::min(env::pause_after(node_.context().clock.now() - requested_at_, share), speed_.pause);
}

void Comparison::wait(Stage stage, Duration time) {
  stage_ = stage;
  timer_.arm(node_.context().clock.now() + time);
}

void Comparison::advance(std::uint64_t) {
  if (!channel_.is_open() || !node_.host().has_group(report_.group)) {
    report_.detail = channel_.is_open() ? "it has moved or was removed" : "not all members run this version yet";
    end_attempt(Outcome::not_compared);
  } else if (stage_ == Stage::before_attempt) {
    begin_attempt();
  } else if (stage_ == Stage::before_slice) {
    request(Kind::next);
  } else {
    compare_slices();
  }
  on_report_(report_);
  stage_ = report_.outcome == Outcome::running ? stage_ : Stage::ended;
}

void Comparison::begin_attempt() {
  const consensus::CoreStatus status = node_.host().status(report_.group);
  ++attempts_;
  report_ = {.group = report_.group};
  if (status.leader.is_none()) {
    retry("it has no leader");
    return;
  }
  members_ = status.membership.all_nodes();
  if (members_.size() == 1) {
    end_attempt(Outcome::equal);
    return;
  }
  request_ = {.coordinator = node_.context().self,
              .attempt = channel_.new_attempt(),
              .group = report_.group,
              .slice_records = slice_records_};
  awaited_ = {members_.begin(), members_.end()};
  slices_.clear();
  was_declined_ = false;
  requested_at_ = node_.context().clock.now();
  channel_.send(status.leader, request_);
  wait(Stage::awaits_responses, channel_.timeout());
}

void Comparison::request(Kind kind) {
  request_.kind = kind;
  ++request_.step;
  requested_at_ = node_.context().clock.now();
  for (const auto& [member, slice] : std::exchange(slices_, {})) {
    awaited_.insert(member);
    channel_.send(member, request_);
  }
  wait(Stage::awaits_responses, channel_.timeout());
}

void Comparison::on_response(NodeId from, const ComparisonMessage& response) {
  const bool is_stale =
      stage_ != Stage::awaits_responses || response.attempt != request_.attempt || response.step != request_.step;
  if (is_stale || awaited_.erase(from) == 0) {
    return;
  }
  report_.index = report_.index.is_none() ? response.index : report_.index;
  if (response.kind == Kind::slice && response.index == report_.index) {
    slices_[from] = response.slice;
  } else {
    was_declined_ = true;
  }
  if (std::ranges::none_of(awaited_, [this](NodeId member) { return channel_.is_responsive(member); })) {
    wait(Stage::awaits_responses, Duration());
  }
}

void Comparison::compare_slices() {
  for (const NodeId member : std::exchange(awaited_, {})) {
    if (!slices_.empty() && channel_.is_responsive(member)) {  // if nobody responds, the leader has failed
      channel_.on_timeout(member);
    }
  }
  report_.absent = members_;
  std::erase_if(report_.absent, [this](NodeId member) { return slices_.contains(member); });
  if (slices_.size() < 2 || (was_declined_ && attempts_ <= kAttemptsWithAllMembers)) {
    retry("too few members have taken part");
    return;
  }
  const StateSlice& first = slices_.begin()->second;
  const auto slices = std::views::values(slices_);
  if (std::ranges::any_of(slices, [&first](const StateSlice& slice) { return slice.hash != first.hash; })) {
    request_.kind == Kind::list ? judge() : request(Kind::list);
    return;
  }
  report_.records += first.records;
  if (std::ranges::all_of(slices, &StateSlice::is_last)) {
    node_.environment().traces.trace({"node.replicas_equal", report_.group.value(), report_.index.value()});
    end_attempt(Outcome::equal);
  } else {
    wait(Stage::before_slice, std::max(next_pause(), pause_for_clients()));
  }
}

void Comparison::judge() {
  node_.environment().traces.trace({kReplicasDifferTrace, report_.group.value(), report_.index.value()});
  const service::FollowingGroup group{node_.host().status(report_.group), node_.quorum_sizes_of(report_.group)};
  const auto agrees_with = [this](NodeId one) {
    return [this, one](NodeId other) { return slices_.contains(other) && slices_[other].hash == slices_[one].hash; };
  };
  const std::vector<NodeId>& voters = group.status.membership.voters;
  const auto votes_for = [&](NodeId member) { return std::ranges::count_if(voters, agrees_with(member)); };
  const NodeId reference = std::ranges::max(std::views::keys(slices_), {}, votes_for);
  std::ranges::remove_copy_if(std::views::keys(slices_), std::back_inserter(report_.differing), agrees_with(reference));
  if (std::exchange(suspects_, report_.differing) != report_.differing) {
    retry("a difference could not be confirmed");
    return;
  }
  report_.detail = join(report_.differing, "; ", [&](NodeId member) { return first_difference(member, reference); });
  const bool has_majority =
      2 * votes_for(reference) > std::ssize(voters) && service::has_quorum(group, agrees_with(reference));
  end_attempt(has_majority ? Outcome::minority_differs : Outcome::no_majority);
}

std::string Comparison::first_difference(NodeId member, NodeId reference) const {
  const StateSlice& slice = slices_.at(member);
  const StateSlice& expected = slices_.at(reference);
  const auto position =
      static_cast<std::size_t>(std::ranges::mismatch(slice.hashes, expected.hashes).in1 - slice.hashes.begin());
  const std::string name = printable_name(slice, position);
  const std::string expected_name = printable_name(expected, position);
  return node_.name_of(member) +
         (name == expected_name ? " differs from " + node_.name_of(reference) + " in " + name
                                : " has " + name + " where " + node_.name_of(reference) + " has " + expected_name);
}

void Comparison::retry(std::string reason) {
  report_.detail = std::move(reason);
  if (attempts_ >= kMaxComparisonAttempts) {
    end_attempt(Outcome::not_compared);
  } else {
    end_attempt(Outcome::running);
    wait(Stage::before_attempt, node_.context().election_timeout * attempts_ / 5);
  }
}

void Comparison::end_attempt(Outcome outcome) {
  report_.outcome = outcome;
  request_.kind = Kind::end;
  request_.verdict = report_;
  for (const NodeId member : std::exchange(members_, {})) {
    channel_.send(member, request_);
  }
}

}  // namespace quorate::node
