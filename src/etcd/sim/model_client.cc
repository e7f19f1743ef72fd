#include "etcd/sim/model_client.h"

#include <algorithm>
#include <array>

#include "codec/field_writer.h"
#include "etcd/sim/request_model.h"
#include "etcd/sim/store_service.h"

namespace quorate::sim {
namespace {

constexpr Duration kModelClientPause = std::chrono::milliseconds(5);
constexpr std::int64_t kModelKeys = 9;
constexpr std::int64_t kModelLease = 77;
constexpr std::int64_t kModelLeaseTtlSeconds = 100'000;
constexpr int kMaxTxnDepth = 2;

std::string model_key(std::int64_t number) { return "m" + std::to_string(number); }

}  // namespace

// ---- requests

std::int64_t ModelClient::draw(std::uint64_t min, std::uint64_t max) {
  return static_cast<std::int64_t>(random_.between(min, max));
}

std::int64_t ModelClient::draw_revision() { return std::max<std::int64_t>(1, revision_ - draw(0, 30)); }

std::string ModelClient::draw_key() {
  const std::string prefix = random_.chance(1, 2) ? "k" : "m";
  return prefix + std::to_string(draw(1, kModelKeys));
}

Buffer ModelClient::draw_range(bool is_serializable) {
  const std::string key = draw_key();
  std::string end;
  if (random_.chance(1, 2)) {
    end = std::string(1, '\0');
  } else if (random_.chance(2, 3)) {
    end = draw_key();
  }
  etcd::wire::RangeRequest range{.key = key, .range_end = end, .serializable = is_serializable};
  range.limit = random_.chance(1, 2) ? draw(1, 5) : 0;
  range.keys_only = random_.chance(1, 5);
  range.count_only = random_.chance(1, 8);
  if (random_.chance(1, 2)) {
    range.sort_order = static_cast<std::int32_t>(draw(0, 2));
    range.sort_target = static_cast<std::int32_t>(draw(0, 4));
  }
  for (std::int64_t* filter :
       {&range.min_mod_revision, &range.max_mod_revision, &range.min_create_revision, &range.max_create_revision}) {
    *filter = random_.chance(1, 12) ? draw_revision() : 0;
  }
  if (random_.chance(1, 4)) {
    range.revision = draw_revision();
    current_->oldest_read = std::min(current_->oldest_read, range.revision);
  }
  return etcd::wire::encode_request(range);
}

Buffer ModelClient::draw_put(std::int64_t key) {
  const std::string name = model_key(key);
  const std::string value = "v" + std::to_string(draw(0, 3));
  etcd::wire::PutRequest put{.key = name};
  put.prev_kv = random_.chance(1, 2);
  put.ignore_value = random_.chance(1, 6);
  put.ignore_lease = random_.chance(1, 6);
  put.value = put.ignore_value ? ByteView() : ByteView(value);
  put.lease = has_lease_ && !put.ignore_lease && random_.chance(1, 2) ? kModelLease : 0;
  return etcd::wire::encode_request(put);
}

std::string ModelClient::draw_compare() {
  using Compare = etcd::wire::CompareRequest;
  const auto target = static_cast<std::uint32_t>(draw(Compare::version, Compare::lease));
  const std::uint32_t operand_field = 4 + target;
  codec::FieldWriter out;
  out.number_if_set(1, draw(Compare::equal, Compare::not_equal)).number_if_set(2, target);
  out.bytes(3, draw_key());
  switch (target) {
    case Compare::version: out.number(operand_field, random_.between(0, 3)); break;
    case Compare::value: out.bytes(operand_field, "v" + std::to_string(draw(0, 3))); break;
    case Compare::lease: out.number(operand_field, random_.chance(1, 2) ? kModelLease : 0); break;
    default: out.number(operand_field, static_cast<std::uint64_t>(draw_revision()));
  }
  return out.bytes_if_set(64, random_.chance(1, 3) ? draw_key() : "").take();
}

std::string ModelClient::draw_op(std::int64_t& free_key, int depth) {
  const std::int64_t choice = draw(0, 9);
  codec::FieldWriter op;
  if (choice == 0 && depth < kMaxTxnDepth) {
    op.bytes(4, draw_txn(free_key, depth + 1));
  } else if (choice < 5 && free_key <= kModelKeys) {
    op.bytes(2, draw_put(free_key++).view());
  } else if (choice == 5 && free_key < kModelKeys) {
    const std::string key = model_key(free_key);
    free_key = std::min(free_key + draw(1, 4), kModelKeys);
    op.bytes(3, delete_request(key, model_key(free_key), random_.chance(1, 2)).view());
  } else {
    op.bytes(1, draw_range(false).view());
  }
  return op.take();
}

std::string ModelClient::draw_txn(std::int64_t& free_key, int depth) {
  codec::FieldWriter txn;
  for (std::int64_t compares = draw(0, 2); compares > 0; --compares) {
    txn.bytes(1, draw_compare());
  }
  const std::int64_t first_key = free_key;
  for (const std::uint32_t branch : {2U, 3U}) {
    std::int64_t key = first_key;  // only one branch runs, so both may write the same keys
    for (std::int64_t ops = draw(1, 3); ops > 0; --ops) {
      txn.bytes(branch, draw_op(key, depth));
    }
    free_key = std::max(free_key, key);
  }
  return txn.take();
}

void ModelClient::send_next(std::uint64_t) {
  if (stopping_) {
    return;
  }
  const Server* const server = cluster_.any(random_, &Server::is_member);
  if (server == nullptr) {
    finish();
    return;
  }
  Call& call = current_.emplace(Call{.node = server->number(), .min_revision = revision_});
  const auto send = [&](Kind kind, auto method, Buffer request) {
    call.kind = kind;
    call.request = request;
    (kv_service_of(*server, group_).*method)(std::move(request),
                                             settings_.client(server->now() + settings_.request_timeout),
                                             service::ResponseCallback::to<&ModelClient::on_response>(this, sequence_));
  };
  const std::int64_t choice = draw(0, 19);
  if (choice < 6) {
    const bool is_serializable = choice < 2;
    call.min_revision = is_serializable ? 0 : revision_;
    send(Kind::range, &etcd::KvService::range, draw_range(is_serializable));
  } else if (choice < 9) {
    send(Kind::put, &etcd::KvService::put, draw_put(draw(1, kModelKeys)));
  } else if (choice < 18) {
    std::int64_t free_key = choice < 12 ? kModelKeys + 1 : draw(1, kModelKeys);  // a third only read
    send(Kind::txn, &etcd::KvService::txn, Buffer::adopt(draw_txn(free_key, 0)));
  } else if (!has_lease_) {
    send(Kind::lease_grant, &etcd::KvService::lease_grant, lease_grant_request(kModelLease, kModelLeaseTtlSeconds));
  } else if (choice == 18) {
    send(Kind::time_to_live, &etcd::KvService::lease_time_to_live, lease_id_request(kModelLease));
  } else {
    send(Kind::lease_keys, &etcd::KvService::lease_keys, codec::FieldWriter().number(2, kModelLease).take_buffer());
  }
}

// ---- responses

void ModelClient::on_response(std::uint64_t number, const service::Response& response) {
  if (number != sequence_) {
    return;
  }
  if (response.streamed_reply != nullptr) {
    reader_.read(response, service::ResponseCallback::to<&ModelClient::on_response>(this, number));
    return;
  }
  // The model knows neither a member's limit on operations nor its compacted revision.
  const bool is_excused =
      response.failure == etcd::store::Failure::too_many_ops ||
      (response.failure == etcd::store::Failure::compacted &&
       current_->oldest_read < kv_service_of(cluster_.server(current_->node), group_).store().compact_revision());
  if (response.outcome == service::Outcome::ok || (response.outcome == service::Outcome::failed && !is_excused)) {
    has_lease_ = has_lease_ || current_->kind == Kind::lease_grant;
    revision_ = std::max(revision_, response.revision);
    current_->response = response;
    answered_.push_back(std::move(*current_));
  }
  finish();
}

void ModelClient::on_process_ended(std::uint32_t node) {
  if (current_ && current_->node == node) {
    reader_.cancel();
    finish();
  }
}

void ModelClient::finish() {
  current_.reset();
  ++sequence_;
  cluster_.schedule(kModelClientPause, Callback<>::to<&ModelClient::send_next>(this));
}

/// A request either changed nothing and ran at the response's revision, or it created that revision.
template <class Request>
bool ModelClient::matches_model(const Call& call, const KeyVersions& versions) const {
  const service::Response& response = call.response;
  Request request;
  const bool is_decoded = etcd::wire::read_request(call.request.view(), request);
  const auto matches_at = [&](std::int64_t revision, const Changes& changes) {
    RequestModel model(versions, revision);
    const std::string body = model.run(request);
    if (!is_decoded || revision < call.min_revision || response.failure != model.failure()) {
      return false;
    }
    return response.outcome == service::Outcome::failed || (response.body.view() == body && changes == model.changes());
  };
  const auto created = history_.changelog.find(response.revision);
  return matches_at(response.revision, {}) ||
         (response.outcome == service::Outcome::ok && created != history_.changelog.end() &&
          matches_at(response.revision - 1, created->second));
}

bool ModelClient::is_legal(const Call& call, const KeyVersions& versions) const {
  const service::Response& response = call.response;
  switch (call.kind) {
    case Kind::range: return matches_model<etcd::wire::RangeRequest>(call, versions);
    case Kind::put: return matches_model<etcd::wire::PutRequest>(call, versions);
    case Kind::txn: return matches_model<etcd::wire::TxnRequest>(call, versions);
    case Kind::lease_grant:
      return response.outcome == service::Outcome::ok || response.failure == etcd::store::Failure::lease_exists;
    case Kind::time_to_live: return read_lease_response(response.body.view()).ttl > kModelLeaseTtlSeconds / 2;
    case Kind::lease_keys: break;
  }
  codec::FieldWriter expected;
  expected.number(2, kModelLease);
  for (const auto& [key, kv] : versions.state_at(response.revision)) {
    expected.bytes_if_set(5, kv.lease == kModelLease ? key : "");
  }
  return response.revision >= call.min_revision && response.body.view() == expected.take();
}

std::string ModelClient::check() const {
  constexpr std::array kNames = {"Range", "Put", "Txn", "LeaseGrant", "LeaseTimeToLive", "the keys of a lease"};
  const KeyVersions versions(history_);
  for (const Call& call : answered_) {
    if (!is_legal(call, versions)) {
      return "a history: group " + std::to_string(group_.value()) + ": the response of node " +
             std::to_string(call.node) + " to " + kNames.at(static_cast<std::size_t>(call.kind)) + " at revision " +
             std::to_string(call.response.revision) + " differs from the model (failure " +
             std::to_string(static_cast<int>(call.response.failure.as<etcd::store::Failure>())) + ")";
    }
  }
  return "";
}

}  // namespace quorate::sim
