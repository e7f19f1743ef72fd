#include "etcd/sim/unauthorized_clients.h"

#include <utility>

#include "etcd/service/authorizer.h"
#include "etcd/service/lease_messages.h"
#include "etcd/service/watch_interface.h"
#include "etcd/sim/store_service.h"
#include "etcd/wire/request.h"

namespace quorate::sim {

enum class UnauthorizedClients::Step : std::uint8_t {
  add_root,
  make_root,
  add_guest,
  make_guest_root,
  grant_lease,
  write_secret,
  look_for_traces,  ///< checks whether an attacker's write took effect although its response was lost
  lock_out,
};

enum class UnauthorizedClients::Action : std::uint8_t {
  // Harmless actions, which the attackers try at any time
  range,
  own_range,
  watch,
  back_up,
  hash,
  list_users,
  lease_keys,
  put,
  // Harmless actions that any authenticated user may perform
  status,
  members,
  linearizable_members,
  list_leases,
  renew_lease,
  // Destructive actions, which an attacker tries only after it is locked out
  revoke_lease,
  erase,
  compact,
  raise_alarm,
  disable,
  remove_member,
  move_leader,
};

namespace {

constexpr std::array<std::string_view, 20> kAttackNames = {"Range",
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
constexpr ByteView kAttackersKey = "intruder";
constexpr ByteView kForbiddenValue = "written after the lock-out";
constexpr Duration kLongestIntrusionPause = std::chrono::milliseconds(4);
constexpr Duration kLongestOwnerPause = std::chrono::milliseconds(10);

/// Returns the text that serves as both key and value of a secret. It includes the number of attackers that were locked
/// out when the secret was written.
std::string secret_text(std::size_t locked_out) { return "secret from " + std::to_string(locked_out) + " intruders"; }

etcd::Client user_at(const etcd::KvService& service, std::string_view name) {
  return {Instant::max(), Buffer::copy_of(name), service.store().auth().revision()};
}

/// True if the response proves that the call passed its permission check.
bool has_passed_check(const service::Response& response) {
  using enum service::Outcome;
  switch (response.outcome) {
    case failed:
      return etcd::store::auth_error_of(response.failure.as<etcd::store::Failure>()) == etcd::auth::AuthError::none;
    case no_leader:
    case leader_changed:
    case timed_out:
    case timed_out_leader_lost:
    case timed_out_connection:
    case too_many_requests:
    case no_space:
    case stopped:
    case waits_for_leader:
    case catching_up: return false;
    default: return true;
  }
}

}  // namespace

/// The frontend of one process, with one watcher for each attacker.
struct UnauthorizedClients::FrontEnd final : etcd::WatchSink {
  FrontEnd(UnauthorizedClients& the_owner, std::uint32_t the_node, etcd::KvService& the_service)
      : owner(the_owner), node(the_node), service(the_service), authorizer(the_service) {}

  void watch(Attacker by, const etcd::Client& client) {
    const etcd::WatchSpec spec{.key = Buffer::copy_of("s"),
                               .range_end = Buffer::copy_of("t"),
                               .start_revision = service.store().compact_revision() + 1,
                               .client = client};
    if (watchers[by] == 0 && service.catch_up_state() == service::Outcome::ok &&
        service.watches().check(spec) == etcd::auth::AuthError::none) {
      watchers[by] = service.watches().create(spec, *this);
    }
  }
  [[nodiscard]] Attacker attacker_of(etcd::WatcherId watcher) const {
    return watcher == watchers[guest] ? guest : anonymous;
  }

  [[nodiscard]] bool can_take() const override { return true; }
  void on_events(etcd::WatcherId watcher, std::int64_t, std::span<const etcd::WatchEvent> events) override {
    for (const etcd::WatchEvent& event : events) {
      owner.check_bytes({.node = node, .by = attacker_of(watcher), .action = Action::watch}, event.encoded.view());
    }
  }
  void on_compacted(etcd::WatcherId watcher, std::int64_t) override { watchers[attacker_of(watcher)] = 0; }
  void on_refused(etcd::WatcherId watcher, etcd::auth::AuthError) override { watchers[attacker_of(watcher)] = 0; }
  void on_progress(etcd::WatcherId, std::int64_t) override {}

  UnauthorizedClients& owner;
  const std::uint32_t node;
  etcd::KvService& service;
  etcd::Authorizer authorizer;
  std::array<etcd::WatcherId, 2> watchers{};
};

UnauthorizedClients::UnauthorizedClients(Cluster& cluster, Random random) : cluster_(cluster), random_(random) {}

UnauthorizedClients::~UnauthorizedClients() = default;

void UnauthorizedClients::start(Duration period) {
  const auto half = static_cast<std::uint64_t>(period.count() / 2);
  due_[anonymous] = cluster_.now() + Duration(static_cast<std::int64_t>(random_.between(0, half)));
  due_[guest] = due_[anonymous] + Duration(static_cast<std::int64_t>(random_.between(0, half)));
  later(kLongestOwnerPause, Callback<>::to<&UnauthorizedClients::take_step>(this));
  later(kLongestIntrusionPause, Callback<>::to<&UnauthorizedClients::attack>(this));
}

void UnauthorizedClients::on_process_ended(std::uint32_t node) {
  running_.erase(node);
  std::erase_if(calls_, [node](const auto& entry) { return entry.second.node == node; });
  if (owner_waits_at_ == node) {
    on_step(0, {.outcome = service::Outcome::stopped});
  }
}

void UnauthorizedClients::later(Duration longest, Callback<> action) {
  if (!is_stopped_) {
    const Duration pause(static_cast<std::int64_t>(random_.between(1, static_cast<std::uint64_t>(longest.count()))));
    cluster_.schedule(pause, action);
  }
}

UnauthorizedClients::FrontEnd* UnauthorizedClients::random_front_end() {
  const Server* const server = cluster_.any_server(random_);
  if (server == nullptr) {
    return nullptr;
  }
  FrontEnd*& front_end = running_[server->number()];
  if (front_end == nullptr) {
    front_end =
        front_ends_.emplace_back(std::make_unique<FrontEnd>(*this, server->number(), kv_service_of(*server))).get();
  }
  return front_end;
}

// ---- the owner ------------------------------------------------------------------------------------------------

void UnauthorizedClients::take_step(std::uint64_t) {
  FrontEnd* front_end = random_front_end();
  if (front_end == nullptr) {
    later(kLongestOwnerPause, Callback<>::to<&UnauthorizedClients::take_step>(this));
    return;
  }
  owner_waits_at_ = front_end->node;
  etcd::KvService& service = front_end->service;
  const etcd::Client root = user_at(service, etcd::auth::kRoot);
  const auto to = service::ResponseCallback::to<&UnauthorizedClients::on_step>(this);
  const etcd::auth::Request root_role{.name = "root", .role = "root"};
  const etcd::auth::Request guest_role{.name = "guest", .role = "root"};
  const std::string secret = secret_text(locked_out());
  switch (step_) {
    case Step::add_root: service.auth(etcd::auth::Operation::user_add, root_role, root, to); break;
    case Step::make_root: service.auth(etcd::auth::Operation::user_grant_role, root_role, root, to); break;
    case Step::add_guest: service.auth(etcd::auth::Operation::user_add, guest_role, root, to); break;
    case Step::make_guest_root: service.auth(etcd::auth::Operation::user_grant_role, guest_role, root, to); break;
    case Step::grant_lease:
      service.lease_grant(etcd::wire::encode_request(etcd::wire::LeaseGrantRequest{.ttl = 3600, .id = kSecretLease}),
                          root, to);
      break;
    case Step::write_secret:
      service.put(
          etcd::wire::encode_request(etcd::wire::PutRequest{.key = secret, .value = secret, .lease = kSecretLease}),
          root, to);
      break;
    case Step::look_for_traces:
      service.range(etcd::wire::encode_request(etcd::wire::RangeRequest{.key = kAttackersKey, .range_end = "j"}), root,
                    to);
      break;
    case Step::lock_out:
      service.auth(locked_out() == anonymous ? etcd::auth::Operation::enable : etcd::auth::Operation::user_revoke_role,
                   guest_role, root, to);
      break;
  }
}

/// Handles the response to one of the owner's steps. A step is retried until it is known to have succeeded. Errors such
/// as `user_exists` count as success, because an earlier attempt may already have been applied.
void UnauthorizedClients::on_step(std::uint64_t, const service::Response& response) {
  if (std::exchange(owner_waits_at_, 0) == 0) {
    return;
  }
  later(kLongestOwnerPause, Callback<>::to<&UnauthorizedClients::take_step>(this));
  const bool is_unexpected = response.failure != etcd::store::failure_of(etcd::auth::AuthError::user_exists) &&
                             response.failure != etcd::store::failure_of(etcd::auth::AuthError::role_not_granted) &&
                             response.failure != etcd::store::Failure::lease_exists;
  if (response.outcome != service::Outcome::ok && is_unexpected) {
    return;
  }
  if (step_ == Step::lock_out) {
    lock_outs_.push_back(response.revision);
    cluster_.trace({"sim.intruder_locked_out"});
    check_revisions();
    step_ = Step::write_secret;
  } else if (step_ == Step::look_for_traces) {
    if (response.body.view().contains(kForbiddenValue)) {
      cluster_.fail("AU-1: the store has a value that an intruder wrote after it was locked out");
    }
    const bool is_due = locked_out() < due_.size() && cluster_.now() >= due_[locked_out()];
    step_ = is_due ? Step::lock_out : Step::write_secret;
  } else {
    step_ = static_cast<Step>(std::to_underlying(step_) + 1);
  }
}

// ---- the attackers --------------------------------------------------------------------------------------------

void UnauthorizedClients::attack(std::uint64_t) {
  later(kLongestIntrusionPause, Callback<>::to<&UnauthorizedClients::attack>(this));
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

void UnauthorizedClients::begin(FrontEnd& front_end, const Call& call, std::uint64_t number) {
  using Subject = etcd::Authorizer::Subject;
  etcd::KvService& service = front_end.service;
  etcd::Authorizer& authorizer = front_end.authorizer;
  const etcd::Client client = call.by == guest ? user_at(service, "guest") : etcd::Client(Instant::max());
  const auto to = service::ResponseCallback::to<&UnauthorizedClients::on_response>(this, number);
  const NodeId victim = cluster_.any(random_)->id();
  const Buffer lease = etcd::encode_lease_query({.id = kSecretLease, .keys = true});
  const std::string own_key = std::string(kAttackersKey) + std::to_string(call.by);
  switch (call.action) {
    case Action::range:
    case Action::own_range:
      service.range(etcd::wire::encode_request(etcd::wire::RangeRequest{
                        .key = "s", .range_end = "t", .serializable = call.action == Action::own_range}),
                    client, to);
      break;
    case Action::watch: front_end.watch(call.by, client); break;
    case Action::back_up:
      authorizer.back_up(client, Callback<group::PinnedRecords>::to<&UnauthorizedClients::on_backup>(this, number), to);
      break;
    case Action::hash: service.hash_kv({}, client, to); break;
    case Action::list_users: service.auth(etcd::auth::Operation::user_list, {}, client, to); break;
    case Action::lease_keys: authorizer.lease_time_to_live(lease, client, to); break;
    case Action::put:
      service.put(etcd::wire::encode_request(
                      etcd::wire::PutRequest{.key = own_key, .value = call.is_locked_out ? kForbiddenValue : ""}),
                  client, to);
      break;
    case Action::status: authorizer.authorize(Subject::status, client, to); break;
    case Action::members: authorizer.authorize(Subject::members, client, to); break;
    case Action::linearizable_members: authorizer.authorize(Subject::linearizable_members, client, to); break;
    case Action::list_leases: service.lease_leases({}, client, to); break;
    case Action::renew_lease: service.lease_keep_alive(lease, client, to); break;
    case Action::revoke_lease:
      service.lease_revoke(etcd::wire::encode_request(etcd::wire::LeaseRevokeRequest{.id = kSecretLease}), client, to);
      break;
    case Action::erase:
      service.delete_range(etcd::wire::encode_request(etcd::wire::DeleteRangeRequest{.key = "s", .range_end = "t"}),
                           client, to);
      break;
    case Action::compact:
      service.compact(etcd::wire::encode_request(etcd::wire::CompactionRequest{.revision = 2}), client, to);
      break;
    case Action::raise_alarm:
      service.alarm(etcd::wire::encode_request(etcd::wire::AlarmRequest{.action = etcd::wire::AlarmRequest::activate,
                                                                        .member = victim.value(),
                                                                        .alarm = etcd::wire::AlarmRequest::no_space}),
                    client, to);
      break;
    case Action::disable: service.auth(etcd::auth::Operation::disable, {}, client, to); break;
    case Action::remove_member:
      authorizer.change_members({.kind = service::MemberChange::Kind::remove, .node = victim}, client, to);
      break;
    case Action::move_leader: authorizer.move_leader(victim, client, to); break;
  }
}

// ---- checks ---------------------------------------------------------------------------------------------------

void UnauthorizedClients::on_response(std::uint64_t number, const service::Response& response) {
  const auto entry = calls_.extract(number);
  if (!entry) {
    return;  // the call was dropped because its node's process is ending
  }
  const Call& call = entry.mapped();
  check_bytes(call, response.body.view());
  if (!has_passed_check(response)) {
    if (response.outcome == service::Outcome::failed) {
      cluster_.trace({"sim.intruder_refused"});
    }
    return;
  }
  if (call.is_locked_out && (call.action == Action::put || call.action >= Action::renew_lease)) {
    fail("AU-1", call, "was allowed after the lock-out");
  }
  // Status and member list responses are built from the node's current state, so they count as showing its current
  // revision. Lease queries are exempt, because any user may see a lease that has no keys.
  const bool shows_state = call.action >= Action::status && call.action <= Action::linearizable_members;
  const std::int64_t revision = shows_state ? running_.at(call.node)->service.store().revision() : response.revision;
  if (call.action != Action::lease_keys && (!newest_[call.by] || revision > newest_[call.by]->first)) {
    newest_[call.by] = {revision, call};
    check_revisions();
  }
}

void UnauthorizedClients::on_backup(std::uint64_t number, group::PinnedRecords records) {
  const auto entry = calls_.extract(number);
  for (env::RecordCursor& cursor = *records.first; entry && cursor.valid(); cursor.next()) {
    check_bytes(entry.mapped(), cursor.value());
  }
}

void UnauthorizedClients::check_bytes(const Call& call, ByteView bytes) const {
  for (std::size_t locked = call.by + 1U; locked <= locked_out(); ++locked) {
    if (bytes.contains(secret_text(locked))) {
      fail("AU-2", call, "showed a secret that was written after the lock-out");
    }
  }
}

void UnauthorizedClients::check_revisions() const {
  for (std::size_t by = 0; by < locked_out(); ++by) {
    if (newest_[by] && newest_[by]->first > lock_outs_[by]) {
      const auto& [revision, call] = *newest_[by];
      fail(call.action == Action::put ? "AU-1" : "AU-2", call,
           "was answered at revision " + std::to_string(revision) + "; the lock-out was at revision " +
               std::to_string(lock_outs_[by]));
    }
  }
}

void UnauthorizedClients::fail(std::string_view id, const Call& call, const std::string& what) const {
  cluster_.fail(std::string(id) + ": " + std::string(kAttackNames[std::to_underlying(call.action)]) + " at n" +
                std::to_string(call.node) + (call.by == guest ? " by a user without a role " : " without a user ") +
                what);
}

}  // namespace quorate::sim
