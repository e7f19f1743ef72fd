#pragma once
// The store's users and roles, and the permission check for each command. The rules are etcd's.
//
// Owned by the store.

#include <cstdint>
#include <set>
#include <utility>

#include "etcd/store/apply_task.h"
#include "etcd/store/lease_table.h"
#include "etcd/store/loaded_state.h"
#include "etcd/store/records/write_buffer.h"

namespace quorate::etcd::store {

class AuthStore {
 public:
  AuthStore(WriteBuffer& write_buffer, const LeaseTable& leases, StoreObserver& observer)
      : write_buffer_(write_buffer), leases_(leases), observer_(observer) {}
  void adopt(LoadedState& loaded) { auth_ = std::move(loaded.auth); }
  [[nodiscard]] const auth::AuthState& state() const { return auth_; }

  /// Applies a command of the Auth service.
  void apply(ApplyTask& task);
  /// Returns `none` if the caller has permission to run this command.
  [[nodiscard]] Failure check(const ApplyTask& task) const;
  /// See the methods of the same name in Store.
  [[nodiscard]] Failure check_permission(const auth::Caller& caller, CommandKind kind, ByteView request) const;
  [[nodiscard]] Failure may_use_lease(const auth::Caller& caller, std::int64_t lease, auth::Access access) const;

 private:
  /// A transaction checks each lease once, because a check may visit all keys of the lease.
  using CheckedLeases = std::set<std::int64_t>;

  [[nodiscard]] Failure may_use_keys_of(const auth::Caller& caller, std::int64_t lease, auth::Access access) const;
  [[nodiscard]] Failure may_put(const auth::Caller& caller, const wire::PutRequest& request) const;
  [[nodiscard]] Failure may_delete(const auth::Caller& caller, const wire::DeleteRangeRequest& request) const;
  [[nodiscard]] Failure may_run(const auth::Caller& caller, const wire::TxnRequest& txn, CheckedLeases& checked) const;
  [[nodiscard]] Failure may_run(const auth::Caller& caller, wire::RequestOp op, CheckedLeases& checked) const;
  void assign_token(ApplyTask& task, const auth::Request& request);

  WriteBuffer& write_buffer_;
  const LeaseTable& leases_;
  StoreObserver& observer_;
  auth::AuthState auth_;
};

}  // namespace quorate::etcd::store
