#pragma once
// A simulated member's machine, with all that can go wrong on it and all that an operator can do there.
//
// Its node has the server's own texts of advice. A start that fails leaves its reason in `log`.
// Owned by the cluster.

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "cluster/start/new_member.h"
#include "server/config/node_config.h"
#include "simulator/sim/cluster.h"

namespace quorate::advice {

class Machine final : public sim::Daemon {
 public:
  using Daemon::Daemon;

  /// Does nothing if the process runs.
  void try_start() {
    if (is_running()) {
      return;
    }
    is_off = false;
    Status started = is_empty_ ? ask_peers_as_founder() : Status();
    if (started) {
      disk().behaviour.free_bytes = free_bytes_;
      started = cluster_.try_to_start(*this);
    }
    log = started ? "" : started.error().text;
  }
  void stop() {
    resume();
    paused_until = {};
    cluster_.end(*this, /*loses_power=*/is_off);
  }

  void freeze() {
    if (is_running() && !std::exchange(is_frozen_, true)) {
      prolong_pause(++freezes_);
    }
  }
  void resume() { is_frozen_ = false; }
  [[nodiscard]] bool is_frozen() const { return is_frozen_; }

  /// Other programs leave this much of the disk; none: they use nothing.
  void set_free_bytes(std::optional<std::uint64_t> bytes) { disk().behaviour.free_bytes = free_bytes_ = bytes; }

  /// The result puts the copy back, once, while no process runs.
  [[nodiscard]] std::function<void()> snapshot_disk() override {
    return [this, put_back = Daemon::snapshot_disk(), was_empty = is_empty_] {
      put_back();
      is_empty_ = was_empty;
    };
  }
  // ---- only while no process runs
  void lose_disk() {
    lost_directories_.push_back(std::exchange(directory_, std::make_unique<sim::NodeDirectory>(new_directory())));
    is_empty_ = true;
    mount_ = nullptr;
  }
  void unmount_disk() {
    if (!is_empty_) {
      std::function<void()> put_back = snapshot_disk();
      lose_disk();
      mount_ = std::move(put_back);
    }
  }
  void mount_disk() { std::exchange(mount_, nullptr)(); }
  [[nodiscard]] bool has_unmounted_disk() const { return is_empty_ && mount_ != nullptr; }

  /// True if nobody can bring this member back with its data.
  [[nodiscard]] bool is_lost() const { return is_gone || (is_empty_ && !has_unmounted_disk()); }

  bool is_off = false;
  std::string log;  ///< why the last process has ended or failed to start

 private:
  node::NodeOptions options_for(const cluster::Opening& opening) override {
    server::ServerOptions flags;
    flags.member.name = name();
    flags.member.data_dir = "/data";
    const node::NodeOptions shipped = server::node_options_of(flags);
    node::NodeOptions options = Daemon::options_for(opening);
    options.advice_for_quarantine = shipped.advice_for_quarantine;
    options.advice_to_rejoin = shipped.advice_to_rejoin;
    options.advice_for_lost_voter = shipped.advice_for_lost_voter;
    options.advice_to_continue = server::advice_to_continue(flags.member, identity_->quorum_sizes);
    options.comparison = {};
    return options;
  }

  void on_failed(const Error& reason) override {
    has_stopped = true;
    log = reason.text;
    cluster_.log_event(name() + " exits: " + log);
    cluster_.queue().schedule(cluster_.now(), process(), Callback<>::to<&Machine::end_process>(this));
  }
  void end_process(std::uint64_t) { stop(); }

  /// An event that waits cannot be called back, so a pause of unknown length consists of short ones.
  void prolong_pause(std::uint64_t freeze_number) {
    if (is_frozen_ && freeze_number == freezes_) {
      const Duration step = 5 * cluster_.election_timeout();
      paused_until = cluster_.now() + step;
      cluster_.schedule(step, Callback<>::to<&Machine::prolong_pause>(this, freeze_number));
    }
  }

  /// A server with an empty directory may refuse to start, depending on the peers that respond.
  [[nodiscard]] Status ask_peers_as_founder() {
    cluster::StartSettings settings{.name = name(), .data_dir = "/data", .founder = *identity_};
    for (const consensus::MemberUrls& member : identity_->member_urls()) {
      settings.listed.push_back({sim::short_name_of(member.node), member.urls});
    }
    std::vector<cluster::PeerReport> reports;
    for (const Machine* peer : cluster_.servers<Machine>(&Machine::is_member)) {
      if (!peer->is_frozen() && !cluster_.network().is_blocked(number(), peer->number())) {
        group::MembersReply reply;
        reply.listed_urls = peer->node().on_join_request(cluster::question_of_new_member(settings)).listed_urls;
        reports.push_back({.address = peer->name(), .reply = std::move(reply)});
      }
    }
    QUORATE_TRY(cluster::identity_of_founder(settings, reports));
    return {};
  }

  bool is_frozen_ = false;
  std::uint64_t freezes_ = 0;
  bool is_empty_ = false;  ///< its directory is not the one with which it has joined
  std::optional<std::uint64_t> free_bytes_;
  std::function<void()> mount_;
  std::vector<std::unique_ptr<sim::NodeDirectory>> lost_directories_;  ///< events may still refer to them
};

}  // namespace quorate::advice
