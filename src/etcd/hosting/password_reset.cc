#include "etcd/hosting/password_reset.h"

#include <chrono>
#include <string>
#include <utility>

#include "etcd/auth/auth_state.h"

namespace quorate::etcd {
namespace {

constexpr Duration kResetPollInterval = std::chrono::milliseconds(500);

}  // namespace

PasswordReset::PasswordReset(const server::ServiceContext& context, KvService& service)
    : context_(context),
      service_(service),
      files_(context.member.data_dir),
      timer_(*context.resources.loop, Callback<>::to<&PasswordReset::poll>(this)) {
  timer_.arm(context_.resources.loop->now());
}

PasswordReset::~PasswordReset() {
  if (request_) {
    service_.abandon(ticket_);
    finish({AuditResult::unknown, kStopped.text});
  }
}

void PasswordReset::poll(std::uint64_t) {
  const Instant now = context_.resources.loop->now();
  timer_.arm(now + kResetPollInterval);
  if (request_) {
    return;
  }
  Result<std::optional<ResetRequest>> taken = files_.take_request();
  if (!taken) {
    audit({AuditResult::denied, taken.error().text});
    return;
  }
  request_ = std::move(*taken);
  if (!request_) {
    return;
  }
  if (request_->incarnation != context_.resources.directory->incarnation()) {
    finish({AuditResult::failure, "the member has restarted since the request"});
    return;
  }
  deadline_ = now + kResetTimeout;
  ticket_ = service_.barrier_read(deadline_, service::ResponseCallback::to<&PasswordReset::on_read_index>(this));
}

void PasswordReset::on_read_index(std::uint64_t, const service::Response& round) {
  const auth::User* const root = service_.store().auth().find_user(auth::kRoot);
  if (round.outcome != service::Outcome::ok) {
    finish({AuditResult::failure, "the member reaches no quorum"});
  } else if (root == nullptr) {
    finish({AuditResult::failure, "there is no user root, so authentication is disabled"});
  } else if (root->no_password) {
    finish({AuditResult::failure, "root has no password, and logs in with a certificate whose common name is root"});
  } else {
    auth::Request change;
    change.name = auth::kRoot;
    change.password = request_->password_hash;
    ticket_ = service_.auth(auth::Operation::user_change_password, change, Client::node(deadline_),
                            service::ResponseCallback::to<&PasswordReset::on_applied>(this));
  }
}

void PasswordReset::on_applied(std::uint64_t, const service::Response& response) {
  if (response.outcome == service::Outcome::ok) {
    finish({.revision = response.revision});
    return;
  }
  const bool may_take_effect = response.may_be_appended && response.outcome != service::Outcome::failed;
  finish({may_take_effect ? AuditResult::unknown : AuditResult::failure,
          status_of(response.outcome, response.failure.as<store::Failure>()).text});
}

void PasswordReset::finish(const AuditResult& result) {
  audit(result);
  ResetResult response{.id = request_->id};
  if (result.verdict != AuditResult::success) {
    response.error = std::string(result.error) +
                     (result.is_refusal() ? "; nothing was changed" : "; the password may have been changed");
  }
  if (const Status written = files_.respond(response); !written) {
    context_.log.warn("cannot report the result of a password reset", {{"error", written.error().text}});
  }
  request_.reset();
}

/// Without --audit-log-output, the record goes to the server log.
void PasswordReset::audit(const AuditResult& result) {
  json::Object head;
  if (request_) {
    head.number("uid", request_->uid);
  }
  head.text("operation", "ResetRootPassword").text("target_user", auth::kRoot);
  context_.audit_log.write(
      result.verdict == AuditResult::denied ? service::AuditKind::refusal : service::AuditKind::effect,
      audit_record(std::move(head), {}, result));
}

}  // namespace quorate::etcd
