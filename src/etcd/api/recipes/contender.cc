#include "etcd/api/recipes/contender.h"

#include "base/text.h"
#include "etcd/api/grpc_errors.h"

namespace quorate::etcd {
namespace {

namespace pb = etcdserverpb;

constexpr std::int64_t kLeaseSeconds = 60;  // as in etcd; the lease is never renewed

std::string contender_key(const std::string& name, std::int64_t lease) {
  return name + "/" + hex(static_cast<std::uint64_t>(lease));
}

}  // namespace

Contender::Contender(RecipeService& service, rpc::Call& call, const v3lockpb::LockRequest& request)
    : Recipe(service, call), is_lock_(true), name_(request.name()), lease_(request.lease()) {}

Contender::Contender(RecipeService& service, rpc::Call& call, const v3electionpb::CampaignRequest& request)
    : Recipe(service, call), is_lock_(false), name_(request.name()), value_(request.value()), lease_(request.lease()) {}

void Contender::begin() {
  if (deadline_ != Instant::max()) {
    deadline_timer_.arm(deadline_);
  }
  if (lease_ != 0) {
    enter();
    return;
  }
  pb::LeaseGrantRequest request;
  request.set_ttl(kLeaseSeconds);
  send_request("/etcdserverpb.Lease/LeaseGrant", request);
}

void Contender::enter() {
  stage_ = Stage::entering;
  key_ = contender_key(name_, lease_);
  pb::TxnRequest txn = if_created_at(key_, 0);
  pb::PutRequest& put = *txn.add_success()->mutable_request_put();
  put.set_key(key_);
  put.set_value(value_);
  put.set_lease(lease_);
  txn.add_failure()->mutable_request_range()->set_key(key_);
  if (is_lock_) {
    *txn.add_success()->mutable_request_range() = first_created(name_ + "/");
    *txn.add_failure()->mutable_request_range() = first_created(name_ + "/");
  }
  send_request("/etcdserverpb.KV/Txn", txn);
}

void Contender::on_entered(const pb::TxnResponse& response) {
  entered_ = response.header();
  revision_ = response.header().revision();
  if (!response.succeeded()) {
    revision_ = response.responses(0).response_range().kvs(0).create_revision();
  }
  if (call() == nullptr) {
    response.succeeded() ? leave(rpc::Code::cancelled, {}) : fail(rpc::Code::cancelled, {});
    return;
  }
  if (is_lock_) {
    const auto& owners = response.responses(1).response_range().kvs();
    if (owners.empty() || owners[0].create_revision() == revision_) {
      succeed(entered_);
      return;
    }
  } else if (!response.succeeded() && response.responses(0).response_range().kvs(0).value() != value_) {
    stage_ = Stage::changing;
    pb::TxnRequest txn = if_created_at(key_, revision_);
    pb::PutRequest& put = *txn.add_success()->mutable_request_put();
    put.set_key(key_);
    put.set_value(value_);
    put.set_lease(lease_);
    send_request("/etcdserverpb.KV/Txn", txn);
    return;
  }
  find_predecessor();
}

void Contender::find_predecessor() {
  if (call() == nullptr) {
    leave(rpc::Code::cancelled, {});
    return;
  }
  stage_ = Stage::looking;
  send_request("/etcdserverpb.KV/Range", last_created(name_ + "/", revision_ - 1));
}

void Contender::wait_for(const std::string& key, std::int64_t revision) {
  stage_ = Stage::waiting;
  pb::WatchCreateRequest request;
  request.set_key(key);
  request.set_start_revision(revision);
  request.add_filters(pb::WatchCreateRequest::NOPUT);
  watch(request);
}

/// Called once all older keys are deleted.
void Contender::on_deleted_before() {
  if (!is_lock_) {
    succeed(entered_);
    return;
  }
  stage_ = Stage::confirming;
  pb::RangeRequest request;
  request.set_key(key_);
  send_request("/etcdserverpb.KV/Range", request);
}

void Contender::on_response(ByteView message) {
  switch (stage_) {
    case Stage::granting: {
      lease_ = read<pb::LeaseGrantResponse>(message).id();
      enter();
      return;
    }
    case Stage::entering: on_entered(read<pb::TxnResponse>(message)); return;
    case Stage::changing:
      read<pb::TxnResponse>(message).succeeded() ? find_predecessor()
                                                 : fail(rpc::Code::unknown, "election: not leader");
      return;
    case Stage::looking: {
      const auto older = read<pb::RangeResponse>(message);
      older.kvs().empty() ? on_deleted_before() : wait_for(older.kvs(0).key(), older.header().revision());
      return;
    }
    case Stage::waiting: {
      const auto seen = read<pb::WatchResponse>(message);
      if (seen.canceled() && !seen.cancel_reason().empty()) {
        leave(rpc::Code::unknown, seen.cancel_reason());
      } else if (seen.canceled()) {
        leave(rpc::Code::unknown, status_of(store::Failure::compacted).text);
      } else if (!seen.events().empty()) {
        find_predecessor();
      }
      return;
    }
    case Stage::confirming: {
      const auto own = read<pb::RangeResponse>(message);
      own.kvs().empty() ? fail(rpc::Code::unknown, "mutex: session is expired") : succeed(own.header());
      return;
    }
    case Stage::leaving: fail(failure_, failure_text_); return;
  }
}

void Contender::on_failure(rpc::Code code, const std::string& text) {
  const rpc::Code shown = code == rpc::Code::deadline_exceeded ? code : rpc::Code::unknown;
  if (stage_ == Stage::leaving) {
    fail(failure_, failure_text_);
  } else if (stage_ >= Stage::looking && (is_lock_ || code == rpc::Code::deadline_exceeded)) {
    leave(shown, text);
  } else {
    fail(shown, text);
  }
}

/// Deletes the contender's key when the deadline passes. Before Stage::looking there is nothing to do, because the
/// pending store request times out at the same deadline.
void Contender::on_deadline(std::uint64_t) {
  if (stage_ >= Stage::looking && stage_ != Stage::leaving) {
    leave(kDeadlinePassed.code, kDeadlinePassed.text);
  }
}

bool Contender::on_client_gone() {
  if (stage_ >= Stage::looking && stage_ != Stage::leaving) {
    leave(rpc::Code::cancelled, {});
  }
  // Returning true keeps this object alive. If the client's key may exist, it is deleted once the pending request ends.
  return stage_ != Stage::granting;
}

void Contender::on_drain() {
  if (stage_ == Stage::waiting) {
    leave(kStopped.code, kStopped.text);
  }
}

void Contender::leave(rpc::Code code, std::string_view text) {
  stage_ = Stage::leaving;
  failure_ = code;
  failure_text_ = text;
  has_deadline_ = false;  // the key must be deleted even if the client's deadline has passed
  pb::TxnRequest txn = if_created_at(key_, revision_);
  txn.add_success()->mutable_request_delete_range()->set_key(key_);
  send_request("/etcdserverpb.KV/Txn", txn);
}

void Contender::succeed(const pb::ResponseHeader& header) {
  if (is_lock_) {
    v3lockpb::LockResponse response;
    *response.mutable_header() = header;
    response.set_key(key_);
    finish(response);
    return;
  }
  v3electionpb::CampaignResponse response;
  *response.mutable_header() = header;
  v3electionpb::LeaderKey& leader = *response.mutable_leader();
  leader.set_name(name_);
  leader.set_key(key_);
  leader.set_rev(revision_);
  leader.set_lease(lease_);
  finish(response);
}

}  // namespace quorate::etcd
