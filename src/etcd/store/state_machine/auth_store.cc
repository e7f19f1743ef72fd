#include "etcd/store/state_machine/auth_store.h"

#include <optional>
#include <string>
#include <vector>

namespace quorate::etcd::store {

using auth::Access;
using auth::Caller;

// ---- the Auth service's commands --------------------------------------------------------------------------------

void AuthStore::apply(ApplyTask& task) {
  const ByteView bytes = task.command.request;
  const std::optional<auth::Request> request = bytes.empty() ? std::nullopt : auth::read_request(bytes.substr(1));
  if (!request) {
    task.reply.failure = Failure::malformed;
    return;
  }
  const auto operation = static_cast<auth::Operation>(bytes.front());
  if (operation == auth::Operation::authenticate) {
    assign_token(task, *request);
    return;
  }
  std::vector<auth::ChangedRecord> changed;
  task.reply.failure = failure_of(auth_.apply(operation, *request, changed));
  for (const auth::ChangedRecord& record : changed) {
    const Buffer key = write_buffer_.keys().auth(record.kind, record.name);
    record.value ? write_buffer_.put(task.id.index, key, *record.value) : write_buffer_.erase(task.id.index, key);
  }
  if (!changed.empty()) {
    const bool invalidates_tokens =
        operation == auth::Operation::user_delete || operation == auth::Operation::user_change_password;
    observer_.on_auth_changed(invalidates_tokens ? ByteView(request->name) : ByteView());
  }
}

/// Completes a new token by appending the log index, which makes the token unique. The index also tells other nodes
/// which entry they must apply before they can validate the token.
void AuthStore::assign_token(ApplyTask& task, const auth::Request& request) {
  const auth::AuthError auth_error = auth_.check_operation(task.command.caller, auth::Operation::authenticate, request);
  task.reply.failure = failure_of(auth_error);
  if (auth_error == auth::AuthError::none) {
    const std::string token = request.token + "." + std::to_string(task.id.index.value());
    task.reply.body = auth::token_reply(token);
    observer_.on_token(request.name, token, task.command.header.time);
  }
}

// ---- permissions ------------------------------------------------------------------------------------------------

Failure AuthStore::check(const ApplyTask& task) const {
  const bool is_expiry = task.kind() == CommandKind::lease_revoke && !expired_in(task.command.header).is_none();
  if (!auth_.is_enabled() || is_expiry) {
    return Failure::none;
  }
  const Caller& caller = task.command.caller;
  if (wire::LeaseRevokeRequest revocation; task.revoke_rules != RevokeRules::own &&
                                           task.kind() == CommandKind::lease_revoke &&
                                           wire::read_request(task.command.request, revocation)) {
    return task.revoke_rules == RevokeRules::old_etcd ? may_use_keys_of(caller, revocation.id, Access::write)
                                                      : may_use_lease(caller, revocation.id, Access::write);
  }
  return check_permission(caller, task.kind(), task.command.request);
}

/// Checks that the caller may run the request. A malformed request passes, and is rejected later when it is applied.
Failure AuthStore::check_permission(const Caller& caller, CommandKind kind, ByteView request) const {
  switch (kind) {
    case CommandKind::put: {
      wire::PutRequest put;
      return wire::read_request(request, put) ? may_put(caller, put) : Failure::none;
    }
    case CommandKind::delete_range: {
      wire::DeleteRangeRequest deletion;
      return wire::read_request(request, deletion) ? may_delete(caller, deletion) : Failure::none;
    }
    case CommandKind::txn: {
      wire::TxnRequest txn;
      CheckedLeases checked;
      return wire::read_request(request, txn) ? may_run(caller, txn, checked) : Failure::none;
    }
    case CommandKind::compact:
    case CommandKind::alarm: return failure_of(auth_.check_root(caller));
    case CommandKind::lease_grant: return failure_of(auth_.check_user(caller));
    case CommandKind::lease_revoke: {
      wire::LeaseRevokeRequest revocation;
      const auth::AuthError auth_error = auth_.check_user(caller);
      if (auth_error != auth::AuthError::none) {
        return failure_of(auth_error);
      }
      if (wire::read_request(request, revocation)) {
        return may_use_lease(caller, revocation.id, Access::write);
      }
      return Failure::none;
    }
    case CommandKind::auth: {
      const std::optional<auth::Request> read = request.empty() ? std::nullopt : auth::read_request(request.substr(1));
      return read ? failure_of(auth_.check_operation(caller, static_cast<auth::Operation>(request.front()), *read))
                  : Failure::none;
    }
    case CommandKind::publish_member:  // only nodes propose these commands, so they need no check
    case CommandKind::standby:
    case CommandKind::lease_checkpoint:
    case CommandKind::raise_version:
    case CommandKind::as_caller: break;
  }
  return Failure::none;
}

Failure AuthStore::may_use_lease(const Caller& caller, std::int64_t lease, Access access) const {
  return auth_.check_root(caller) == auth::AuthError::none ? Failure::none : may_use_keys_of(caller, lease, access);
}

Failure AuthStore::may_use_keys_of(const Caller& caller, std::int64_t lease, Access access) const {
  // Fast path: usually a single permission covers all keys of the lease, so they need not be checked one by one.
  const KeyEntry* first = leases_.first_key(lease);
  if (first == nullptr || auth_.check_range(caller, first->key(), std::string(leases_.last_key(lease)->key()) + '\0',
                                            access) == auth::AuthError::none) {
    return Failure::none;
  }
  for (const KeyEntry* entry : leases_.keys(lease)) {
    if (const auth::AuthError auth_error = auth_.check_range(caller, entry->key(), {}, access);
        auth_error != auth::AuthError::none) {
      return failure_of(auth_error);
    }
  }
  return Failure::none;
}

/// Checks the permissions for a put. Attaching the key to a lease also requires the permission to revoke that lease.
Failure AuthStore::may_put(const Caller& caller, const wire::PutRequest& request) const {
  auth::AuthError auth_error = auth_.check_range(caller, request.key, {}, Access::write);
  if (auth_error == auth::AuthError::none && request.lease != 0) {
    if (const Failure failure = may_use_lease(caller, request.lease, Access::write); failure != Failure::none) {
      return failure;
    }
  }
  if (auth_error == auth::AuthError::none && request.prev_kv) {
    auth_error = auth_.check_range(caller, request.key, {}, Access::read);
  }
  return failure_of(auth_error);
}

Failure AuthStore::may_delete(const Caller& caller, const wire::DeleteRangeRequest& request) const {
  auth::AuthError auth_error = auth_.check_range(caller, request.key, request.range_end, Access::write);
  if (auth_error == auth::AuthError::none && request.prev_kv) {
    auth_error = auth_.check_range(caller, request.key, request.range_end, Access::read);
  }
  return failure_of(auth_error);
}

/// Checks the permissions for both branches, as etcd does.
Failure AuthStore::may_run(const Caller& caller, const wire::TxnRequest& txn, CheckedLeases& checked) const {
  wire::CompareRequest compare;
  for (wire::TxnFields compares = txn.compares(); compares.next(compare);) {
    if (const auth::AuthError auth_error = auth_.check_range(caller, compare.key, compare.range_end, Access::read);
        auth_error != auth::AuthError::none) {
      return failure_of(auth_error);
    }
  }
  for (const bool branch : {true, false}) {
    wire::RequestOp op;
    for (wire::TxnFields ops = txn.branch(branch); ops.next(op);) {
      if (const Failure failure = may_run(caller, op, checked); failure != Failure::none) {
        return failure;
      }
    }
  }
  return Failure::none;
}

Failure AuthStore::may_run(const Caller& caller, wire::RequestOp op, CheckedLeases& checked) const {
  switch (op.kind) {
    case wire::RequestOp::Kind::range:
      return failure_of(auth_.check_range(caller, op.range.key, op.range.range_end, Access::read));
    case wire::RequestOp::Kind::put:
      if (op.put.lease != 0 && !checked.insert(op.put.lease).second) {
        op.put.lease = 0;
      }
      return may_put(caller, op.put);
    case wire::RequestOp::Kind::delete_range: return may_delete(caller, op.delete_range);
    case wire::RequestOp::Kind::txn: return may_run(caller, op.txn, checked);
    case wire::RequestOp::Kind::none: break;
  }
  return Failure::none;
}

}  // namespace quorate::etcd::store
