// The functions of the public headers that are not inline.

#include "quorate/node.h"

#include <filesystem>
#include <system_error>
#include <thread>

#include "library/runtime/data_directory.h"
#include "library/runtime/recovery.h"
#include "library/runtime/runtime.h"
#include "library/service/member_options.h"

namespace quorate::v1 {
namespace {

/// Validates the options and makes their paths absolute, because the program may change its working directory later.
Result<Options> checked_with_absolute_paths(Options options) {
  if (const quorate::Status checked = library::check_options(options); !checked) {
    return library::public_error(checked.error());
  }
  std::error_code error;
  const Path here = std::filesystem::current_path(error);
  options.directory = here / options.directory;
  if (!options.directory.has_filename()) {
    options.directory = options.directory.parent_path();
  }
  if (options.tls) {
    options.tls = Tls{here / options.tls->certificate, here / options.tls->key, here / options.tls->authority};
  }
  return options;
}

}  // namespace

class Node::Runtime final : public library::Runtime {
 public:
  using library::Runtime::Runtime;
  ~Runtime() override { stop_and_join(); }
};

Result<Node> Node::open(const Options& options) {
  Result<Options> checked = checked_with_absolute_paths(options);
  if (!checked) {
    return checked.error();
  }
  auto loop = posix::EventLoop::make();
  if (!loop) {
    return library::public_error(loop.error());
  }
  Node node(std::make_unique<Runtime>(std::move(*checked), std::move(*loop)));
  if (const Result<void> started = node.runtime_->start(); !started) {
    return started.error();
  }
  return node;
}

Result<void> Node::restore(const Options& options, const std::map<GroupNumber, Path>& backups) {
  const Result<Options> checked = checked_with_absolute_paths(options);
  if (!checked) {
    return checked.error();
  }
  const quorate::Status restored = library::restore_directory(*checked, backups);
  return restored ? Result<void>() : library::public_error(restored.error());
}

Result<void> Node::import_files(const Options& options, const std::map<GroupNumber, Path>& directories) {
  const Result<Options> checked = checked_with_absolute_paths(options);
  if (!checked) {
    return checked.error();
  }
  const quorate::Status imported = library::restore_directory(*checked, directories, library::import_group);
  return imported ? Result<void>() : library::public_error(imported.error());
}

Result<void> Node::recover(const Options& options) {
  const Result<Options> checked = checked_with_absolute_paths(options);
  if (!checked) {
    return checked.error();
  }
  const quorate::Result<std::string> recovered = library::recover_directory(*checked);
  return recovered ? Result<void>() : library::public_error(recovered.error());
}

Result<std::string> Node::plan_cluster_recovery(const Options& options) {
  const Result<Options> checked = checked_with_absolute_paths(options);
  if (!checked) {
    return checked.error();
  }
  const quorate::Result<std::string> plan = library::recover_copy(*checked);
  return plan ? Result<std::string>(*plan) : library::public_error(plan.error());
}

Node::Node(std::unique_ptr<Runtime> runtime) : runtime_(std::move(runtime)) {}
Node::Node(Node&& other) noexcept = default;

Node& Node::operator=(Node&& other) noexcept {
  Node replaced(std::move(other));
  std::swap(runtime_, replaced.runtime_);
  return *this;
}

/// In two cases a detached thread waits for the shutdown and destroys the runtime: if the user's code hangs, and if a
/// callback held the last reference to its node, because a library thread cannot join itself.
Node::~Node() {
  if (runtime_ == nullptr || runtime_->is_inherited()) {
    (void)runtime_.release();
    return;
  }
  // Callbacks may use this object until close() has finished.
  if (runtime_->has_close_timed_out() || !close() || detail::is_library_thread()) {
    std::thread([runtime = std::move(runtime_)]() mutable { runtime.reset(); }).detach();
  }
}

CloseResult Node::close() { return {runtime_ == nullptr ? Result<void>() : runtime_->close()}; }

Result<std::shared_ptr<detail::AnyGroup>> Node::open_group(GroupNumber number, detail::StateMachineType type) {
  return runtime_->open_group(number, std::move(type));
}

Pending<void> Node::place_group(GroupNumber number, Placement placement) const {
  return runtime_->call([=](library::Member& own, library::Done<void> done) {
    own.groups().admin().place(number, placement, std::move(done));
  });
}

Pending<MoveProgress> Node::move_progress(GroupNumber number) const {
  return runtime_->call<MoveProgress>(
      [=](library::Member& own, auto done) { own.groups().admin().move_progress(number, std::move(done)); });
}

Pending<void> Node::cancel_move(GroupNumber number) const {
  return runtime_->call(
      [=](library::Member& own, auto done) { own.groups().admin().cancel_move(number, std::move(done)); });
}

Pending<RecoveryPlan> Node::plan_recovery(GroupNumber number) const {
  return runtime_->call<RecoveryPlan>(
      [=](library::Member& own, auto done) { own.groups().admin().plan_recovery(number, std::move(done)); });
}

Pending<void> Node::recover_group(const RecoveryPlan& plan) const {
  return runtime_->call([=](library::Member& own, auto done) { own.groups().admin().recover(plan, std::move(done)); });
}

Pending<void> Node::delete_group(GroupNumber number) const {
  return runtime_->call(
      [=](library::Member& own, library::Done<void> done) { own.groups().admin().remove(number, std::move(done)); });
}

Pending<std::uint64_t> Node::backup_set_aside(GroupNumber number, Path file) const {
  return runtime_->call<std::uint64_t>(
      [=](library::Member& own, auto done) { own.groups().backup_set_aside(number, file, std::move(done)); });
}

Pending<void> Node::delete_set_aside(GroupNumber number) const {
  return runtime_->call(
      [=](library::Member& own, library::Done<void> done) { done(own.groups().delete_set_aside(number)); });
}

Pending<void> Node::add_member(Member member) const {
  return runtime_->call(
      [=](library::Member& own, library::Done<void> done) { own.changes().add(member, std::move(done)); });
}

Pending<void> Node::add_learner(Member member) const {
  return runtime_->call(
      [=](library::Member& own, library::Done<void> done) { own.changes().add_learner(member, std::move(done)); });
}

Pending<void> Node::promote_member(std::string name) const {
  return runtime_->call(
      [=](library::Member& own, library::Done<void> done) { own.changes().promote(name, std::move(done)); });
}

Pending<void> Node::demote_member(std::string name) const {
  return runtime_->call(
      [=](library::Member& own, library::Done<void> done) { own.changes().demote(name, std::move(done)); });
}

Pending<void> Node::update_member(Member member) const {
  return runtime_->call(
      [=](library::Member& own, library::Done<void> done) { own.changes().update(member, std::move(done)); });
}

Pending<void> Node::remove_member(std::string name) const {
  return runtime_->call(
      [=](library::Member& own, library::Done<void> done) { own.changes().remove(name, std::move(done)); });
}

Pending<void> Node::can_stop(std::string name) const {
  return runtime_->call(
      [=](library::Member& own, library::Done<void> done) { own.changes().check_stop(name, std::move(done)); });
}

NodeStatus Node::status() const { return runtime_->status(); }
std::string Node::metrics() const { return runtime_->metrics(); }

}  // namespace quorate::v1
