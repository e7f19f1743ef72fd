// The implementation of group_service.h. It connects the components (README.md), and refuses calls that cannot succeed.

#include "library/service/group_service.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "library/service/apply_queue.h"
#include "library/service/calls.h"
#include "library/service/leader_announcer.h"
#include "library/service/leader_tasks.h"
#include "library/service/state_machine_exceptions.h"
#include "library/state/backup.h"
#include "library/state/group_number.h"
#include "service/engine/request_engine.h"

namespace quorate::library {
namespace {

/// Relaxes the engine's limits, because the Calls class enforces its own timeout and memory limit.
service::ServiceConfig engine_config_of(service::ServiceConfig engine, const GroupConfig& config) {
  engine.request_timeout = std::max(engine.request_timeout, config.timeout);
  engine.caps_deadlines = false;
  engine.max_request_bytes = std::numeric_limits<std::size_t>::max();
  return engine;
}

class GroupServiceImpl final : public GroupService, private service::ServiceState {
 public:
  GroupServiceImpl(const service::GroupContext& context, GroupConfig config, GroupEnvironment environment)
      : config_(std::move(config)),
        environment_(std::move(environment)),
        context_(engine_config_of(context.config, config_), context.group, context.self, context.incarnation,
                 context.clock, context.loop, context.traces, *this),
        calls_(config_, context_, engine_,
               [this](std::shared_ptr<Queries> queries) { apply_queue_.run_queries(std::move(queries)); }),
        apply_queue_(context, config_, environment_, calls_, context_, engine_, [this] { on_group_changed(); }),
        leader_tasks_(context_, engine_, apply_queue_, environment_.versions),
        announcer_(context_, engine_, apply_queue_, [this] { on_group_changed(); }) {}

  // service::ReplicatedService
  [[nodiscard]] group::StateMachine& state_machine() override { return apply_queue_; }
  [[nodiscard]] group::GroupEvents& events() override { return engine_; }
  [[nodiscard]] service::MemberCalls* member_calls() override { return &leader_tasks_.calls(); }
  void attach(group::Replica& replica) override { engine_.attach(replica); }
  Ticket change_members(service::MemberChange change, Instant deadline, service::ResponseCallback to) override {
    return engine_.change_members(std::move(change), deadline, to);
  }
  void abandon(Ticket ticket) override { engine_.abandon(ticket); }
  [[nodiscard]] std::size_t pending() const override {
    return (calls_.is_empty() ? 0 : 1) + leader_tasks_.transfers() + apply_queue_.backups().size() +
           apply_queue_.saves();
  }
  void shut_down() override { stop_serving({v1::ErrorCode::stopped, "the node has stopped"}); }

  // GroupService
  void open_state_machine(v1::detail::StateMachineType type, Done<void> done) override;
  void submit(std::string_view command, std::optional<v1::Once> once, std::uint64_t after, Done<std::string> done,
              Timeout timeout) override;
  void query(std::unique_ptr<v1::detail::Query> query, ReadKind kind, Timeout timeout) override;
  void open_session(Done<std::uint64_t> done, Timeout timeout) override;
  void close_session(std::uint64_t session, Done<void> done, Timeout timeout) override;
  void transfer_leadership(NodeId to, Done<void> done, Timeout timeout) override;
  void backup(v1::Path file, Done<std::uint64_t> done) override;
  void save(Done<std::uint64_t> done) override {
    apply_queue_.is_running() ? apply_queue_.save(std::move(done)) : done(stopped_error());
  }
  void on_member_version(NodeId member, std::uint32_t version) override { leader_tasks_.on_version(member, version); }
  [[nodiscard]] std::vector<NodeId> members_blocking_version() const override {
    return leader_tasks_.members_blocking_version();
  }
  void reconfigure(consensus::Membership target) override { engine_.reconfigure(std::move(target)); }
  void confirm(Instant deadline, service::ResponseCallback to) override {
    engine_.barrier_read(service::RequestEngine::ReadConsistency::linearizable, deadline, to);
  }
  void seal() override {
    leader_tasks_.shut_down();
    apply_queue_.seal();
    calls_.fail_all(group_text(context_.group) + " is being recovered");
  }
  [[nodiscard]] std::optional<LogIndex> replay_log() override {
    return apply_queue_.replay_log(group::LogReader::of(*context_.replica));
  }
  void seed(GroupId successor, Done<std::uint64_t> done) override;
  void backup_copy(v1::Path file, Done<std::uint64_t> done) override;
  void close_state_machine() override { apply_queue_.close_state_machine(); }
  void stop_serving(const v1::Error& reason) override;
  void erase(std::function<void()> done) override { apply_queue_.erase(std::move(done)); }
  [[nodiscard]] std::uint64_t last_sequence() const override {
    return std::max(engine_.last_sequence(), leader_tasks_.last_call());
  }
  [[nodiscard]] StateMachineStatus status() const override { return apply_queue_.status(); }
  [[nodiscard]] NodeId announced_leader() const override { return announcer_.leader(); }

 private:
  // service::ServiceState
  [[nodiscard]] std::optional<Version> first_version_of(std::uint8_t kind, ByteView /*request*/) const override {
    return kind == kOperationsKind ? std::optional<Version>(0) : std::nullopt;
  }
  [[nodiscard]] std::optional<service::Growth> admit(std::uint8_t /*kind*/, ByteView /*request*/,
                                                     const service::GrowthInFlight& /*in_flight*/) override {
    return apply_queue_.is_fenced() ? std::nullopt : std::optional(service::Growth());
  }
  [[nodiscard]] bool slows_clients() const override { return true; }
  [[nodiscard]] WallTime command_time(const env::MajorityTime& now) const override { return now.earliest; }
  [[nodiscard]] std::uint64_t decide(std::uint8_t /*kind*/, ByteView /*request*/) const override {
    return environment_.entropy.next();
  }
  void on_group_changed() override;
  [[nodiscard]] std::optional<LogIndex> poll_visible_index(LogIndex /*applied*/) override {
    return apply_queue_.poll_finished_index();
  }

  [[nodiscard]] v1::Error stopped_error() const;
  /// Returns the reason why the command must be refused; empty if it is acceptable.
  [[nodiscard]] std::string check(std::string_view command, const std::optional<v1::Once>& once) const;
  void write(const Operation& operation, Done<std::string> done, Timeout timeout);

  const GroupConfig config_;
  const GroupEnvironment environment_;
  service::EngineContext context_;
  service::RequestEngine engine_{context_};
  Calls calls_;
  ApplyQueue apply_queue_;
  LeaderTasks leader_tasks_;
  LeaderAnnouncer announcer_;
  std::string (*check_)(std::string_view command) = nullptr;
  bool is_shut_down_ = false;
};

void GroupServiceImpl::on_group_changed() {
  leader_tasks_.on_changed();
  announcer_.on_changed();
  if (environment_.on_changed && !is_shut_down_) {
    environment_.on_changed();
  }
}

void GroupServiceImpl::stop_serving(const v1::Error& reason) {
  if (!std::exchange(is_shut_down_, true)) {
    leader_tasks_.shut_down();
    apply_queue_.shut_down(reason);
    engine_.shut_down();
  }
}

v1::Error GroupServiceImpl::stopped_error() const {
  const std::optional<v1::Error> reason = apply_queue_.status().stopped;
  return {v1::ErrorCode::stopped, reason ? reason->text : group_text(context_.group) + " is not open on this member"};
}

void GroupServiceImpl::open_state_machine(v1::detail::StateMachineType type, Done<void> done) {
  if (is_shut_down_) {
    done(stopped_error());
  } else if (apply_queue_.is_taken()) {
    done(v1::Error{v1::ErrorCode::refused, group_text(context_.group) + " is already open"});
  } else {
    check_ = type.check;
    leader_tasks_.set_version(type.allowed_version());
    // In a new group, hold commands back until the group's state machine version has been raised, so that even the
    // first command sees the version that all members support.
    calls_.hold_commands_while(
        [this, version = type.allowed_version()] { return apply_queue_.is_unused_and_below(version); });
    apply_queue_.open_state_machine(std::move(type), std::move(done));
  }
}

std::string GroupServiceImpl::check(std::string_view command, const std::optional<v1::Once>& once) const {
  if (command.size() > config_.max_command_bytes) {
    return "the command has " + std::to_string(command.size()) + " bytes; Options::max_command_bytes is " +
           std::to_string(config_.max_command_bytes);
  }
  if (once && (once->session == 0 || once->number == 0)) {
    return once->session == 0 ? "Once::session is 0; use the result of open_session"
                              : "Once::number is 0; begin with 1";
  }
  std::string refusal;
  const Status called = check_ == nullptr ? Status() : call_state_machine("check", [&] { refusal = check_(command); });
  return called ? refusal : called.error().text;
}

void GroupServiceImpl::write(const Operation& operation, Done<std::string> done, Timeout timeout) {
  if (apply_queue_.is_running()) {
    calls_.submit(operation, std::move(done), timeout.value_or(config_.timeout));
  } else {
    done(stopped_error());
  }
}

void GroupServiceImpl::submit(std::string_view command, std::optional<v1::Once> once, std::uint64_t after,
                              Done<std::string> done, Timeout timeout) {
  if (std::string refusal = check(command, once); !refusal.empty()) {
    done(v1::Error{v1::ErrorCode::refused, std::move(refusal)});
  } else if (once) {
    write({after != 0 ? Operation::Kind::command_after : Operation::Kind::command_once, once->session, once->number,
           command, after},
          std::move(done), timeout);
  } else {
    write({.command = command}, std::move(done), timeout);
  }
}

void GroupServiceImpl::query(std::unique_ptr<v1::detail::Query> query, ReadKind kind, Timeout timeout) {
  if (apply_queue_.is_running()) {
    calls_.query(std::move(query), kind, timeout.value_or(config_.timeout));
  } else {
    query->fail(stopped_error());
  }
}

void GroupServiceImpl::open_session(Done<std::uint64_t> done, Timeout timeout) {
  const auto timeout_ms = static_cast<std::uint64_t>(config_.session_timeout / std::chrono::milliseconds(1));
  write(
      {.kind = Operation::Kind::open_session, .number = timeout_ms},
      [done = std::move(done)](v1::Result<std::string> id) mutable {
        done(id ? v1::Result<std::uint64_t>(codec::Reader(*id).u64()) : id.error());
      },
      timeout);
}

void GroupServiceImpl::close_session(std::uint64_t session, Done<void> done, Timeout timeout) {
  write(
      {.kind = Operation::Kind::close_session, .session = session},
      [done = std::move(done)](v1::Result<std::string> closed) mutable {
        done(closed ? v1::Result<void>() : closed.error());
      },
      timeout);
}

void GroupServiceImpl::transfer_leadership(NodeId to, Done<void> done, Timeout timeout) {
  if (is_shut_down_) {
    done(stopped_error());
  } else {
    leader_tasks_.transfer(to, std::move(done), timeout.value_or(config_.timeout));
  }
}

void GroupServiceImpl::backup(v1::Path file, Done<std::uint64_t> done) {
  if (!apply_queue_.is_running()) {
    done(stopped_error());
    return;
  }
  Backups& backups = apply_queue_.backups();
  const std::uint64_t number = backups.add(make_backup_sink(std::move(file), apply_queue_.files()), std::move(done));
  auto begin = [this, &backups, number](v1::Result<void> confirmed) {
    environment_.workers.post(Worker::loop, [&backups, number, confirmed] {
      confirmed ? backups.begin(number) : backups.finish(number, confirmed.error());
    });
  };
  calls_.query(std::make_unique<Barrier>(std::move(begin)), ReadKind::linearizable, config_.timeout);
}

void GroupServiceImpl::backup_copy(v1::Path file, Done<std::uint64_t> done) {
  Backups& backups = apply_queue_.backups();
  backups.begin(backups.add(make_backup_sink(std::move(file), apply_queue_.files()), std::move(done)));
}

void GroupServiceImpl::seed(GroupId successor, Done<std::uint64_t> done) {
  Backups& backups = apply_queue_.backups();
  backups.begin(backups.add(make_seed_sink(successor, config_.files, environment_.files), std::move(done)));
}

}  // namespace

std::unique_ptr<GroupService> GroupService::make(const service::GroupContext& context, GroupConfig config,
                                                 GroupEnvironment environment) {
  return std::make_unique<GroupServiceImpl>(context, std::move(config), std::move(environment));
}

}  // namespace quorate::library
