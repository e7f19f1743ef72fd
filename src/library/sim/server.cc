#include "library/sim/server.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <utility>

#include "base/assert.h"
#include "library/service/member/backup_restorer.h"
#include "library/sim/supervisor.h"
#include "library/state/group_files.h"
#include "library/state/real_files.h"

namespace quorate::library::simulated {

v1::Member member_of(NodeId server) {
  const auto number = static_cast<std::uint32_t>(server.value());
  return {"n" + std::to_string(number), sim::Network::address_of(number)};
}

Server::Server(sim::Cluster& cluster, sim::Random random, cluster::ClusterIdentity identity, Supervisor& supervisor)
    : sim::Server(cluster, random, std::move(identity)),
      address(member_of(id())),
      supervisor_(supervisor),
      state_machine_root_(supervisor.directory() / name()),
      known_identity_(identity_->bootstrapped ? identity_ : std::nullopt),
      workers_(cluster.queue(), random_.split("lanes"),
               [this](Worker worker, Job job) { run_job(worker, std::move(job)); }) {}

Server::~Server() { workers_.end(); }

std::unique_ptr<env::Stream> Server::Ports::connect_at(std::string_view ip, std::string_view to,
                                                       env::StreamEvents& events) {
  const auto is_left = [to](const Server& one) {
    return to.starts_with(one.name() + ":") && to != one.address.address;
  };
  return server_.transport_->connect_at(ip, server_.cluster_.servers<Server>(is_left).empty() ? to : "n0:1", events);
}

v1::Options Server::options() const {
  const Plan& plan = supervisor_.plan();
  const auto election = std::chrono::duration_cast<std::chrono::milliseconds>(plan.election_timeout);
  v1::Options options{.name = name(),
                      .directory = state_machine_root_,
                      .members = listed,
                      .join = !identity_->bootstrapped,
                      .protocol = plan.protocol,
                      .timeout = election * (plan.has_slow_network ? 10 : 2 + number() % 5),
                      .election_timeout = election,
                      .max_command_bytes = 64U << 20};
  options.bootstrap_with_majority = plan.bootstraps_with_majority;
  return options;
}

// ---- start ----------------------------------------------------------------------------------------------

void Server::restore(const v1::Path& backup) {
  struct Waiter {
    void on_done(std::uint64_t, Status done) { result = std::move(done); }
    std::optional<Status> result;
  } waiter;
  disk().set_owner({});
  sim::NodeEnv& env = restore_env_.emplace(cluster_.queue(), sim::Owner(), random_.split("restore"), clock);
  const MemberConfig config = draw_config(supervisor_.plan(), options(), *identity_, random_.split("config"));
  {
    BackupRestorer restorer(config, disk(), env, env, env);
    if (const auto begun = restorer.begin({{kGroup, backup}}, Callback<Status>::to<&Waiter::on_done>(&waiter));
        !begun) {
      waiter.result = std::unexpected(begun.error());
    }
    cluster_.run_for(std::chrono::seconds(1));
  }
  if (!waiter.result || !*waiter.result) {
    cluster_.fail("a backup: it cannot be restored: " + (waiter.result ? waiter.result->error().text : "no result"));
  }
  disk().on_power_loss();
}

Status Server::open() {
  workers_.begin(process());
  running_kind_ = kind;
  thrown_in_.clear();
  disk_errors_at_start_ = disk().counters.errors;
  if (known_identity_) {
    return start_member();
  }
  join(0);
  return {};
}

void Server::join(std::uint64_t) {
  joiner_.reset();
  joiner_ =
      std::make_unique<Joiner>(options(), *env_, *env_, ports_, [this](v1::Result<cluster::ClusterIdentity> reported) {
        cluster_.log_event(name() + (reported ? " has joined" : " cannot join: " + reported.error().text));
        if (reported) {
          known_identity_ = std::move(*reported);
        } else if (reported.error().code == v1::ErrorCode::refused) {
          cluster_.fail("a new member: " + name() + " is refused: " + reported.error().text);
        }
        env_->arm(env_->now(),
                  reported ? Callback<>::to<&Server::on_joined>(this) : Callback<>::to<&Server::join>(this));
      });
}

void Server::on_joined(std::uint64_t) {
  joiner_.reset();
  if (const Status started = start_member(); !started) {
    workers_.end();
    member_.reset();
    on_failed(started.error());
  }
}

Status Server::start_member() {
  Result<std::unique_ptr<RecordFile>> records = RecordFile::open(disk(), *env_, *env_, *env_);
  QUORATE_TRY(records);
  records_ = std::move(*records);
  MemberConfig config = draw_config(supervisor_.plan(), options(), *known_identity_, random_.split("config"));
  config.node.host.mesh.instance = next_instance();
  config.is_recovery = recovers;
  has_checked_cores = !supervisor_.is_after_recovery;  // a forced membership breaks the cores' invariants on purpose
  if (has_checked_cores) {
    config.node.cores = cluster_.observed(config.node.cores);
  }
  MemberOwner& owner = *this;
  const group::Environment plain = environment(*records_);
  member_ = std::make_unique<Member>(std::move(config),
                                     group::Environment{plain.clock, plain.loop, plain.entropy, plain.files, ports_,
                                                        plain.records, plain.traces, plain.compressor},
                                     owner);
  QUORATE_TRY(member_->start());
  if (recovers) {
    return {};
  }
  const bool is_late = supervisor_.plan().opens_late && supervisor_.has_faults() && random_.chance(1, 2);
  const Duration delay = cluster_.election_timeout() * static_cast<int>(is_late ? random_.between(1, 80) : 0) / 10;
  const Instant first_opening(cluster_.election_timeout() * (supervisor_.plan().begins_late ? 15 : 0));
  env_->arm(env_->now() + std::max(delay, std::max(first_opening, workers_.stalled_until) - cluster_.now()),
            Callback<>::to<&Server::open_groups>(this));
  return {};
}

void Server::open_groups(std::uint64_t) {
  for (const v1::GroupNumber group : supervisor_.groups) {
    if (!has_group(group) && !member_->status().stopped) {
      open_group(group);
    }
  }
}

void Server::stall(Duration time) { workers_.stalled_until = cluster_.now() + time; }

void Server::open_group(v1::GroupNumber group) {
  cluster_.log_event(name() + " opens group " + std::to_string(group));
  const auto throws = [this, group] {
    const bool does = supervisor_.plan().has_exceptions && supervisor_.has_faults() && random_.chance(1, 500);
    if (does) {
      thrown_in_.insert(group);
      trace({"sim.exception"});
    }
    return does;
  };
  auto host = std::make_shared<ProcessState>(ProcessState{name(), running_kind_,
                                                          FakeProcessEnv(number(), random_.split("surroundings")),
                                                          throws, std::bind_front(&Server::fails_copy, this)});
  v1::detail::StateMachineType type = supervisor_.checker(group).type_for(std::move(host));
  type.max_version = supervisor_.held_version;
  member_->groups().open_group(group, std::move(type), [this, group](const v1::Result<void>& opened) {
    if (opened) {  // stop_reason() reports any failure
      check_loaded_state(group);
    }
  });
  opened_[group] = std::make_shared<SessionOrder>();
}

void Server::check_loaded_state(v1::GroupNumber group) {
  const Plan& plan = supervisor_.plan();
  const bool may_lose_files = plan.kind == Plan::Kind::damaged_disks || plan.moves_group;
  if (may_lose_files || !supervisor_.has_faults()) {  // the later phases delete groups and replace disks
    return;
  }
  if (const std::uint64_t loaded = member_->groups().state_machine_status(group).applied; loaded < saved_[group]) {
    cluster_.fail("LB-12: " + name() + " has saved index " + std::to_string(saved_[group]) + " of group " +
                  std::to_string(group) + ", but starts from index " + std::to_string(loaded));
  }
}

// ---- running --------------------------------------------------------------------------------------------

node::Node* Server::find_node() const {
  return member_ == nullptr ? nullptr : const_cast<node::Node*>(&member_->node());
}

void Server::set_engine(const env::MemoryStoreBehaviour& behaviour) {
  workers_.usual_delay = std::chrono::microseconds(200) + behaviour.lookup_delay / 2;
  workers_.rare_delay = behaviour.flush_delay;
}

void Server::shrink_disk() {
  const std::uint64_t state_bytes = real_directory_size(state_machine_root_).bytes;
  if (state_bytes != 0 && !small_disk_bytes_) {
    disk().behaviour.total_bytes = 16 * state_bytes;  // the reserve is a quarter
    small_disk_bytes_ = 5 * state_bytes + random_.between(0, 2 * state_bytes);
    cluster_.log_event(name() + " has a small disk");
    trace({"sim.small_disk"});
    measure_disk();
  }
}

void Server::enlarge_disk() {
  if (std::exchange(small_disk_bytes_, std::nullopt)) {
    disk().behaviour.total_bytes = sim::DiskBehaviour().total_bytes;
    disk().behaviour.free_bytes.reset();
  }
}

void Server::measure_disk() {
  if (small_disk_bytes_) {
    disk().behaviour.free_bytes =
        *small_disk_bytes_ - std::min(*small_disk_bytes_, real_directory_size(state_machine_root_).bytes);
  }
}

bool Server::fails_copy(const v1::Path& copy) {
  const bool is_bad = supervisor_.plan().has_bad_copies && supervisor_.has_faults() && random_.chance(1, 3);
  if (is_bad && !copy.empty() && random_.chance(1, 2)) {
    trace({"sim.slow_copy"});
    stall(cluster_.election_timeout() * static_cast<int>(random_.between(1, 4)));
    return false;
  }
  const bool fills_disk = small_disk_bytes_ && real_directory_size(state_machine_root_).bytes > *small_disk_bytes_;
  if (is_bad || (fills_disk && !copy.empty())) {
    trace({"sim.failed_copy"});
    failed_copy_ = copy;
    return true;
  }
  return false;
}

void Server::run_job(Worker worker, Job job) {
  sim::Disk& disk = *directory_->disk;
  const bool may_interrupt = worker != Worker::loop && supervisor_.plan().interrupts_jobs && supervisor_.has_faults();
  if (may_interrupt && random_.chance(1, 30)) {
    disk.changes_left = random_.between(0, 5);
  }
  std::exchange(job, nullptr)();
  disk.changes_left.reset();
  if (const v1::Path copy = std::exchange(failed_copy_, {}); !copy.empty() && std::filesystem::exists(copy)) {
    cluster_.fail("LB-14: " + name() + " keeps the files of a copy that has failed");
  }
  if (std::exchange(disk.has_dropped_changes, false)) {
    trace({"sim.job_interrupted"});
    supervisor_.take_down(*this, /*loses_power=*/random_.chance(2, 3));
  }
}

void Server::on_log(v1::Severity /*severity*/, std::string line, node::Notice::Topic topic) {
  if (topic != node::Notice::Topic::leadership) {
    cluster_.log_event(name() + " says: " + line);
  }
  if (topic == node::Notice::Topic::snapshot) {
    cluster_.on_critical_step(*this);
  }
}

void Server::on_ended() {
  has_stopped = true;
  cluster_.log_event(name() + " has ended");
}

std::optional<Server::Stop> Server::stop_reason() const {
  if (member_ == nullptr || is_closed_ || member_->has_recovered()) {
    return std::nullopt;
  }
  const auto cause_of = [this](ErrorCode code) {
    const bool is_of_disk = (code == ErrorCode::io || code == ErrorCode::no_space) &&
                            directory_->disk->counters.errors > disk_errors_at_start_;
    if (is_of_disk) {
      return Stop::Cause::injected_fault;
    }
    if (code == ErrorCode::corrupt) {
      return Stop::Cause::damage;
    }
    return Stop::Cause::unexplained;
  };
  if (const std::optional<v1::Error> stopped = member_->status().stopped) {
    return Stop{member_->failure() ? cause_of(*member_->failure()) : Stop::Cause::removal, stopped->text};
  }
  for (const auto& [group, order] : opened_) {
    if (const StateMachineStatus status = member_->groups().state_machine_status(group); status.stopped) {
      return Stop{thrown_in_.contains(group) ? Stop::Cause::injected_fault : cause_of(status.stop_cause),
                  status.stopped->text};
    }
  }
  return std::nullopt;
}

// ---- end ------------------------------------------------------------------------------------------------

void Server::close() {
  namespace fs = std::filesystem;
  const fs::path at_crash = state_machine_root_.string() + "-at-crash";
  const bool has_files = member_ != nullptr && fs::exists(state_machine_root_);
  if (has_files) {
    fs::copy(state_machine_root_, at_crash, fs::copy_options::recursive | fs::copy_options::copy_symlinks);
  }
  // A real crash runs no destructors, but this simulated one must. So keep them from calling clients or changing files.
  supervisor_.on_process_ends(*this);
  enlarge_disk();
  disk().changes_left = 0;
  workers_.end();
  member_.reset();
  records_.reset();
  opened_.clear();
  joiner_.reset();
  disk().changes_left.reset();
  disk().has_dropped_changes = is_closed_ = false;
  if (has_files) {
    fs::remove_all(state_machine_root_);
    fs::rename(at_crash, state_machine_root_);
  }
}

std::function<void()> Server::snapshot_disk() {
  namespace fs = std::filesystem;
  const fs::path copy = state_machine_root_.string() + "-snapshot";
  fs::create_directories(state_machine_root_);
  fs::copy(state_machine_root_, copy, fs::copy_options::recursive | fs::copy_options::copy_symlinks);
  return [this, copy, roll_back = sim::Server::snapshot_disk()] {
    roll_back();
    fs::remove_all(state_machine_root_);
    fs::rename(copy, state_machine_root_);
  };
}

void Server::lose_records() {
  GroupFiles files(group_of(kGroup), {.state_machine_root = state_machine_root_}, disk());
  const Status removed = files.remove_generations(Generation(), Generation(UINT32_MAX));
  QUORATE_ASSERT(removed && disk().sync_directory(""), "the simulator can remove files");
}

}  // namespace quorate::library::simulated
