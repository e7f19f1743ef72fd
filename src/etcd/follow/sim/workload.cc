#include "etcd/follow/sim/workload.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "codec/field_writer.h"
#include "etcd/follow/applier.h"
#include "etcd/follow/comparison.h"
#include "etcd/follow/learner.h"
#include "etcd/follow/membership.h"
#include "etcd/follow/sim/model_etcd.h"
#include "etcd/follow/take_over.h"
#include "etcd/sim/backup/restored_node.h"
#include "etcd/sim/requests.h"
#include "etcd/sim/store_service.h"
#include "simulator/runs/blocking_call.h"

namespace quorate::sim {
namespace {

using etcd::store::StandbyCommand;
using Phase = etcd::store::StandbyState::Phase;
using SwitchStep = follow::TakeOver::Step;

constexpr Duration kTimeToFinish = std::chrono::seconds(30);
constexpr std::chrono::seconds kRestartWait(1);
constexpr follow::SpoolOptions kSmallSpool{.segment_bytes = 2000, .batch_entries = 20, .batch_bytes = 300};

class FollowWorkload final : public Workload, private StoreEvents, private follow::StandbyCluster {
 public:
  FollowWorkload(Cluster& cluster, Random random)
      : cluster_(cluster),
        random_(random),
        discards_log_(random_.chance(1, 10)),
        etcd_(make_etcd()),
        disk_(cluster.queue(), random_.split("disk")),
        calls_per_crash_(random_.between(10, 300)),
        removes_quorum_(random_.split("fence").chance(1, 2)),
        shares_addresses_(random_.split("addresses").chance(1, 2)),
        has_supervisor_(random_.split("supervisor").chance(1, 2)),
        is_cut_off_at_end_(random_.split("end").chance(1, 8)) {
    cluster.services.emplace_back([this](Server& server, node::Node& node) {
      StoreService::Options options{.events = this};
      options.auto_compaction.period = std::chrono::milliseconds(100);
      return std::make_unique<StoreService>(server, node, options);
    });
  }

  /// Joins etcd, and seeds the cluster.
  void prepare() override {
    etcd_.set_running(true);
    cluster_.run_for(std::chrono::milliseconds(random_.between(0, 300)));
    gives_up_ = random_.chance(1, 10);
    const auto has_spool = [this] { return learner_ && learner_->last_index() > 0; };
    repeat("the follower does not join",
           [&] { return is_over_ || (has_spool() && !gives_up_ && etcd_.has_learner()); });
    if (is_over_ || cluster_.has_failed()) {
      return;
    }
    auto [records, index] = etcd_.make_seed();
    state_.seed_index = index;
    disk_.changes_left.reset();
    cluster_.check(save_state(disk_, state_) ? "" : "a follower: the seed cannot be recorded");
    etcd_.set_running(false);  // the restore waits until no event is left
    cluster_.check(restore_records(cluster_, records, random_.split("restore")) ? "" : "a follower: no restore");
    etcd_.set_running(true);
    if (is_corrupted_ = random_.chance(1, 8); is_corrupted_) {
      etcd_.corrupt();
    }
  }

  void start(Duration time) override {
    ends_at_ = cluster_.now() + time;
    decides_at_ = cluster_.now() + time * static_cast<int>(random_.between(30, 90)) / 100;
  }

  void operate() override {
    repeat("", [this] { return is_over_ || cluster_.now() >= ends_at_; });
  }

  void finish() override {
    calls_per_crash_ = 0;
    etcd_.heal();
    repeat("the switch neither completes nor is given up", [this] { return is_over_; });
    if (switch_) {
      cluster_.run_for(kRestartWait);
      check_renewals();
    }
    etcd_.disable_supervisor();
    etcd_.set_running(false);
    cluster_.result().acknowledged += etcd_.commit();
    std::optional<etcd::StandbyStatus> status;
    restart();
    if (state_.seed_index != 0) {
      cluster_.retry("read the standby's state", cluster_.election_timeout(), [&] {
        const Result<etcd::StandbyStatus> read = this->status();
        return read && (status = *read);
      });
    }
    if (status && status->phase == Phase::ended) {
      check_switch(*status);
    } else if (etcd_.is_fenced() || etcd_.has_learner() || !etcd_.has_quorum()) {
      cluster_.fail("a follower: it was given up, but etcd has its alarm, its learner or no quorum");
    }
    if (status && !status->difference.empty() && !is_corrupted_) {
      cluster_.fail("a comparison: it reports a difference that does not exist: " + status->difference);
    }
  }

  AccessResult try_access(Server&, Access, bool) override { return AccessResult::not_promised; }

 private:
  ModelEtcd make_etcd() {
    ModelEtcd::Options options{.is_alone = random_.chance(1, 2),
                               .kept_entries = discards_log_ ? random_.between(50, 500) : 0,
                               .loss_percent = random_.between(0, 10),
                               .at_call = [this] { return maybe_crash(); },
                               .deliver = [this](follow::RaftMessage message) { deliver(std::move(message)); }};
    return ModelEtcd(cluster_, random_.split("etcd"), std::move(options));
  }

  // ---- the follower's process

  Status maybe_crash() {
    std::uint64_t calls{};
    if (!switch_) {
      calls = calls_per_crash_;
    } else if (switch_->step() == SwitchStep::end) {
      calls = 8;
    } else {
      calls = 60;
    }
    if (calls_per_crash_ != 0 && random_.chance(1, calls)) {
      if (random_.chance(1, 2)) {
        disk_.changes_left = random_.between(0, 3);  // it crashes at one of its next disk writes
      } else {
        is_dead_ = true;
        disk_.changes_left = 0;
      }
    }
    is_dead_ = is_dead_ || disk_.has_dropped_changes;
    return is_dead_ ? fail(ErrorCode::io, "the follower has crashed") : Status();
  }

  void restart() {
    switch_.reset();
    applier_.reset();
    learner_.reset();
    random_.chance(1, 2) ? disk_.on_power_loss() : disk_.on_process_crash();
    disk_.changes_left.reset();
    disk_.has_dropped_changes = is_dead_ = false;
    cluster_.run_for(std::chrono::milliseconds(random_.between(0, 50)));
    const Result<follow::FollowerState> state = follow::load_state(disk_);
    cluster_.check(state ? "" : "a follower: " + state.error().text);
    state_ = state.value_or(follow::FollowerState());
  }

  void start_follower() {
    const std::string url = "http://follower";
    if (state_.cluster == 0 && !follow::check_join(etcd_, url, {}, kSmallSpool)) {
      return;
    }
    Result<follow::Spool> spool = follow::Spool::open(disk_, kSmallSpool);
    const Result<follow::FollowerState> joined = follow::join(etcd_, disk_, url);
    if (spool && joined) {
      state_ = *joined;
      learner_.emplace(state_.learner, std::move(*spool));
      applier_.emplace(state_.learner, *learner_, static_cast<StandbyCluster&>(*this), nullptr);
    }
  }

  void deliver(follow::RaftMessage message) {
    if (!learner_ || is_dead_) {
      return;
    }
    message.type == follow::RaftMessage::Type::snapshot ? learner_->on_snapshot()
                                                        : learner_->handle(std::move(message));
    if (random_.chance(2, 3)) {  // otherwise the loop iteration has another message
      for (follow::RaftMessage& response : learner_->flush()) {
        etcd_.send(std::move(response));
      }
    }
  }

  /// Lets the follower and the operator act until `is_done`. If that takes too long, reports `otherwise`.
  void repeat(const std::string& otherwise, const std::function<bool()>& is_done) {
    for (const Instant limit = cluster_.now() + kTimeToFinish; !is_done() && !cluster_.has_failed();) {
      if (cluster_.now() > limit && !otherwise.empty()) {
        cluster_.fail("V-11: " + otherwise + cluster_.describe());
      }
      cluster_.run_for(std::chrono::milliseconds(random_.between(1, 10)));
      if (!maybe_crash()) {
        cluster_.trace({"sim.follower_crashed"});
        restart();
        gives_up_ = gives_up_ || (calls_per_crash_ != 0 && random_.chance(1, state_.may_have_ended ? 2 : 60));
      }
      act();
    }
  }

  void act() {
    const std::optional<Error> stop = learner_ ? learner_->status().stop_reason : std::nullopt;
    if (stop && stop->code == ErrorCode::foreign) {
      leave(*stop);
    } else if (!learner_ && (!gives_up_ || state_.cluster == 0 || is_promoted_)) {
      start_follower();
    } else if (gives_up_ && !is_promoted_) {
      give_up();
    } else if (is_promoted_) {
      check_promotion();
    } else if (state_.seed_index != 0) {
      switch (random_.between(0, 9)) {
        case 0: compare_or_write(); break;
        case 1:
        case 2:
        case 3:
        case 4: cluster_.now() >= decides_at_ ? operate_switch() : apply_entries(); break;
        default: apply_entries();
      }
    }
  }

  void apply_entries() {
    if (const Result<bool> fed = applier_->step(random_.chance(1, 10)); !fed && !follow::is_temporary(fed.error())) {
      cluster_.fail("a follower: " + fed.error().text);
    }
  }

  void leave(const Error& reason) {
    if (!is_promoted_ && !discards_log_) {
      cluster_.fail("a follower: it stops without a cause: " + reason.text);
    }
    cluster_.log_event("the follower leaves: " + reason.text);
    etcd_.set_running(true);
    if (!etcd_.has_quorum() || (follow::remove_learner(etcd_, state_) && !etcd_.has_learner())) {
      cluster_.trace({"sim.follower_left"});
      restart();
      is_promoted_ = false;
      gives_up_ = true;
    }
  }

  // ---- the operator

  void compare_or_write() {
    if (random_.chance(1, 3)) {
      std::ignore = follow::compare(etcd_, *this);
    } else if (Server* const server = cluster_.any_server(random_); server != nullptr && !switch_) {
      if (!kv_service_of(*server).store().standby().is_active() ||
          follow::load_state(disk_).value_or(state_).may_have_ended) {
        return;
      }
      (void)call_(*server, [&](service::ResponseCallback to) {  // it must be refused
        kv_service_of(*server).put(put_request("k1", "of a client"), Instant::max(), to);
      });
    }
  }

  /// The promotion may be lost with its leader. Otherwise the learner must leave.
  void check_promotion() {
    if (const Status member = follow::check_learner(etcd_, state_); member) {
      etcd_.promote();
    } else if (member.error().code == ErrorCode::foreign) {
      learner_->leave(member.error().text);
    }
  }

  void operate_switch() {
    if (!std::exchange(has_decided_, true)) {
      is_promoted_ = random_.chance(1, 8) && !discards_log_;  // a voter that needs a snapshot cannot help its removal
      gives_up_ = random_.chance(1, 10);
      return;
    }
    if (!switch_) {
      switch_.emplace(
          etcd_, static_cast<StandbyCluster&>(*this), *learner_, disk_, [this] { return cluster_.now(); },
          follow::SwitchOptions{.removes_quorum = removes_quorum_,
                                .restart_wait_seconds = has_supervisor_ ? 1U : 0U,
                                .accepted = {"supervisor"}});
    }
    if (switch_->step() == SwitchStep::remove_quorum && calls_per_crash_ != 0 && random_.chance(1, 10)) {
      if (has_supervisor_) {
        etcd_.kill(restart_delay());
      } else {
        etcd_.disarm_soon();
      }
    }
    const bool awaits_stop = switch_->step() == SwitchStep::await_stop && etcd_.is_running();
    const bool may_stop_now = etcd_.was_seen_running() || !has_supervisor_;
    if (awaits_stop && may_stop_now && random_.chance(1, 3)) {
      if (calls_per_crash_ != 0 && random_.chance(1, 3) && !disarm()) {
        return;
      }
      etcd_.kill(restart_delay());
      if (!has_supervisor_ || random_.chance(1, 2)) {
        etcd_.disable_supervisor();
      }
    }
    Status advanced = switch_->advance();
    if (advanced && switch_->step() == SwitchStep::end) {
      ending_at_ = ending_at_.value_or(cluster_.now());
      advanced = switch_->advance();  // the real follower does not wait for its applier here either
    }
    check_renewals();
    cluster_.log_event("the switch: " + (advanced ? switch_->describe() : advanced.error().text));
    if (!advanced && !follow::is_temporary(advanced.error())) {
      cluster_.trace({"sim.switch_aborted"});
      switch_.reset();
      etcd_.set_running(true);
      gives_up_ = is_corrupted_ || !etcd_.has_quorum() || random_.chance(1, 4);
    }
    if (!advanced && switch_ && switch_->step() == SwitchStep::compare) {
      etcd_.set_running(true);  // the operator has stopped it, but the fence was disarmed before
      is_started_by_hand_ = is_started_by_hand_ || ending_at_;
      gives_up_ = gives_up_ || (!etcd_.has_quorum() && !etcd_.is_fenced());
    }
    is_over_ = switch_ && switch_->step() == SwitchStep::done;
  }

  Duration restart_delay() { return std::chrono::milliseconds(random_.between(1, 900)); }

  /// Without the quorum fence, nothing protects against an operator who starts etcd.
  void check_renewals() {
    const bool is_protected = removes_quorum_ || !is_started_by_hand_;
    if (switch_->step() >= SwitchStep::confirm && etcd_.renews_leases() && is_protected) {
      cluster_.fail("a standby: it has ended, but etcd renews leases");
    }
  }

  /// Disarms the fence. Returns true once the follower has that in its spool, but maybe not yet in the standby.
  bool disarm() {
    if (!follow::load_state(disk_).value_or(state_).may_have_ended) {
      std::ignore = etcd_.set_alarm(follow::fence_of(state_.learner), false);
    }
    const std::uint64_t commit = etcd_.commit();
    const bool is_seen =
        cluster_.run_until(cluster_.election_timeout(), [&] { return learner_->last_index() >= commit; });
    if (!is_seen) {
      switch_.reset();  // the operator does not stop etcd
      gives_up_ = true;
    }
    return is_seen;
  }

  void give_up() {
    if (learner_) {
      restart();
    }
    etcd_.set_running(true);
    const Status done = follow::give_up(etcd_, *this, disk_);
    cluster_.log_event("giving up: " + (done ? "done" : done.error().text));
    if (!done && !etcd_.has_quorum() && follow::load_state(disk_).value_or(state_).is_given_up) {
      etcd_.force_new_cluster();
    }
    is_over_ = done || !follow::is_temporary(done.error());
    if (done) {
      cluster_.trace({"sim.follower_gave_up"});
    }
  }

  // ---- follow::StandbyCluster

  /// Sends a request to a random member. The follower may crash while the request is on its way.
  Status call(const std::function<void(etcd::KvService&, service::ResponseCallback)>& send) {
    QUORATE_TRY(maybe_crash());
    last_server_ = cluster_.any_server(random_);
    const bool is_served = last_server_ != nullptr && call_(*last_server_, [&](service::ResponseCallback to) {
                                                        send(kv_service_of(*last_server_), to);
                                                      }) == service::Outcome::ok;
    return is_served && last_server_->is_member() ? maybe_crash() : fail(ErrorCode::io, "the standby does not respond");
  }

  Result<Hash> hash(std::int64_t revision) override {
    QUORATE_TRY(call([&](etcd::KvService& store, service::ResponseCallback to) {
      store.hash_kv(codec::FieldWriter().number_if_set(1, revision).take_buffer(), Instant::max(), to);
    }));
    return hash_in(call_.body());
  }

  Result<std::vector<Key>> read_keys(const std::string& from, std::int64_t revision) override {
    QUORATE_TRY(call([&](etcd::KvService& store, service::ResponseCallback to) {
      store.range(page_request(from, revision), Instant::max(), to);
    }));
    return keys_in(call_.body());
  }

  Result<std::set<std::string>> list_leases_and_users() override {
    QUORATE_TRY(
        call([](etcd::KvService& store, service::ResponseCallback to) { store.barrier_read(Instant::max(), to); }));
    return leases_in(kv_service_of(*last_server_).store());
  }

  Result<etcd::StandbyStatus> write(std::span<const StandbyCommand> commands) override {
    QUORATE_TRY(maybe_crash());
    const Server* const server = cluster_.any_server(random_);
    const bool is_cut_off = server == nullptr || cluster_.now() < cut_off_until_;
    if (is_cut_off || (calls_per_crash_ != 0 && random_.chance(1, gives_up_ ? 2 : 8))) {
      return fail(ErrorCode::io, "the standby is unreachable");
    }
    const auto response = std::make_shared<std::optional<Result<std::string>>>();
    kv_service_of(*server).serve_standby_call(Buffer::adopt(etcd::encode_standby_request(commands)),
                                              [response](const Result<std::string>& one) { *response = one; });
    QUORATE_TRY(maybe_crash());
    cluster_.run_until(std::chrono::seconds(1), [&] { return response->has_value(); });
    if (std::ranges::count(commands, StandbyCommand::Action::end, &StandbyCommand::action) > 0 &&
        std::exchange(is_cut_off_at_end_, false)) {
      cut_off_until_ = cluster_.now() + std::chrono::milliseconds(200);
      is_dead_ = gives_up_ = true;
    }
    QUORATE_TRY(maybe_crash());
    const Result<std::string> bytes = response->value_or(fail(ErrorCode::io, "the standby does not respond"));
    QUORATE_TRY(bytes);
    return etcd::decode_standby_status(*bytes);
  }

  Result<std::vector<Member>> members(bool /*probes_urls*/) override {
    Member member{{.free_bytes = 1, .cluster_version = kNewestVersion}};
    if (shares_addresses_ && etcd_.is_running()) {
      member.listen_urls = member.busy_urls = {"http://etcd:1"};
      member.client_urls = {{"http://etcd:1", ClientUrl::Server::etcd}};
    }
    return std::vector{member};
  }

  Status write_through(const std::string& /*client_url*/) override { return {}; }

  void pause() override {
    cluster_.run_for(std::chrono::milliseconds(2));
    apply_entries();
  }

  // ---- the checks

  void on_events(const Server& server, GroupId, std::int64_t revision,
                 std::span<const etcd::store::Event> events) override {
    if (is_corrupted_ || !server.is_observed() || state_.seed_index == 0) {
      return;
    }
    const auto known = etcd_.changes().find(revision);
    const bool may_expire =
        ending_at_ && cluster_.now() >= *ending_at_ + std::chrono::seconds(ModelEtcd::kLeaseSeconds);
    if (known == etcd_.changes().end() ? !may_expire : known->second != hash_of(events)) {
      cluster_.fail("a standby: " + server.name() + " applies a revision " + std::to_string(revision) +
                    " that etcd does not have");
    }
    last_revision_ = std::max(last_revision_, revision);
  }
  void on_replaced(const Server&, GroupId, std::int64_t) override {}
  void on_auto_compaction(const Server&, GroupId, std::int64_t) override {}

  void check_switch(const etcd::StandbyStatus& status) {
    if (status.term_offset < etcd_.term() || status.index_offset < etcd_.commit()) {
      cluster_.fail("a standby: its clients see a lower term or index than etcd's");
    }
    cluster_.trace({"sim.switched"});
    if (!etcd_.is_fenced() || is_corrupted_ || last_revision_ < etcd_.store().revision()) {
      cluster_.fail("a standby: it has ended, although etcd accepts writes or has other data");
    }
    cluster_.retry("see the leases expire after the switch", cluster_.election_timeout(), [&] {
      const Result<std::set<std::string>> leases = list_leases_and_users();
      return leases && leases->empty();
    });
  }

  Cluster& cluster_;
  Random random_;
  const bool discards_log_;
  ModelEtcd etcd_;
  Disk disk_;
  std::uint64_t calls_per_crash_;  ///< 0: no more faults
  const bool removes_quorum_;
  const bool shares_addresses_;
  const bool has_supervisor_;
  /// The follower crashes before it learns whether the standby has ended. The operator gives up, and cannot reach the
  /// standby at first. Independent faults rarely coincide like that.
  bool is_cut_off_at_end_;
  Instant cut_off_until_{};
  BlockingCall call_{cluster_};
  Server* last_server_ = nullptr;

  // The follower's process.
  follow::FollowerState state_;
  std::optional<follow::Learner> learner_;
  std::optional<follow::Applier> applier_;
  std::optional<follow::TakeOver> switch_;
  bool is_dead_ = false;

  Instant decides_at_ = Instant::max();
  Instant ends_at_;
  std::optional<Instant> ending_at_;  ///< when the switch first tried to end the standby
  std::int64_t last_revision_ = 0;
  bool has_decided_ = false;
  bool is_corrupted_ = false;
  bool is_promoted_ = false;
  bool gives_up_ = false;
  bool is_started_by_hand_ = false;
  bool is_over_ = false;
};

}  // namespace

Product follow_product() {
  return {.name = "follow",
          .adapt =
              [](RunSettings& settings, Random) {
                settings.operator_kind = OperatorKind::product;
                settings.safety_phase = std::chrono::seconds(3);
                settings.faults.exclude(Fault::slow_network);  // a standby takes no writes
              },
          .make_workload = [](Cluster& cluster, const RunSettings&,
                              Random random) { return std::make_unique<FollowWorkload>(cluster, random); }};
}

}  // namespace quorate::sim
