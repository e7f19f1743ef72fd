#include "library/runtime/runtime.h"

#include <algorithm>
#include <chrono>
#include <system_error>
#include <utility>

#include "base/text.h"
#include "cluster/start/start_decision.h"
#include "library/runtime/data_directory.h"
#include "library/runtime/group_handle.h"
#include "library/runtime/metrics.h"
#include "library/runtime/old_data.h"
#include "library/service/member/joiner.h"
#include "library/service/state_machine_exceptions.h"

#ifndef QUORATE_WITHOUT_ZSTD
#include "env/zstd/compressor.h"
#endif

namespace quorate::library {
namespace {

/// The maximum number of log lines queued for Options::on_log. If that callback is too slow, further lines are dropped.
constexpr std::size_t kMaxWaitingLines = 10'000;
/// How long callbacks may keep retrying after the node has stopped.
constexpr std::chrono::milliseconds kMaxRetryTime{1'000};

v1::Error thread_error(const std::system_error& refused) {
  return {v1::ErrorCode::io, std::string("cannot start a thread: ") + refused.what()};
}

/// Fails if the options describe other initial members than the directory was bootstrapped with, and this member has
/// not taken part in the cluster yet. The user has probably corrected a wrong member list, and that correction must not
/// be silently ignored.
/// The last round of the decision on the start. The node itself asks the listed members that it does not know.
Status confirm_start(const node::Node& node) {
  QUORATE_TRY(cluster::decide_start({.settings = node.options().start,
                                     .disk = {.state = cluster::DiskState::used, .identity = node.identity()},
                                     .log = node.log_facts(),
                                     .peers = std::vector<cluster::PeerReport>()}));
  return {};
}

std::shared_ptr<ThreadPool> make_file_pool(std::string name, const v1::Options& options) {
  return std::make_shared<ThreadPool>(std::move(name), std::max<std::size_t>(2, options.state_machine_threads / 3));
}

}  // namespace

Runtime::GroupWorkers::GroupWorkers(Runtime& owner)
    : runtime(owner),
      saving(owner.saving_pool_, owner.rules_),
      transfer(owner.transfer_pool_, owner.rules_),
      reads(owner.read_pool_, owner.rules_) {}

void Runtime::GroupWorkers::post(Worker worker, Job job) {
  switch (worker) {
    case Worker::loop: runtime.inbox_->add(std::move(job)); return;
    // Before the group is opened, these jobs run none of the user's code.
    case Worker::apply: apply_queue.load()->add(std::move(job)); return;
    case Worker::saving: saving.add(std::move(job)); return;
    case Worker::transfer: transfer.add(std::move(job)); return;
    case Worker::read: reads.add(std::move(job)); return;
  }
}

std::shared_ptr<SerialExecutor> Runtime::GroupWorkers::open(v1::GroupNumber group, bool has_own_thread) {
  if (apply == nullptr) {
    own_thread = has_own_thread ? std::make_shared<ThreadPool>("machine-" + std::to_string(group), 1) : nullptr;
    auto executor = std::make_shared<SerialExecutor>(has_own_thread ? own_thread : runtime.apply_pool_, runtime.rules_);
    executor->add([] {});  // starts a thread while an error can still be returned
    apply = std::move(executor);
    apply_queue = apply.get();
  }
  return apply;
}

void Runtime::GroupWorkers::end() {
  if (apply != nullptr) {
    apply->drain();
    saving.drain();  // it gives the user's objects back to the apply worker
    apply->end();
  }
  reads.end();
  if (own_thread != nullptr) {
    own_thread->end();
  }
  saving.end();
  transfer.end();
}

Runtime::Runtime(v1::Options options, std::unique_ptr<posix::EventLoop> loop)
    : options_(std::move(options)),
      loop_(std::move(loop)),
      inbox_(std::make_shared<Inbox>(*loop_, rules_)),
      apply_pool_(std::make_shared<ThreadPool>("quorate-machine", options_.state_machine_threads)),
      saving_pool_(make_file_pool("quorate-saving", options_)),
      transfer_pool_(make_file_pool("quorate-chunks", options_)),
      read_pool_(std::make_shared<ThreadPool>("quorate-read", options_.state_machine_threads)) {
  posix::close_descriptors_in_children();
  rules_->report = [this](std::string text) { on_log(v1::Severity::error, std::move(text), {}); };
}

Runtime::~Runtime() { stop_and_join(); }

void Runtime::stop_and_join() {
  request_stop();
  join_loop();
}

// ---- on any thread --------------------------------------------------------------------------------------

v1::Result<void> Runtime::start() {
  std::promise<v1::Result<void>> started;
  std::future<v1::Result<void>> result = started.get_future();
  try {
    thread_ = start_library_thread("quorate-loop",
                                   [this, started = std::move(started)]() mutable { run(std::move(started)); });
  } catch (const std::system_error& refused) {
    finishing_.set_value();
    return thread_error(refused);
  }
  return result.get();
}

v1::Result<void> Runtime::close() {
  if (is_inherited()) {
    return v1::Error{v1::ErrorCode::refused, "the node belongs to the parent process"};
  }
  request_stop();
  if (v1::detail::is_library_thread()) {
    return {};
  }
  if (finished_.wait_for(options_.election_timeout + options_.close_timeout) == std::future_status::timeout) {
    has_close_timed_out_ = true;
    const v1::GroupNumber group = awaited_group_;
    return v1::Error{v1::ErrorCode::unknown,
                     "the node has not closed within Options::close_timeout: it waits for " +
                         (group == 0 ? "a callback, a state machine or the disk" : group_text(group_of(group))) +
                         ", and the directory may still be locked"};
  }
  has_close_timed_out_ = false;
  join_loop();
  return {};
}

void Runtime::request_stop() {
  inbox_->call_member([](v1::Result<Member*> member) {
    if (member) {
      (*member)->close();
    }
  });
}

void Runtime::join_loop() {
  const std::lock_guard lock(joining_);
  if (thread_.joinable()) {
    thread_.join();
  }
}

v1::Result<std::shared_ptr<v1::detail::AnyGroup>> Runtime::open_group(v1::GroupNumber number,
                                                                      v1::detail::StateMachineType type) {
  if (v1::detail::is_library_thread()) {
    return v1::Error{v1::ErrorCode::refused, "Node::group cannot wait inside a state machine or a callback"};
  }
  if (const Status checked = check_group_number(number); !checked) {
    return public_error(checked.error());
  }
  if (options_.max_version) {
    const Status called =
        call_state_machine("Options::max_version", [&] { type.max_version = options_.max_version(number); });
    if (!called) {
      return v1::Error{v1::ErrorCode::refused, called.error().text};
    }
  }
  const GroupHandle::Check check = std::exchange(type.check, nullptr);
  std::shared_ptr<v1::detail::Executor> executor = inbox_;
  const auto begin = [&](Member& member, Done<void> done) {
    if (!options_.apply_on_loop) {
      try {
        executor = workers_of(number).open(number, type.has_own_thread);
      } catch (const std::system_error& refused) {
        done(thread_error(refused));
        return;
      }
    }
    member.groups().open_group(number, std::move(type), std::move(done));
  };
  if (const v1::Result<void> opened = begin_on_member(*inbox_, events_, begin).get(); !opened) {
    return opened.error();
  }
  return std::shared_ptr<v1::detail::AnyGroup>(
      std::make_shared<GroupHandle>(number, check, options_.max_command_bytes, inbox_, std::move(executor)));
}

v1::NodeStatus Runtime::status() {
  std::optional<v1::NodeStatus> status = inbox_->run_query([](const Member& member) { return member.status(); });
  return status ? std::move(*status) : inbox_->last_status();
}

std::string Runtime::metrics() {
  std::optional<std::string> text =
      inbox_->run_query([this](const Member& member) { return metrics_of(member, *components_->files); });
  return text ? std::move(*text) : metrics_of_stopped_node();
}

// ---- on the loop's thread -------------------------------------------------------------------------------

void Runtime::run(std::promise<v1::Result<void>> started) {
  inbox_->become_current();
  components_ = std::make_unique<Components>();
  v1::Result<cluster::ClusterIdentity> identity = find_identity();
  const Status running = identity ? start_member(std::move(*identity)) : Status();
  if (identity && running) {
    inbox_->open(*components_->member);
    started.set_value({});
    while (!has_ended_) {
      inbox_->begin_iteration();
      loop_->run_once(Duration::max());
    }
    close_inbox(components_->member->status());
  } else {
    const v1::Error error = identity ? public_error(running.error()) : identity.error();
    close_inbox({.stopped = error});
    started.set_value(error);
  }
  end_threads_and_components();
  finishing_.set_value();
}

void Runtime::close_inbox(v1::NodeStatus last) {
  rules_->retries_end = CallbackRules::Clock::now() + std::min(options_.close_timeout / 2, kMaxRetryTime);
  inbox_->close(std::move(last));
}

void Runtime::end_threads_and_components() {
  for (auto& [group, workers] : components_->workers) {
    awaited_group_ = group;
    workers.end();
  }
  awaited_group_ = 0;
  components_.reset();
  loop_.reset();
  events_->end();
  for (const auto& pool : {apply_pool_, saving_pool_, transfer_pool_, read_pool_, events_thread_}) {
    pool->end();
  }
}

v1::Result<cluster::ClusterIdentity> Runtime::find_identity() {
  Result<std::unique_ptr<PeerTransport>> peer_transport = PeerTransport::make(
      options_, *loop_, [this](std::string line) { on_log(v1::Severity::warning, std::move(line), {}); });
  Result<std::optional<cluster::ClusterIdentity>> stored = stored_identity(options_);
  if (!peer_transport || !stored) {
    return public_error(peer_transport ? stored.error() : peer_transport.error());
  }
  components_->peer_transport = std::move(*peer_transport);
  if (*stored) {
    return std::move(**stored);
  }
  std::optional<v1::Result<cluster::ClusterIdentity>> reported;
  const Joiner joiner(options_, *loop_, *loop_, components_->peer_transport->transport(),
                      [&reported](v1::Result<cluster::ClusterIdentity> identity) { reported = std::move(identity); });
  while (!reported) {
    loop_->run_once(Duration::max());
  }
  return std::move(*reported);
}

Status Runtime::start_member(cluster::ClusterIdentity identity) {
  Components& components = *components_;
  QUORATE_TRY(check_peers_before_migration(options_, identity));
  Result<posix::DataDirectory> directory = open_directory(options_, identity);
  QUORATE_TRY(directory);
  components.directory = std::move(*directory);
  identity.cluster = components.directory->cluster();
  Result<std::unique_ptr<posix::PosixFiles>> files = posix::PosixFiles::open(options_.directory, *loop_);
  QUORATE_TRY(files);
  components.files = std::move(*files);
  Result<std::unique_ptr<RecordFile>> records = RecordFile::open(*components.files, *loop_, *loop_, components.entropy);
  QUORATE_TRY(records);
  components.records = std::move(*records);
  const peer::ProcessInstance instance{components.directory->incarnation(), components.directory->data_dir_id(),
                                       components.entropy.next()};
  MemberConfig config = member_config(options_, std::move(identity), instance);
  // Records that are too old for the log need not be moved aside: each group keeps its files until it is repaired.
  // Simulated members refuse such records, because there they can only come from a bug.
  config.node.host.records_quarantined = true;
  config.group.frees_space = std::bind_front(&Runtime::frees_space, this);
#ifndef QUORATE_WITHOUT_ZSTD
  components.compressor = env::make_zstd_compressor(loop_->shared_task_runner());
#endif
  components.member = std::make_unique<Member>(
      std::move(config),
      group::Environment{*loop_, *loop_, components.entropy, *components.files, components.peer_transport->transport(),
                         *components.records, *this, components.compressor.get()},
      static_cast<MemberOwner&>(*this));
  QUORATE_TRY(components.member->start());
  return confirm_start(components.member->node());
}

Runtime::GroupWorkers& Runtime::workers_of(v1::GroupNumber group) {
  return components_->workers.try_emplace(group, *this).first->second;
}

void Runtime::on_log(v1::Severity severity, std::string line, node::Notice::Topic /*topic*/) {
  if (options_.on_log && waiting_lines_ < kMaxWaitingLines) {
    ++waiting_lines_;
    events_->add([this, severity, line = std::move(line)] {
      --waiting_lines_;
      (void)call_state_machine("on_log", [&] { options_.on_log(severity, line); });  // there is nowhere to report it
    });
  }
}

void Runtime::on_leader(v1::GroupNumber group, std::string leader) {
  if (options_.on_leader) {
    events_->post([this, group, leader = std::move(leader)] { options_.on_leader(group, leader); });
  }
}

void Runtime::on_members(std::vector<v1::MemberStatus> members) {
  events_->post([this, members = std::move(members)] { options_.on_members(members); });
}

bool Runtime::frees_space(v1::GroupNumber group, std::string_view command) {
  bool is_so = false;
  inbox_->run([&] { is_so = options_.frees_space && options_.frees_space(group, command); });
  return is_so;
}

history::Reading Runtime::read_syncs() {
  const posix::FileStats& stats = components_->files->stats();
  return {.syncs = stats.syncs.load(),
          .sync_time = Duration(stats.sync_nanoseconds.load()),
          .longest_sync = components_->files->take_longest_sync()};
}

}  // namespace quorate::library
