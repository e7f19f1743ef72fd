#pragma once
// Users and roles as a part of the store, and the rights that each command needs. The rules are etcd's.
//
// Owned by the store.

#include <cstdint>
#include <utility>

#include "etcd/store/image.h"
#include "etcd/store/lease_table.h"
#include "etcd/store/records/journal.h"
#include "etcd/store/task.h"

namespace quorate::kv {

class Users {
 public:
  Users(Journal& journal, const LeaseTable& leases, StoreObserver& observer)
      : journal_(journal), leases_(leases), observer_(observer) {}
  void adopt(Image& image) { auth_ = std::move(image.auth); }
  [[nodiscard]] const auth::AuthState& state() const { return auth_; }

  /// Executes a command of the Auth service.
  void execute(Task& task);
  /// `none` if the caller of this command may execute it.
  [[nodiscard]] Failure check(const Task& task) const;
  /// See Store.
  [[nodiscard]] Failure may_execute(const auth::Caller& caller, CommandKind kind, ByteView request) const;
  [[nodiscard]] Failure may_use_lease(const auth::Caller& caller, std::int64_t lease, auth::Access access) const;

 private:
  [[nodiscard]] Failure may_put(const auth::Caller& caller, const codec::PutRequest& request) const;
  [[nodiscard]] Failure may_delete(const auth::Caller& caller, const codec::DeleteRangeRequest& request) const;
  [[nodiscard]] Failure may_run(const auth::Caller& caller, const codec::TxnRequest& txn) const;
  [[nodiscard]] Failure may_run(const auth::Caller& caller, const codec::RequestOp& op) const;
  void give_token(Task& task, const auth::Request& request);

  Journal& journal_;
  const LeaseTable& leases_;
  StoreObserver& observer_;
  auth::AuthState auth_;
};

}  // namespace quorate::kv
