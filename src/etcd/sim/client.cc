#include "etcd/sim/client.h"

#include "base/assert.h"
#include "etcd/sim/store_service.h"

namespace quorate::sim {
namespace {

constexpr Duration kRetryPause = std::chrono::milliseconds(5);

bool is_write(OperationKind kind) {
  switch (kind) {
    case OperationKind::range:
    case OperationKind::serializable_range:
    case OperationKind::past_range:
    case OperationKind::lease_keep_alive: return false;
    default: return true;
  }
}

OperationOutcome outcome_of(const Operation& op, const service::Response& response) {
  switch (response.outcome) {
    case service::Outcome::ok: return OperationOutcome::ok;
    case service::Outcome::timed_out:
    case service::Outcome::timed_out_leader_lost:
    case service::Outcome::timed_out_connection:
    case service::Outcome::stopped: return is_write(op.kind) ? OperationOutcome::unknown : OperationOutcome::refused;
    default: return OperationOutcome::refused;  // every other outcome guarantees that nothing was appended
  }
}

ResponseFields read_response(OperationKind kind, std::string_view body) {
  switch (kind) {
    case OperationKind::range:
    case OperationKind::serializable_range:
    case OperationKind::past_range: return read_range_response(body);
    case OperationKind::erase: return read_delete_response(body);
    case OperationKind::compare_and_put: return read_txn_response(body);
    case OperationKind::lease_grant:
    case OperationKind::lease_keep_alive: return read_lease_response(body);
    case OperationKind::put:
    case OperationKind::lease_revoke:
    case OperationKind::compact: return {};
  }
  return {};
}

std::string format_kind(const Operation& op) {
  const std::string range = op.key + (op.end.empty() ? "" : ".." + op.end);
  const std::string argument = std::to_string(op.argument);
  switch (op.kind) {
    case OperationKind::put: return "put " + op.key + " = " + op.value.substr(0, 12);
    case OperationKind::erase: return "delete " + range;
    case OperationKind::compare_and_put:
      return "if " + op.key + " is of revision " + argument + " put it = " + op.value.substr(0, 12);
    case OperationKind::range: return "read " + range;
    case OperationKind::serializable_range: return "read " + range + " serializably";
    case OperationKind::past_range: return "read " + range + " at revision " + argument;
    case OperationKind::lease_grant: return "grant lease " + argument;
    case OperationKind::lease_revoke: return "revoke lease " + argument;
    case OperationKind::lease_keep_alive: return "keep lease " + argument + " alive";
    case OperationKind::compact: return "compact up to " + argument;
  }
  return "?";
}

std::string format_outcome(const Operation& op) {
  switch (op.outcome) {
    case OperationOutcome::refused: return "without effect";
    case OperationOutcome::unknown: return "outcome unknown";
    case OperationOutcome::ok: break;
  }
  std::string text = "ok at revision " + std::to_string(op.revision);
  for (const KeyValue& kv : op.response.kvs) {
    text += " " + kv.key + "=" + kv.value.substr(0, 12) + "@" + std::to_string(kv.mod_revision);
  }
  return text;
}

}  // namespace

Client::Client(std::uint32_t number, const ClientSettings& settings, Cluster& cluster, Random random,
               std::map<GroupId, History>& histories, std::uint32_t groups)
    : number_(number),
      settings_(settings),
      cluster_(cluster),
      random_(random.split("client")),
      histories_(histories),
      groups_(groups) {}

void Client::start() { think(); }

void Client::think() {
  const auto spread = static_cast<std::uint64_t>((settings_.think_max - settings_.think_min).count());
  const Duration pause = settings_.think_min + Duration(static_cast<std::int64_t>(random_.between(0, spread)));
  cluster_.schedule(pause, Callback<>::to<&Client::next>(this));
}

void Client::next(std::uint64_t) {
  if (stopping_ || current_) {
    return;
  }
  begin();
}

std::string Client::random_key() { return "k" + std::to_string(random_.between(1, settings_.keys)); }

void Client::begin() {
  const Server* const server = cluster_.any(random_, &Server::is_member);
  if (server == nullptr) {
    cluster_.schedule(kRetryPause, Callback<>::to<&Client::next>(this));
    return;
  }
  group_ = GroupId(random_.between(1, groups_));
  Operation op;
  op.client = number_;
  op.node = server->number();
  choose_operation(op);
  current_ = std::move(op);
  submit();
}

void Client::choose_operation(Operation& op) {
  op.key = random_key();
  const std::uint64_t choice = random_.between(0, 99);
  if (choice < 35) {
    op.kind = OperationKind::put;
  } else if (choice < 52) {
    op.kind = OperationKind::compare_and_put;
    op.argument = seen_revision_[{group_, op.key}];
    op.other = random_.chance(1, 3) ? random_key() : "";
  } else if (choice < 60) {
    op.kind = OperationKind::erase;
    op.end = random_.chance(1, 4) ? "k9" : "";
    op.argument = random_.chance(1, 2) ? 1 : 0;
  } else if (choice < 82) {
    op.kind = OperationKind::range;
    op.end = random_.chance(1, 3) ? "l" : "";
  } else if (choice < 89) {
    op.kind = OperationKind::serializable_range;
    op.end = random_.chance(1, 2) ? "l" : "";
  } else if (choice < 92) {
    op.kind = OperationKind::past_range;
    const auto& changelog = histories_[group_].changelog;
    op.argument =
        changelog.empty()
            ? 1
            : std::max<std::int64_t>(1, changelog.rbegin()->first - static_cast<std::int64_t>(random_.between(0, 9)));
  } else if (choice < 94) {
    op.kind = OperationKind::compact;
    const auto& changelog = histories_[group_].changelog;
    op.argument = changelog.empty() ? 1 : std::max<std::int64_t>(1, changelog.rbegin()->first - 20);
  } else if (cluster_.now() < settings_.leases_until) {
    choose_lease_operation(op);
  } else {
    op.kind = OperationKind::put;
  }
  const bool writes_value = op.kind == OperationKind::put || op.kind == OperationKind::compare_and_put;
  op.value = writes_value ? next_value() : "";
}

/// Returns a unique value, padded to a random length. Large values span several disk sectors, so a torn write can
/// persist only part of them.
std::string Client::next_value() {
  std::string value = "c" + std::to_string(number_) + "." + std::to_string(sequence_ + 1);
  if (settings_.value_bytes_max > 0) {
    value.resize(std::max<std::size_t>(value.size(), random_.between(0, settings_.value_bytes_max)), '.');
  }
  return value;
}

void Client::choose_lease_operation(Operation& op) {
  std::int64_t& lease = lease_[group_];
  op.key = "lease";  // not a real key; it only labels the operation in the history
  if (lease == 0) {
    op.kind = OperationKind::lease_grant;
    op.argument = static_cast<std::int64_t>(std::uint64_t{number_} * 1'000'000 + sequence_ + 1);
    lease = op.argument;
    return;
  }
  op.argument = lease;
  const std::uint64_t choice = random_.between(0, 9);
  if (choice < 5) {
    op.kind = OperationKind::put;
    op.key = random_key();
  } else if (choice < 8) {
    op.kind = OperationKind::lease_keep_alive;
  } else {
    op.kind = OperationKind::lease_revoke;
    lease = 0;
  }
}

void Client::submit() {
  Operation& op = *current_;
  ++sequence_;
  op.invoked = cluster_.now();
  const Server& server = cluster_.server(op.node);
  etcd::KvService& service = kv_service_of(server, group_);
  const etcd::Client client = settings_.client(server.now() + settings_.request_timeout);
  const auto to = service::ResponseCallback::to<&Client::on_response>(this, sequence_);
  switch (op.kind) {
    case OperationKind::put: service.put(put_request(op.key, op.value, op.argument), client, to); return;
    case OperationKind::erase:
      service.delete_range(delete_request(op.key, op.end, op.argument != 0), client, to);
      return;
    case OperationKind::compare_and_put:
      service.txn(compare_and_put_request(op.key, op.argument, op.value, op.other), client, to);
      return;
    case OperationKind::range: service.range(range_request(op.key, op.end, 0, false), client, to); return;
    case OperationKind::serializable_range: service.range(range_request(op.key, op.end, 0, true), client, to); return;
    case OperationKind::past_range:
      service.range(range_request(op.key, op.end, op.argument, false), client, to);
      return;
    case OperationKind::compact: service.compact(compact_request(op.argument), client, to); return;
    case OperationKind::lease_grant:
      service.lease_grant(lease_grant_request(op.argument, settings_.lease_ttl_seconds), client, to);
      return;
    case OperationKind::lease_revoke: service.lease_revoke(lease_id_request(op.argument), client, to); return;
    case OperationKind::lease_keep_alive: service.lease_keep_alive(lease_id_request(op.argument), client, to); return;
  }
}

void Client::on_response(std::uint64_t number, const service::Response& response) {
  if (!current_ || number != sequence_) {
    return;
  }
  if (response.streamed_reply != nullptr) {
    reader_.read(response, service::ResponseCallback::to<&Client::on_response>(this, number));
    return;
  }
  Operation& op = *current_;
  op.returned = cluster_.now();
  op.revision = response.revision;
  const OperationOutcome outcome = outcome_of(op, response);
  if (outcome == OperationOutcome::ok) {
    op.response = read_response(op.kind, response.body.view());
    for (const KeyValue& kv : op.response.kvs) {
      seen_revision_[{group_, kv.key}] = kv.mod_revision;
    }
    if (op.kind == OperationKind::put || (op.kind == OperationKind::compare_and_put && op.response.succeeded)) {
      seen_revision_[{group_, op.key}] = op.revision;
    }
    if (op.kind == OperationKind::lease_keep_alive && op.response.ttl == 0) {
      lease_[group_] = 0;
    }
  }
  finish(outcome);
}

void Client::finish(OperationOutcome outcome) {
  current_->outcome = outcome;
  acknowledged_ += outcome == OperationOutcome::ok ? 1 : 0;
  if (is_final_) {
    final_succeeded_ = final_succeeded_ || outcome == OperationOutcome::ok;
    is_final_ = false;
  }
  if (cluster_.is_verbose()) {
    const Operation& op = *current_;
    cluster_.log_event("client " + std::to_string(number_) + " asked n" + std::to_string(op.node) + " at " +
                       std::to_string(op.invoked.time_since_epoch() / std::chrono::milliseconds(1)) +
                       " ms: " + (groups_ == 1 ? "" : "[g" + std::to_string(group_.value()) + "] ") + format_kind(op) +
                       " -> " + format_outcome(op));
  }
  histories_[group_].operations.push_back(std::move(*current_));
  current_.reset();
  if (!stopping_) {
    think();
  }
}

void Client::start_final_put(std::uint32_t node, GroupId group) {
  QUORATE_ASSERT(is_idle(), "the final put comes after the last operation", number_);
  group_ = group;
  is_final_ = true;
  final_succeeded_ = false;
  Operation op;
  op.client = number_;
  op.node = node;
  op.kind = OperationKind::put;
  op.key = random_key();
  op.value = next_value();
  current_ = std::move(op);
  submit();
}

void Client::on_process_ended(std::uint32_t node) {
  if (!current_ || current_->node != node) {
    return;
  }
  reader_.cancel();
  current_->returned = cluster_.now();
  ++sequence_;  // so that a late response is ignored
  finish(is_write(current_->kind) ? OperationOutcome::unknown : OperationOutcome::refused);
}

}  // namespace quorate::sim
