#include "etcd/store/users.h"

#include <optional>
#include <string>
#include <vector>

namespace quorate::kv {

using auth::Access;
using auth::Caller;

// ---- the Auth service's commands --------------------------------------------------------------------------------

void Users::execute(Task& task) {
  const ByteView bytes = task.command.request;
  const std::optional<auth::Request> request = bytes.empty() ? std::nullopt : auth::read_request(bytes.substr(1));
  if (!request) {
    task.reply.failure = Failure::malformed;
    return;
  }
  const auto operation = static_cast<auth::Operation>(bytes.front());
  if (operation == auth::Operation::authenticate) {
    give_token(task, *request);
    return;
  }
  std::vector<auth::ChangedRecord> changed;
  task.reply.failure = failure_of(auth_.execute(operation, *request, changed));
  for (const auth::ChangedRecord& record : changed) {
    const Buffer key = journal_.keys().auth(record.kind, record.name);
    record.value ? journal_.put(task.id.index, key, *record.value) : journal_.erase(task.id.index, key);
  }
  if (!changed.empty()) {
    const bool ends_tokens =
        operation == auth::Operation::user_delete || operation == auth::Operation::user_change_password;
    observer_.on_auth_changed(ends_tokens ? ByteView(request->name) : ByteView());
  }
}

/// The log index in the token makes it unique. It also tells other nodes which entry they must execute before they know
/// the token.
void Users::give_token(Task& task, const auth::Request& request) {
  const auth::Refusal refusal = auth_.check_operation(task.command.caller, auth::Operation::authenticate, request);
  task.reply.failure = failure_of(refusal);
  if (refusal == auth::Refusal::none) {
    const std::string token = request.token + "." + std::to_string(task.id.index.value());
    task.reply.body = auth::token_reply(token);
    observer_.on_token(request.name, token, task.command.header.time);
  }
}

// ---- rights -----------------------------------------------------------------------------------------------------

Failure Users::check(const Task& task) const {
  const bool is_expiry = task.kind() == CommandKind::lease_revoke && !expired_in(task.command.header).is_none();
  return !auth_.is_enabled() || is_expiry ? Failure::none
                                          : may_execute(task.command.caller, task.kind(), task.command.request);
}

/// A malformed request passes this check. Its execution then reports the error.
Failure Users::may_execute(const Caller& caller, CommandKind kind, ByteView request) const {
  switch (kind) {
    case CommandKind::put: {
      codec::PutRequest put;
      return codec::read_request(request, put) ? may_put(caller, put) : Failure::none;
    }
    case CommandKind::delete_range: {
      codec::DeleteRangeRequest deletion;
      return codec::read_request(request, deletion) ? may_delete(caller, deletion) : Failure::none;
    }
    case CommandKind::txn: {
      codec::TxnRequest txn;
      return codec::read_request(request, txn) ? may_run(caller, txn) : Failure::none;
    }
    case CommandKind::compact:
    case CommandKind::alarm: return failure_of(auth_.check_root(caller));
    case CommandKind::lease_grant: return failure_of(auth_.check_user(caller));
    case CommandKind::lease_revoke: {
      codec::LeaseRevokeRequest revocation;
      const auth::Refusal refusal = auth_.check_user(caller);
      return refusal != auth::Refusal::none             ? failure_of(refusal)
             : codec::read_request(request, revocation) ? may_use_lease(caller, revocation.id, Access::write)
                                                        : Failure::none;
    }
    case CommandKind::auth: {
      const std::optional<auth::Request> read = request.empty() ? std::nullopt : auth::read_request(request.substr(1));
      return read ? failure_of(auth_.check_operation(caller, static_cast<auth::Operation>(request.front()), *read))
                  : Failure::none;
    }
    case CommandKind::publish_member:  // only nodes make these
    case CommandKind::raise_version:
    case CommandKind::next_version_mark:
    case CommandKind::as_caller: break;
  }
  return Failure::none;
}

Failure Users::may_use_lease(const Caller& caller, std::int64_t lease, Access access) const {
  if (auth_.check_root(caller) == auth::Refusal::none) {
    return Failure::none;
  }
  // Usually one permission covers all keys. Then each put and each renewal need not look at them one by one.
  const KeyEntry* first = leases_.first_key(lease);
  if (first == nullptr || auth_.check_range(caller, first->key(), std::string(leases_.last_key(lease)->key()) + '\0',
                                            access) == auth::Refusal::none) {
    return Failure::none;
  }
  for (const KeyEntry* entry : leases_.keys(lease)) {
    if (const auth::Refusal refusal = auth_.check_range(caller, entry->key(), {}, access);
        refusal != auth::Refusal::none) {
      return failure_of(refusal);
    }
  }
  return Failure::none;
}

/// A user who cannot revoke a lease must not attach a key to it either.
Failure Users::may_put(const Caller& caller, const codec::PutRequest& request) const {
  auth::Refusal refusal = auth_.check_range(caller, request.key, {}, Access::write);
  if (refusal == auth::Refusal::none && request.lease != 0) {
    if (const Failure failure = may_use_lease(caller, request.lease, Access::write); failure != Failure::none) {
      return failure;
    }
  }
  if (refusal == auth::Refusal::none && request.prev_kv) {
    refusal = auth_.check_range(caller, request.key, {}, Access::read);
  }
  return failure_of(refusal);
}

Failure Users::may_delete(const Caller& caller, const codec::DeleteRangeRequest& request) const {
  auth::Refusal refusal = auth_.check_range(caller, request.key, request.range_end, Access::write);
  if (refusal == auth::Refusal::none && request.prev_kv) {
    refusal = auth_.check_range(caller, request.key, request.range_end, Access::read);
  }
  return failure_of(refusal);
}

/// Checks the rights for both branches, as etcd does.
Failure Users::may_run(const Caller& caller, const codec::TxnRequest& txn) const {
  codec::CompareRequest compare;
  for (codec::TxnFields compares = txn.compares(); compares.next(compare);) {
    if (const auth::Refusal refusal = auth_.check_range(caller, compare.key, compare.range_end, Access::read);
        refusal != auth::Refusal::none) {
      return failure_of(refusal);
    }
  }
  for (const bool branch : {true, false}) {
    codec::RequestOp op;
    for (codec::TxnFields ops = txn.branch(branch); ops.next(op);) {
      if (const Failure failure = may_run(caller, op); failure != Failure::none) {
        return failure;
      }
    }
  }
  return Failure::none;
}

Failure Users::may_run(const Caller& caller, const codec::RequestOp& op) const {
  switch (op.kind) {
    case codec::RequestOp::Kind::range:
      return failure_of(auth_.check_range(caller, op.range.key, op.range.range_end, Access::read));
    case codec::RequestOp::Kind::put: return may_put(caller, op.put);
    case codec::RequestOp::Kind::delete_range: return may_delete(caller, op.delete_range);
    case codec::RequestOp::Kind::txn: return may_run(caller, op.txn);
    case codec::RequestOp::Kind::none: break;
  }
  return Failure::none;
}

}  // namespace quorate::kv
