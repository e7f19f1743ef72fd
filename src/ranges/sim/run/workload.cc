#include "ranges/sim/run/workload.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "ranges/sim/clients.h"
#include "ranges/sim/event_text.h"
#include "ranges/sim/run/balancing.h"
#include "ranges/sim/run/convergence.h"
#include "ranges/sim/run/operator.h"
#include "ranges/sim/transactions/clients.h"

namespace quorate::ranges::simulated {
namespace {

constexpr std::int64_t kYearInMs = 365LL * 24 * 3600 * 1000;

// In election timeouts.
constexpr int kTimeForLeaders = 40;
constexpr int kTimeToConverge = 150;
struct PhaseTimes {
  int with_faults;
  int without_clients;  ///< how long before the end of the faults the clients stop, so faults hit quiesced ranges
  int to_stay_converged;
};

constexpr std::string_view kRanges = "ranges";
constexpr std::string_view kTransactions = "transactions";
constexpr std::string_view kLongLivedKey = "z";  ///< after all keys and intervals of the clients

/// The phase lengths of a run. With transactions they are shorter, especially the phases in which ranges are idle.
PhaseTimes times_of(const sim::RunSettings& settings) {
  return settings.has(kTransactions) ? PhaseTimes{16, 1, 1} : PhaseTimes{25, 4, 4};
}

/// In a run with OperatorKind::product: true if voters are made to miss a split, and false if a majority is lost.
bool misses_split(const sim::RunSettings& settings) {
  return sim::Random(settings.seed).split("scenario").chance(5, 8);
}

KeySpaceOptions draw_key_space(const sim::RunSettings& settings) {
  if (settings.has_slow_network) {
    return {.placement = {.range_max_bytes = 1U << 20, .merge_max_bytes = 0}};
  }
  sim::Random random = sim::Random(settings.seed).split("key space");
  const Duration timeout = settings.nodes.core.election_timeout;
  KeySpaceOptions options{.zone = random.chance(1, 4) ? "zone" : ""};
  options.placement.range_max_bytes = random.between(200, 600);
  options.placement.merge_max_bytes = options.placement.range_max_bytes / random.between(3, 6);
  const auto timeouts_per_second = static_cast<std::uint32_t>(std::chrono::seconds(1) / timeout);
  options.placement.hot_load = 15 * timeouts_per_second;
  options.placement.moves_per_node = random.between(1, 4);
  options.placement.balances = !random.chance(1, 8);
  options.split_load =
      random.chance(1, 4) ? 0 : static_cast<std::uint32_t>(random.between(8, 30)) * timeouts_per_second;
  options.dead_after = timeout * static_cast<int>(random.between(3, 12));
  options.cold_after = timeout * static_cast<int>(random.between(1, 3));
  options.measure_after = timeout / static_cast<int>(random.between(1, 4));
  options.page_bytes = random.between(40, 600);
  if (settings.operator_kind == sim::OperatorKind::none && random.chance(1, 7)) {
    options.placement.replicas = random.chance(1, 2) ? 1 : 5;
  }
  if (random.chance(1, 5)) {
    options.placement.ranges_per_limit = random.between(2, 8);
  }
  return options;
}

ServerOptions draw_options(const sim::RunSettings& settings) {
  KeySpaceOptions key_space = draw_key_space(settings);
  if (!settings.has(kTransactions)) {
    return {{key_space}};
  }
  sim::Random random = sim::Random(settings.seed).split("transactions");
  ServerOptions options;
  if (random.chance(1, 20) || settings.has(kRanges)) {
    options.key_spaces.push_back(key_space);
    key_space.chooses_voters = false;
  }
  key_space.kind = KeySpaceKind::transactional;
  key_space.placement.range_max_bytes *= 8;  // leave room for old MVCC versions
  key_space.placement.merge_max_bytes *= 6;
  options.key_spaces.push_back(key_space);
  if (settings.has_slow_network) {
    options.transactions.retention = {};  // start_write() uses the lowest timestamps
    return options;
  }

  const auto timeouts = [&](std::uint64_t min, std::uint64_t max) {
    return settings.nodes.core.election_timeout * static_cast<int>(random.between(10 * min, 10 * max)) / 10;
  };
  options.transactions = {.retention = random.chance(1, 4) ? Duration() : timeouts(2, 6),
                          .client_safe_point_lasts = timeouts(1, 4),
                          .gc_delay = settings.nodes.core.election_timeout / 4,
                          .timestamp_window = timeouts(1, 8) / 2,
                          .lock_wait = timeouts(1, 4) / 2,
                          .wake_delay = timeouts(1, 10) / 50,
                          .safe_timestamps_last = timeouts(2, 5),
                          .old_lock_after = timeouts(3, 20),
                          .locks_per_page = static_cast<std::uint32_t>(random.between(1, 3))};
  return options;
}

class RangeWorkload final : public sim::Workload {
 public:
  RangeWorkload(Cluster& cluster, const sim::RunSettings& settings, sim::Random random)
      : cluster_(cluster),
        settings_(settings),
        random_(random),
        ranges_(cluster, draw_options(settings)),
        operator_(ranges_, random_.split("operator")) {
    if (settings.has_slow_network) {  // the checks of the clients would not know the writes of start_write()
      ranges_.on_transactional_write = [](const mvcc::Operation&, const Reply&) {};
      return;
    }
    for (const KeySpaceOptions& options : ranges_.key_space_options()) {
      if (options.kind == KeySpaceKind::raw) {
        clients_.push_back(std::make_unique<Clients>(ranges_, random_.split("clients")));
      } else {
        clients_.push_back(std::make_unique<TransactionClients>(ranges_, random_.split("transactions")));
      }
    }
  }

  void prepare() override {
    if (sim::Random clocks = sim::Random(settings_.seed).split("wrong clock");
        settings_.has(kTransactions) && clocks.chance(1, 8) && can_outvote_a_clock()) {
      cluster_.set_clock(*cluster_.any(clocks), kYearInMs);
    }
  }

  void observe(sim::CoreChecks& cores) override { ranges_.observe(cores, settings_.scenario); }

  void start(Duration time) override {
    time -= times_of(settings_).without_clients * timeout();
    end_ = cluster_.now() + time;
    for (const auto& clients : clients_) {
      clients->start(time);
    }
    if (settings_.operator_kind != sim::OperatorKind::product || !misses_split(settings_)) {
      operator_.start(time);
    }
    if (!settings_.has(kTransactions) && clock_random_.chance(1, 8) && can_outvote_a_clock()) {
      jump_clock(cluster_.servers()[clock_random_.between(0, cluster_.servers().size() - 1)]->number());
    }
    audit_later(0);
    operator_.delete_set_aside();
  }

  void operate() override {
    if (misses_split(settings_)) {
      cluster_.run_for(4 * timeout());
      operator_.let_voters_miss_split();
      operator_.start(end_ - cluster_.now());
    } else {
      cluster_.run_for((end_ - cluster_.now()) * static_cast<int>(random_.between(5, 9)) / 10);
      operator_.lose_two_servers();
    }
  }

  void finish() override {
    await("a leader", kTimeForLeaders, 0, [this] { return missing_leader(ranges_); });
    for (const auto& clients : clients_) {
      await("a response", kTimeForLeaders, 0, [&] { return clients->any_open_request(); });
      await("the cleanup", kTimeToConverge, 0, [&] { return clients->clean_up(); });
    }
    await("quiescence", kTimeToConverge, times_of(settings_).to_stay_converged,
          [this] { return missing_convergence(ranges_); });
    for (Server* server : cluster_.members()) {
      ranges_.audit(*server);
    }
    for (const auto& clients : clients_) {
      clients->begin_backup();
      const bool has_backup = cluster_.run_until(
          kTimeForLeaders * timeout(), [&] { return clients->has_backup() || (clients->continue_backup(), false); });
      cluster_.check(has_backup ? "" : "V-11: no backup can be taken" + cluster_.describe());
    }
  }

  /// A range needs a majority of its own voters, and a node needs a link to the range's leader. So ranges promise
  /// nothing unless all nodes reach each other.
  sim::AccessResult try_access(Server& member, sim::Access access, bool is_connected) override {
    KeySpace& key_space = *key_spaces_of(member).front();
    const bool is_raw = key_space.options().kind == KeySpaceKind::raw;
    if (!is_connected || key_space.options().placement.replicas < 3) {
      return sim::AccessResult::not_promised;
    }
    // No other client has these keys. A prewrite would need the history of a transaction, so none is sent.
    const Buffer key = Buffer::copy_of(marker_after("", ++accesses_));
    const std::optional<RangeView> range = key_space.locate(key.view());
    if (!range) {
      return sim::AccessResult::failed;
    }
    if (range->descriptor->voters.size() < 3) {  // a replica was lost, and the only other node is draining
      return sim::AccessResult::not_promised;
    }
    Request request{range->descriptor->id, range->descriptor->version};
    if (access == sim::Access::read) {
      request.operation = is_raw ? Operation(Get{{key}}) : mvcc::Get{{key}, {.ts = mvcc::kLatest}};
    } else if (is_raw) {
      request.operation = access == sim::Access::write ? Operation(Put{{{key, key}}}) : Erase{{key}};
    } else if (access == sim::Access::erase) {
      request.operation = mvcc::PessimisticRollback{{key}, 1, 1};
    } else {
      return sim::AccessResult::not_promised;
    }
    const std::optional<Reply> reply = call(key_space, std::move(request));
    if (reply && reply->code == ReplyCode::no_space) {
      return sim::AccessResult::no_space;
    }
    return reply && reply->code == ReplyCode::done ? sim::AccessResult::served : sim::AccessResult::failed;
  }

  void run_own_cluster() override {
    sim::Random random = sim::Random(settings_.seed).split("balancing");
    if (settings_.products.size() == 1 && settings_.has(kRanges) && random.chance(1, 8)) {
      run_balancing(settings_, random, cluster_.result());
    }
  }

  GroupId start_write(Server& member, const std::string& value, sim::WriteDone done) override {
    const std::vector<KeySpace*> key_spaces = key_spaces_of(member);
    KeySpace& key_space = *key_spaces[random_.between(0, key_spaces.size() - 1)];
    const Buffer key = Buffer::copy_of(marker_after("", ++accesses_));
    const std::optional<RangeView> range = key_space.locate(key.view());
    if (!range) {
      done("no range has the key");
      return {};
    }
    Request request{range->descriptor->id, range->descriptor->version};
    if (key_space.options().kind == KeySpaceKind::raw) {
      request.operation = Put{{{key, Buffer::copy_of(value)}}};
      ranges_.checker().allow_repeats(ranges_.checker().on_request(request));
    } else {
      request.operation = mvcc::Prewrite{
          .mutations = {{.key = key, .value = Buffer::copy_of(value)}}, .primary = key, .start_ts = 1, .commit_ts = 2};
    }
    const GroupId group = group_of(request.range);
    writes_.push_back(std::move(done));
    key_space.route(std::move(request), Instant::max(),
                    ReplyCallback::to<&RangeWorkload::on_written>(this, writes_.size() - 1));
    return group;
  }

  bool write_long_lived(Server& member, std::chrono::seconds ttl) override {
    const Buffer key = Buffer::copy_of(kLongLivedKey);
    return access_long_lived(member, Put{{{key, key, static_cast<std::uint64_t>(ttl.count())}}}).has_value();
  }

  std::optional<bool> has_long_lived(Server& member) override {
    const std::optional<Reply> reply = access_long_lived(member, Get{{Buffer::copy_of(kLongLivedKey)}});
    return reply ? std::optional(!reply->pairs.empty()) : std::nullopt;
  }

  void reorganize(Duration time) override { operator_.start(time); }

  GroupId write_to_placed_group(const Server& host) override {
    KeySpace& key_space = *key_spaces_of(host).front();
    std::vector<const RangeStateMachine*> hosted = state_machines_of(host);
    std::erase_if(hosted, [&](const RangeStateMachine* one) {
      return kind_of(one->range()) != KeySpaceKind::raw || !one->state().descriptor.has_voter(host.id());
    });
    if (hosted.empty()) {
      return {};
    }
    // Only a small range with a left neighbour can be merged away.
    const auto cost_of_merge = [](const RangeStateMachine* one) {
      return std::pair(one->state().descriptor.start.empty(), one->state().size_bytes);
    };
    const Descriptor range = std::ranges::min(hosted, {}, cost_of_merge)->state().descriptor;
    const Buffer key = Buffer::copy_of(marker_after(range.start, ++accesses_));
    (void)call(key_space, {range.id, range.version, Put{{{key, key}}}});
    return group_of(range.id);
  }
  void take_placed_group(GroupId group, const Server& host) override {
    operator_.take_range_from(range_of(group), host);
  }

  std::string recover_from_rollback() override { return operator_.recover_from_rollback(); }

  void on_process_ended(Server& server) override {
    for (const auto& clients : clients_) {
      clients->on_process_ended(server);
    }
  }

  [[nodiscard]] bool has_data() const override { return ranges_.has_first_ranges(); }

  [[nodiscard]] bool can_lose_server() const override {
    const auto is_gone = [this](NodeId voter) { return cluster_.find_member(voter) == nullptr; };
    return has_data() && ranges_.has_spare_replicas() &&
           std::ranges::none_of(ranges_.present(), [&](const RangeState* range) {
             return std::ranges::any_of(range->descriptor.voters, is_gone);
           });
  }

  void drain(const Server& member, const Server& leaving) override { operator_.drain(member, leaving); }

  void check_replacement(const Server& added, NodeId lost) override {
    for (const KeySpace* key_space : key_spaces_of(added)) {
      cluster_.check(key_space->ranges().empty() ? "RG-8: " + added.name() + " is ready before it knows the ranges"
                                                 : "");
      for (const RangeView& range : key_space->ranges()) {
        if (range.descriptor->has_voter(lost)) {
          cluster_.fail("RG-8: " + added.name() + " is ready before the repair of " + text_of(*range.descriptor));
        }
      }
    }
  }

 private:
  [[nodiscard]] Duration timeout() const { return cluster_.election_timeout(); }

  /// Blocking. Returns nullopt on timeout.
  std::optional<Reply> call(KeySpace& key_space, Request request) {
    if (key_space.options().kind == KeySpaceKind::raw) {
      ranges_.checker().allow_repeats(ranges_.checker().on_request(request));
    }
    reply_.reset();
    key_space.route(std::move(request), Instant::max(), ReplyCallback::to<&RangeWorkload::on_reply>(this, ++calls_));
    cluster_.run_until(kTimeForLeaders * timeout(), [this] { return reply_.has_value(); });
    return reply_;
  }

  /// Blocking. Returns nullopt unless the operation succeeds. Only raw keys have a TTL.
  std::optional<Reply> access_long_lived(Server& member, Operation operation) {
    KeySpace& key_space = *key_spaces_of(member).front();
    const std::optional<RangeView> range = key_space.locate(kLongLivedKey);
    if (key_space.options().kind != KeySpaceKind::raw || !range) {
      return std::nullopt;
    }
    const std::optional<Reply> reply =
        call(key_space, {range->descriptor->id, range->descriptor->version, std::move(operation)});
    return reply && reply->code == ReplyCode::done ? reply : std::nullopt;
  }

  void on_reply(std::uint64_t number, const Reply& reply) {
    if (number == calls_) {
      reply_ = reply;
    }
  }

  /// After a split, a client would simply try again.
  void on_written(std::uint64_t number, const Reply& reply) {
    const bool is_served = reply.code == ReplyCode::done || reply.code == ReplyCode::version_mismatch;
    writes_[number](is_served ? "" : text_of(reply));
  }

  void audit_later(std::uint64_t) {
    if (Server* const server = cluster_.any_server(random_)) {
      ranges_.audit(*server);
    }
    cluster_.schedule(timeout(), Callback<>::to<&RangeWorkload::audit_later>(this));
  }

  /// A StatefulSet may be scaled to one voter, whose clock is then the majority.
  [[nodiscard]] bool can_outvote_a_clock() const { return settings_.operator_kind != sim::OperatorKind::stateful_set; }

  /// Makes the clock of one server jump by a year in either direction, for as long as the clients work.
  void jump_clock(std::uint64_t server) {
    const bool goes_on = cluster_.now() < end_;
    std::int64_t jump_ms = 0;
    if (goes_on) {
      jump_ms = clock_random_.chance(1, 2) ? kYearInMs : -kYearInMs;
    }
    cluster_.set_clock(cluster_.server(server), jump_ms);
    if (goes_on) {
      cluster_.schedule(3 * timeout(), Callback<>::to<&RangeWorkload::jump_clock>(this, server));
    }
  }

  /// Runs until `missing` has returned an empty text for `stays` election timeouts in a row. Fails the run if something
  /// is still missing after `limit` election timeouts.
  void await(const std::string& what, int limit, int stays, const std::function<std::string()>& missing) {
    const Instant end = cluster_.now() + limit * timeout();
    for (Instant since = cluster_.now(); !cluster_.has_failed(); cluster_.run_for(timeout() / 2)) {
      if (const std::string text = missing(); !text.empty()) {
        cluster_.log_event("the run waits for " + what + ": " + text);
        cluster_.check(cluster_.now() < end ? ""
                                            : "V-11: waited in vain for " + what + ": " + text + cluster_.describe());
        since = cluster_.now();
      } else if (cluster_.now() >= since + stays * timeout()) {
        return;
      }
    }
  }

  Cluster& cluster_;
  const sim::RunSettings& settings_;
  sim::Random random_;
  sim::Random clock_random_ = sim::Random(settings_.seed).split("jumping clock");
  RangeObserver ranges_;
  std::vector<std::unique_ptr<KeySpaceClients>> clients_;
  Operator operator_;
  Instant end_;  ///< when the clients stop
  std::uint64_t accesses_ = 0;
  std::uint64_t calls_ = 0;
  std::optional<Reply> reply_;          ///< to the last call()
  std::vector<sim::WriteDone> writes_;  ///< of start_write()
};

void adapt_to_ranges(sim::RunSettings& settings, sim::Random random) {
  sim::NodeSettings& nodes = settings.nodes;
  const Duration timeout = nodes.core.election_timeout;
  // The scenarios need a raw key space alone: transactions guarantee nothing after a majority is lost.
  const bool is_alone = settings.products.size() == 1 && settings.has(kRanges);
  if (is_alone && random.chance(2, 15)) {
    settings.operator_kind = sim::OperatorKind::product;
  } else if (random.chance(3, 8)) {
    settings.operator_kind = sim::OperatorKind::member_api;
  } else {
    settings.operator_kind = sim::OperatorKind::none;
  }
  const bool has_scenario = settings.operator_kind == sim::OperatorKind::product;
  settings.safety_phase = times_of(settings).with_faults * timeout;
  settings.lane_group = GroupId();
  if (settings.products.size() == 1) {  // these numbers belong to the other products
    settings.groups = settings.clients = 1;
    settings.watchers = 0;
  }
  settings.faults.keeps_majority = false;
  settings.faults.interval = timeout * static_cast<int>(random.between(3, 8)) / 2;
  settings.faults.max_clock_jump_ms = 3000;                // the checks of TTLs allow for every clock of the run
  settings.faults.exclude(sim::Fault::change_membership);  // the key space chooses the voters itself
  std::uint64_t max_nodes = 4;
  if (!settings.has(kTransactions)) {
    max_nodes = 6;
  } else if (random.chance(1, 5)) {
    max_nodes = 5;
  }
  nodes.node_count = static_cast<std::uint32_t>(random.between(has_scenario ? 5 : 3, max_nodes));
  nodes.has_learners = true;
  nodes.mix.versions = false;
  nodes.weights.clear();
  nodes.core.quorum_sizes = {};
  nodes.service.request_timeout = timeout * static_cast<int>(random.between(2, 7));
  nodes.log_tail_entries = random.between(0, 20);
  nodes.engine_flush_interval = random.chance(1, 3) ? 20 * timeout : nodes.engine_flush_interval;
  nodes.snapshots.chunk_bytes = random.between(50, 1000);
  nodes.scrub_interval = {};
  if (has_scenario && misses_split(settings)) {  // no random faults, and hardly any log is kept
    settings.faults.schedule = sim::FaultSchedule();
    nodes.log_tail_entries = 0;
    nodes.engine_flush_interval = timeout / 4;
  }
}

std::unique_ptr<sim::Workload> make_range_workload(Cluster& cluster, const sim::RunSettings& settings,
                                                   sim::Random random) {
  return std::make_unique<RangeWorkload>(cluster, settings, random);
}

}  // namespace

sim::Product ranges_product() { return {kRanges, adapt_to_ranges, make_range_workload}; }

sim::Product transactions_product() {
  return {kTransactions, adapt_to_ranges, [](Cluster& cluster, const sim::RunSettings& settings, sim::Random random) {
            return settings.has(kRanges) ? nullptr : make_range_workload(cluster, settings, random);
          }};
}

}  // namespace quorate::ranges::simulated
