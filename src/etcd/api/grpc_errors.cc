#include "etcd/api/grpc_errors.h"

#include <array>

#include "base/assert.h"

namespace quorate::etcd {

using rpc::Code;

RpcStatus status_of(auth::AuthError auth_error) {
  using auth::AuthError;
  switch (auth_error) {
    case AuthError::none: return {};
    case AuthError::root_user_missing: return {Code::failed_precondition, "etcdserver: root user does not exist"};
    case AuthError::root_role_missing:
      return {Code::failed_precondition, "etcdserver: root user does not have root role"};
    case AuthError::user_exists: return {Code::failed_precondition, "etcdserver: user name already exists"};
    case AuthError::user_name_empty: return {Code::invalid_argument, "etcdserver: user name is empty"};
    case AuthError::user_not_found: return {Code::failed_precondition, "etcdserver: user name not found"};
    case AuthError::role_exists: return {Code::failed_precondition, "etcdserver: role name already exists"};
    case AuthError::role_not_found: return {Code::failed_precondition, "etcdserver: role name not found"};
    case AuthError::role_name_empty: return {Code::invalid_argument, "etcdserver: role name is empty"};
    case AuthError::authentication_failed:
      return {Code::invalid_argument, "etcdserver: authentication failed, invalid user ID or password"};
    case AuthError::no_password_user:
      return {Code::unknown, "auth: authentication failed, password was given for no password user"};
    case AuthError::permission_not_given: return {Code::invalid_argument, "etcdserver: permission not given"};
    case AuthError::role_not_granted: return {Code::failed_precondition, "etcdserver: role is not granted to the user"};
    case AuthError::permission_not_granted:
      return {Code::failed_precondition, "etcdserver: permission is not granted to the role"};
    case AuthError::not_enabled: return {Code::failed_precondition, "etcdserver: authentication is not enabled"};
    case AuthError::invalid_management: return {Code::invalid_argument, "etcdserver: invalid auth management"};
    case AuthError::malformed: return kMalformed;
    case AuthError::members_too_old:
      return {Code::failed_precondition, "quorate: the cluster version does not allow this request yet"};
    case AuthError::password_too_long: return {Code::unknown, "bcrypt: password length exceeds 72 bytes"};
    case AuthError::permission_denied: return {Code::permission_denied, "etcdserver: permission denied"};
    case AuthError::old_revision: return {Code::invalid_argument, "etcdserver: revision of auth store is old"};
    case AuthError::invalid_token: return {Code::unauthenticated, "etcdserver: invalid auth token"};
  }
  QUORATE_UNREACHABLE("an auth error without a status", auth_error);
}

RpcStatus status_of(store::Failure failure) {
  if (const auth::AuthError auth_error = store::auth_error_of(failure); auth_error != auth::AuthError::none) {
    return status_of(auth_error);
  }
  switch (failure) {
    case store::Failure::none: return {};
    case store::Failure::empty_key: return {Code::invalid_argument, "etcdserver: key is not provided"};
    case store::Failure::key_not_found: return {Code::invalid_argument, "etcdserver: key not found"};
    case store::Failure::value_provided: return {Code::invalid_argument, "etcdserver: value is provided"};
    case store::Failure::lease_provided: return {Code::invalid_argument, "etcdserver: lease is provided"};
    case store::Failure::too_many_ops:
      return {Code::invalid_argument, "etcdserver: too many operations in txn request"};
    case store::Failure::duplicate_key:
      return {Code::invalid_argument, "etcdserver: duplicate key given in txn request"};
    case store::Failure::invalid_sort_option: return {Code::invalid_argument, "etcdserver: invalid sort option"};
    case store::Failure::compacted:
      return {Code::out_of_range, "etcdserver: mvcc: required revision has been compacted"};
    case store::Failure::future_revision:
      return {Code::out_of_range, "etcdserver: mvcc: required revision is a future revision"};
    case store::Failure::no_space: return {Code::resource_exhausted, "etcdserver: mvcc: database space exceeded"};
    case store::Failure::lease_not_found: return {Code::not_found, "etcdserver: requested lease not found"};
    case store::Failure::lease_exists: return {Code::failed_precondition, "etcdserver: lease already exists"};
    case store::Failure::lease_ttl_too_large: return {Code::out_of_range, "etcdserver: too large lease TTL"};
    case store::Failure::malformed: return kMalformed;
    case store::Failure::member_not_found: return {Code::not_found, "etcdserver: member not found"};
    case store::Failure::too_much_work:
      return {Code::invalid_argument,
              "etcdserver: too many operations in txn request: its comparisons exceed the leader's --max-command-work"};
    case store::Failure::too_many_bytes:
      return {Code::invalid_argument,
              "etcdserver: request is too large: its ignore_value puts exceed the leader's --max-command-bytes"};
    case store::Failure::read_too_large:
      return {Code::resource_exhausted,
              "quorate: this read needs more memory than --max-client-memory-bytes; read fewer keys at a time"};
    case store::Failure::reply_dropped:
      return {Code::resource_exhausted,
              "quorate: the write has taken effect, but its response exceeds --max-client-memory-bytes or "
              "--max-command-work"};
    case store::Failure::standby:
      return {Code::failed_precondition,
              "quorate: this cluster is a standby of etcd, and serves only serializable reads and watches"};
  }
  QUORATE_UNREACHABLE("a failure without a status", failure);
}

RpcStatus status_of(service::Outcome outcome, store::Failure failure) {
  using service::Outcome;
  switch (outcome) {
    case Outcome::ok: return {};
    case Outcome::failed: return status_of(failure);
    case Outcome::no_leader: return kNoLeader;
    case Outcome::leader_changed: return {Code::unavailable, "etcdserver: leader changed"};
    case Outcome::timed_out: return {Code::unavailable, "etcdserver: request timed out"};
    case Outcome::timed_out_leader_lost:
      return {Code::unavailable, "etcdserver: request timed out, possibly due to previous leader failure"};
    case Outcome::timed_out_connection:
      return {Code::unavailable, "etcdserver: request timed out, possibly due to connection lost"};
    case Outcome::too_many_requests: return kTooManyRequests;
    case Outcome::request_too_large: return {Code::invalid_argument, "etcdserver: request is too large"};
    case Outcome::no_space: return status_of(store::Failure::no_space);
    case Outcome::corrupt: return {Code::data_loss, "etcdserver: corrupt cluster"};
    case Outcome::not_leader: return {Code::failed_precondition, "etcdserver: not leader"};
    case Outcome::bad_transferee: return {Code::failed_precondition, "etcdserver: bad leader transferee"};
    case Outcome::timed_out_transfer:
      return {Code::unknown, "etcdserver: request timed out, leader transfer took too long"};
    case Outcome::stopped: return kStopped;
    case Outcome::bad_member_change: return {Code::invalid_argument, "quorate: this membership change is not possible"};
    case Outcome::member_not_found: return status_of(store::Failure::member_not_found);
    case Outcome::peer_url_exists: return {Code::failed_precondition, "etcdserver: Peer URLs already exists"};
    case Outcome::too_many_members: return {Code::failed_precondition, "quorate: a cluster has at most 128 members"};
    case Outcome::too_many_learners:
      return {Code::failed_precondition, "etcdserver: too many learner members in cluster"};
    case Outcome::not_enough_started:
      return {Code::failed_precondition, "etcdserver: re-configuration failed due to not enough started members"};
    case Outcome::unhealthy_cluster: return {Code::unavailable, "etcdserver: unhealthy cluster"};
    case Outcome::not_a_learner: return {Code::failed_precondition, "etcdserver: can only promote a learner member"};
    case Outcome::learner_not_ready:
      return {Code::failed_precondition, "etcdserver: can only promote a learner member which is in sync with leader"};
    case Outcome::quorums_do_not_fit:
      return {Code::failed_precondition,
              "quorate: the quorum sizes that the cluster was bootstrapped with (--phase-1-quorum, --phase-2-quorum) "
              "do not allow this number of voters: each must be at most the number of voters, and their sum must be "
              "greater"};
    case Outcome::waits_for_leader: return kWaitsForLeader;
    case Outcome::catching_up: return kCatchingUp;
    case Outcome::member_is_needed: return {Code::failed_precondition, "quorate: this member cannot leave now"};
  }
  QUORATE_UNREACHABLE("an outcome without a status", outcome);
}

std::string_view name_of(Code code) {
  constexpr std::array<std::string_view, 17> kNames = {
      "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
      "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
      "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
      "DataLoss", "Unauthenticated"};
  return kNames[static_cast<std::size_t>(code)];
}

}  // namespace quorate::etcd
