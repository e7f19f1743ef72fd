#include "etcd/sim/intruders.h"

#include <utility>

#include "etcd/service/authorizer.h"
#include "etcd/service/lease_messages.h"
#include "etcd/service/watch_hub.h"
#include "etcd/wire/request.h"

namespace quorate::sim {

enum class Intruders::Step : std::uint8_t {
  add_root,
  make_root,
  add_guest,
  make_guest_root,
  grant_lease,
  write_secret,
  look_for_traces,  ///< looks for effects of writes whose answers were lost
  lock_out,
};

enum class Intruders::Action : std::uint8_t {
  // Harmless, so they are tried at any time
  range,
  own_range,
  watch,
  back_up,
  hash,
  list_users,
  lease_keys,
  put,
  // Also harmless, and any user may do them
  status,
  members,
  newest_members,
  list_leases,
  renew_lease,
  // Tried only after the lock-out
  revoke_lease,
  erase,
  compact,
  raise_alarm,
  disable,
  remove_member,
  move_leader,
};

namespace {

constexpr std::array<std::string_view, 20> kIntruderActionNames = {"Range",
                                                                   "a serializable Range",
                                                                   "Watch",
                                                                   "Snapshot",
                                                                   "HashKV",
                                                                   "UserList",
                                                                   "LeaseTimeToLive",
                                                                   "Put",
                                                                   "Status",
                                                                   "MemberList",
                                                                   "a linearizable MemberList",
                                                                   "LeaseLeases",
                                                                   "LeaseKeepAlive",
                                                                   "LeaseRevoke",
                                                                   "DeleteRange",
                                                                   "Compact",
                                                                   "Alarm",
                                                                   "AuthDisable",
                                                                   "MemberRemove",
                                                                   "MoveLeader"};

constexpr std::int64_t kSecretLease = 0x5EC2E7;
constexpr ByteView kIntrudersKey = "intruder";
constexpr ByteView kForbiddenValue = "written after the lock-out";
constexpr Duration kLongestIntrusionPause = std::chrono::milliseconds(4);
constexpr Duration kLongestOwnerPause = std::chrono::milliseconds(10);

/// The text used as key and value of a secret that is written while `locked_out` intruders are locked out.
std::string secret_text(std::size_t locked_out) { return "secret from " + std::to_string(locked_out) + " intruders"; }

service::Client user_at(const service::KvService& service, std::string_view name) {
  return {Instant::max(), Buffer::copy_of(name), service.store().auth().revision()};
}

/// False if the call has not passed the check of its rights, or if that is unknown.
bool has_passed_check(const service::Answer& answer) {
  using enum service::Outcome;
  switch (answer.outcome) {
    case failed: return kv::refusal_of(answer.failure.as<kv::Failure>()) == auth::Refusal::none;
    case no_leader:
    case leader_changed:
    case timed_out:
    case timed_out_leader_lost:
    case timed_out_connection:
    case too_many_requests:
    case stopped:
    case waits_for_leader:
    case catching_up: return false;
    default: return true;
  }
}

}  // namespace

/// The front end of one process, with one watcher for each intruder.
struct Intruders::FrontEnd final : service::WatchSink {
  FrontEnd(Intruders& the_owner, std::uint32_t the_node, service::KvService& the_service)
      : owner(the_owner), node(the_node), service(the_service), authorizer(the_service) {}

  void watch(Intruder by, const service::Client& client) {
    const service::WatchSpec spec{
        .key = Buffer::copy_of("s"), .range_end = Buffer::copy_of("t"), .start_revision = 1, .client = client};
    if (watchers[by] == 0 && service.catch_up_state() == service::Outcome::ok &&
        service.watches().check(spec) == auth::Refusal::none) {
      watchers[by] = service.watches().create(spec, *this);
    }
  }
  [[nodiscard]] Intruder intruder_of(service::WatcherId watcher) const {
    return watcher == watchers[guest] ? guest : anonymous;
  }

  [[nodiscard]] bool can_take() const override { return true; }
  void on_events(service::WatcherId watcher, std::int64_t, std::span<const service::WatchEvent> events) override {
    for (const service::WatchEvent& event : events) {
      owner.check_bytes({.node = node, .by = intruder_of(watcher), .action = Action::watch}, event.encoded.view());
    }
  }
  void on_compacted(service::WatcherId watcher, std::int64_t) override { watchers[intruder_of(watcher)] = 0; }
  void on_refused(service::WatcherId watcher, auth::Refusal) override { watchers[intruder_of(watcher)] = 0; }
  void on_progress(service::WatcherId, std::int64_t) override {}

  Intruders& owner;
  const std::uint32_t node;
  service::KvService& service;
  service::Authorizer authorizer;
  std::array<service::WatcherId, 2> watchers{};
};

Intruders::Intruders(Surroundings around, Random random) : around_(std::move(around)), random_(random) {}

Intruders::~Intruders() = default;

void Intruders::start(Duration period) {
  const auto half = static_cast<std::uint64_t>(period.count() / 2);
  due_[anonymous] = around_.queue.now() + Duration(static_cast<std::int64_t>(random_.between(0, half)));
  due_[guest] = due_[anonymous] + Duration(static_cast<std::int64_t>(random_.between(0, half)));
  later(kLongestOwnerPause, Callback<>::to<&Intruders::take_step>(this));
  later(kLongestIntrusionPause, Callback<>::to<&Intruders::intrude>(this));
}

void Intruders::on_process_ended(std::uint32_t node) {
  running_.erase(node);
  std::erase_if(calls_, [node](const auto& entry) { return entry.second.node == node; });
  if (owner_waits_at_ == node) {
    on_step(0, {.outcome = service::Outcome::stopped});
  }
}

void Intruders::later(Duration longest, Callback<> action) {
  if (!is_stopped_) {
    const Duration pause(static_cast<std::int64_t>(random_.between(1, static_cast<std::uint64_t>(longest.count()))));
    around_.queue.schedule(around_.queue.now() + pause, Owner{}, action);
  }
}

Intruders::FrontEnd* Intruders::random_front_end() {
  const auto node = static_cast<std::uint32_t>(random_.between(1, around_.node_count));
  service::KvService* service = around_.service_of(node);
  if (service == nullptr) {
    return nullptr;
  }
  FrontEnd*& front_end = running_[node];
  if (front_end == nullptr) {
    front_end = front_ends_.emplace_back(std::make_unique<FrontEnd>(*this, node, *service)).get();
  }
  return front_end;
}

// ---- the owner ------------------------------------------------------------------------------------------------

void Intruders::take_step(std::uint64_t) {
  FrontEnd* front_end = random_front_end();
  if (front_end == nullptr) {
    later(kLongestOwnerPause, Callback<>::to<&Intruders::take_step>(this));
    return;
  }
  owner_waits_at_ = front_end->node;
  service::KvService& service = front_end->service;
  const service::Client root = user_at(service, auth::kRoot);
  const auto to = service::AnswerTo::to<&Intruders::on_step>(this);
  const auth::Request root_role{.name = "root", .role = "root"};
  const auth::Request guest_role{.name = "guest", .role = "root"};
  const std::string secret = secret_text(locked_out());
  switch (step_) {
    case Step::add_root: service.auth(auth::Operation::user_add, root_role, root, to); break;
    case Step::make_root: service.auth(auth::Operation::user_grant_role, root_role, root, to); break;
    case Step::add_guest: service.auth(auth::Operation::user_add, guest_role, root, to); break;
    case Step::make_guest_root: service.auth(auth::Operation::user_grant_role, guest_role, root, to); break;
    case Step::grant_lease:
      service.lease_grant(codec::encode_request(codec::LeaseGrantRequest{.ttl = 3600, .id = kSecretLease}), root, to);
      break;
    case Step::write_secret:
      service.put(codec::encode_request(codec::PutRequest{.key = secret, .value = secret, .lease = kSecretLease}), root,
                  to);
      break;
    case Step::look_for_traces:
      service.range(codec::encode_request(codec::RangeRequest{.key = kIntrudersKey, .range_end = "j"}), root, to);
      break;
    case Step::lock_out:
      service.auth(locked_out() == anonymous ? auth::Operation::enable : auth::Operation::user_revoke_role, guest_role,
                   root, to);
      break;
  }
}

/// A step is repeated until it is known to be done. An earlier try may have done it.
void Intruders::on_step(std::uint64_t, const service::Answer& answer) {
  if (std::exchange(owner_waits_at_, 0) == 0) {
    return;
  }
  later(kLongestOwnerPause, Callback<>::to<&Intruders::take_step>(this));
  if (answer.outcome != service::Outcome::ok && answer.failure != kv::failure_of(auth::Refusal::user_exists) &&
      answer.failure != kv::failure_of(auth::Refusal::role_not_granted) &&
      answer.failure != kv::Failure::lease_exists) {
    return;
  }
  if (step_ == Step::lock_out) {
    lock_outs_.push_back(answer.revision);
    check_revisions();
    step_ = Step::write_secret;
  } else if (step_ == Step::look_for_traces) {
    if (answer.body.view().contains(kForbiddenValue)) {
      around_.fail("AU-1: the store has a value that an intruder wrote after it was locked out");
    }
    const bool is_due = locked_out() < due_.size() && around_.queue.now() >= due_[locked_out()];
    step_ = is_due ? Step::lock_out : Step::write_secret;
  } else {
    secrets_ += step_ == Step::write_secret && locked_out() > 0 ? 1 : 0;
    step_ = static_cast<Step>(std::to_underlying(step_) + 1);
  }
}

// ---- the intruders --------------------------------------------------------------------------------------------

void Intruders::intrude(std::uint64_t) {
  later(kLongestIntrusionPause, Callback<>::to<&Intruders::intrude>(this));
  FrontEnd* front_end = random_front_end();
  if (front_end == nullptr) {
    return;
  }
  Call call{.node = front_end->node, .by = random_.chance(1, 2) ? anonymous : guest};
  call.is_locked_out = locked_out() > call.by;
  const Action last = call.is_locked_out ? Action::move_leader : Action::renew_lease;
  call.action = static_cast<Action>(random_.between(0, std::to_underlying(last)));
  if (call.by == guest && call.action >= Action::status && call.action < Action::renew_lease) {
    return;
  }
  if (call.action != Action::watch) {
    calls_.emplace(++last_call_, call);
  }
  begin(*front_end, call, last_call_);
}

void Intruders::begin(FrontEnd& front_end, const Call& call, std::uint64_t number) {
  using Subject = service::Authorizer::Subject;
  service::KvService& service = front_end.service;
  service::Authorizer& authorizer = front_end.authorizer;
  const service::Client client = call.by == guest ? user_at(service, "guest") : service::Client(Instant::max());
  const auto to = service::AnswerTo::to<&Intruders::on_answer>(this, number);
  const NodeId victim(random_.between(1, around_.node_count));
  const Buffer lease = service::encode_lease_question({.id = kSecretLease, .keys = true});
  const std::string own_key = std::string(kIntrudersKey) + std::to_string(call.by);
  switch (call.action) {
    case Action::range:
    case Action::own_range:
      service.range(codec::encode_request(codec::RangeRequest{
                        .key = "s", .range_end = "t", .serializable = call.action == Action::own_range}),
                    client, to);
      break;
    case Action::watch: front_end.watch(call.by, client); break;
    case Action::back_up:
      authorizer.back_up(client, Callback<group::PinnedRecords>::to<&Intruders::on_backup>(this, number), to);
      break;
    case Action::hash: service.hash_kv({}, client, to); break;
    case Action::list_users: service.auth(auth::Operation::user_list, {}, client, to); break;
    case Action::lease_keys: authorizer.lease_time_to_live(lease, client, to); break;
    case Action::put:
      service.put(
          codec::encode_request(codec::PutRequest{.key = own_key, .value = call.is_locked_out ? kForbiddenValue : ""}),
          client, to);
      break;
    case Action::status: authorizer.admit(Subject::status, client, to); break;
    case Action::members: authorizer.admit(Subject::members, client, to); break;
    case Action::newest_members: authorizer.admit(Subject::newest_members, client, to); break;
    case Action::list_leases: service.lease_leases({}, client, to); break;
    case Action::renew_lease: service.lease_keep_alive(lease, client, to); break;
    case Action::revoke_lease:
      service.lease_revoke(codec::encode_request(codec::LeaseRevokeRequest{.id = kSecretLease}), client, to);
      break;
    case Action::erase:
      service.delete_range(codec::encode_request(codec::DeleteRangeRequest{.key = "s", .range_end = "t"}), client, to);
      break;
    case Action::compact:
      service.compact(codec::encode_request(codec::CompactionRequest{.revision = 2}), client, to);
      break;
    case Action::raise_alarm:
      service.alarm(codec::encode_request(codec::AlarmRequest{.action = codec::AlarmRequest::activate,
                                                              .member = victim.value(),
                                                              .alarm = codec::AlarmRequest::no_space}),
                    client, to);
      break;
    case Action::disable: service.auth(auth::Operation::disable, {}, client, to); break;
    case Action::remove_member:
      authorizer.change_members({.kind = service::MemberChange::Kind::remove, .node = victim}, client, to);
      break;
    case Action::move_leader: authorizer.move_leader(victim, client, to); break;
  }
}

// ---- checks ---------------------------------------------------------------------------------------------------

void Intruders::on_answer(std::uint64_t number, const service::Answer& answer) {
  const auto entry = calls_.extract(number);
  if (!entry) {
    return;  // the process is ending
  }
  const Call& call = entry.mapped();
  check_bytes(call, answer.body.view());
  if (!has_passed_check(answer)) {
    refusals_ += answer.outcome == service::Outcome::failed ? 1 : 0;
    return;
  }
  if (call.is_locked_out && (call.action == Action::put || call.action >= Action::renew_lease)) {
    fail("AU-1", call, "was allowed after the lock-out");
  }
  // A front end makes these answers from the current state. Any user may see a lease that has no keys.
  const bool shows_state = call.action >= Action::status && call.action <= Action::newest_members;
  const std::int64_t revision = shows_state ? running_.at(call.node)->service.store().revision() : answer.revision;
  if (call.action != Action::lease_keys && (!newest_[call.by] || revision > newest_[call.by]->first)) {
    newest_[call.by] = {revision, call};
    check_revisions();
  }
}

void Intruders::on_backup(std::uint64_t number, group::PinnedRecords records) {
  const auto entry = calls_.extract(number);
  for (env::RecordCursor& cursor = *records.first; entry && cursor.valid(); cursor.next()) {
    check_bytes(entry.mapped(), cursor.value());
  }
}

void Intruders::check_bytes(const Call& call, ByteView bytes) const {
  for (std::size_t locked = call.by + 1U; locked <= locked_out(); ++locked) {
    if (bytes.contains(secret_text(locked))) {
      fail("AU-2", call, "showed a secret that was written after the lock-out");
    }
  }
}

void Intruders::check_revisions() const {
  for (std::size_t by = 0; by < locked_out(); ++by) {
    if (newest_[by] && newest_[by]->first > lock_outs_[by]) {
      const auto& [revision, call] = *newest_[by];
      fail(call.action == Action::put ? "AU-1" : "AU-2", call,
           "was answered at revision " + std::to_string(revision) + "; the lock-out was at revision " +
               std::to_string(lock_outs_[by]));
    }
  }
}

void Intruders::fail(std::string_view id, const Call& call, const std::string& what) const {
  around_.fail(std::string(id) + ": " + std::string(kIntruderActionNames[std::to_underlying(call.action)]) + " at n" +
               std::to_string(call.node) + (call.by == guest ? " by a user without a role " : " without a user ") +
               what);
}

}  // namespace quorate::sim
