#include "etcd/service/authorizer.h"

#include <utility>

#include "etcd/service/lease_messages.h"

namespace quorate::etcd {
namespace {

/// Returns `response`, or an error response if `auth_error` is set.
service::Response unless_refused(auth::AuthError auth_error, service::Response response = {}) {
  return auth_error == auth::AuthError::none
             ? std::move(response)
             : service::Response{.outcome = service::Outcome::failed, .failure = store::failure_of(auth_error)};
}

}  // namespace

// ---- this member's local state ---------------------------------------------------------------------------------

service::Response Authorizer::check_permissions(Subject subject, const Client& client) const {
  const auth::AuthState& state = service_.store().auth();
  if (subject == Subject::backup) {
    return unless_refused(state.check_backup(client.caller()));
  }
  return unless_refused(subject == Subject::maintenance ? state.check_root(client.caller())
                                                        : state.check_user(client.caller()));
}

service::Response Authorizer::check(Subject subject, const Client& client) const {
  service::Response response = check_permissions(subject, client);
  const service::Outcome state = service_.catch_up_state();
  const bool knows_users = !service_.store().applied().is_none() && !service_.store().has_unapplied_restriction();
  const bool is_local = subject == Subject::members || subject == Subject::maintenance || subject == Subject::backup;
  const bool is_survivor =
      state == service::Outcome::waits_for_leader && (subject == Subject::recovery || (is_local && knows_users));
  if (response.outcome == service::Outcome::ok && !is_survivor) {
    response.outcome = state;
  }
  return response;
}

bool Authorizer::must_wait(Subject subject) const {
  return subject == Subject::linearizable_members || service_.catch_up_state() != service::Outcome::ok;
}

Ticket Authorizer::authorize(Subject subject, const Client& client, service::ResponseCallback to) {
  const Ticket number = add({.client = client, .to = to, .subject = subject});
  const service::ResponseCallback go_on = service::ResponseCallback::to<&Authorizer::on_state>(this, number);
  calls_.at(number).ticket = subject == Subject::linearizable_members ? service_.barrier_read(client.deadline, go_on)
                                                                      : service_.await_catch_up(client.deadline, go_on);
  return number;
}

Ticket Authorizer::back_up(const Client& client, Callback<group::PinnedRecords> pinned,
                           service::ResponseCallback refused) {
  const bool is_allowed = !must_wait(Subject::backup) && check(Subject::backup, client).outcome == service::Outcome::ok;
  const Ticket number =
      is_allowed ? add({.client = client, .to = refused}) : authorize(Subject::backup, client, refused);
  Call& call = calls_.at(number);
  call.pinned = pinned;
  if (is_allowed) {
    service_.pin_records(Callback<group::PinnedRecords>::to<&Authorizer::on_pinned>(this, number));
  }
  return number;
}

void Authorizer::on_state(Ticket number, const service::Response& waited) {
  Call& call = calls_.at(number);
  call.ticket = 0;
  const bool has_no_leader = waited.outcome == service::Outcome::waits_for_leader;
  service::Response response =
      waited.outcome == service::Outcome::ok || has_no_leader ? check(call.subject, call.client) : waited;
  if (response.outcome == service::Outcome::ok && call.pinned) {
    service_.pin_records(Callback<group::PinnedRecords>::to<&Authorizer::on_pinned>(this, number));
    return;
  }
  response.term = waited.term;
  response.took = waited.took;
  finish(number, response);
}

/// Checks the permissions again: the pinned records may include writes made after the client lost its permission. The
/// current state is at least as new as the records, so checking against it is enough.
void Authorizer::on_pinned(Ticket number, group::PinnedRecords records) {
  const auto call = calls_.find(number);
  if (call == calls_.end()) {
    return;  // abandoned
  }
  if (const service::Response response = check_permissions(Subject::backup, call->second.client);
      response.outcome != service::Outcome::ok) {
    finish(number, response);
    return;
  }
  calls_.extract(call).mapped().pinned(std::move(records));
}

// ---- changes --------------------------------------------------------------------------------------------------

Ticket Authorizer::change_members(service::MemberChange wanted, const Client& client, service::ResponseCallback to) {
  wanted.caller = auth::encode_caller(client.caller());
  return change(client, to,
                [this, wanted = std::move(wanted), deadline = client.deadline](service::ResponseCallback done) {
                  return service_.change_members(wanted, deadline, done);
                });
}

Ticket Authorizer::move_leader(NodeId transferee, const Client& client, service::ResponseCallback to) {
  return change(client, to, [this, transferee, deadline = client.deadline](service::ResponseCallback done) {
    return service_.move_leader(transferee, deadline, done);
  });
}

Ticket Authorizer::change(const Client& client, service::ResponseCallback to,
                          std::function<Ticket(service::ResponseCallback)> begin) {
  const Ticket number = add({.client = client, .to = to, .change = std::move(begin)});
  calls_.at(number).ticket =
      service_.barrier_read(client.deadline, service::ResponseCallback::to<&Authorizer::on_read_index>(this, number));
  return number;
}

void Authorizer::on_read_index(Ticket number, const service::Response& round) {
  Call& call = calls_.at(number);
  service::Response response =
      round.outcome == service::Outcome::ok ? check_permissions(Subject::maintenance, call.client) : round;
  if (response.outcome == service::Outcome::ok) {
    call.ticket = call.change(service::ResponseCallback::to<&Authorizer::finish>(this, number));
    return;
  }
  if (response.outcome == service::Outcome::timed_out && service_.status().leader.is_none()) {
    response.outcome = service::Outcome::no_leader;  // lets the client know that nothing was changed
  }
  finish(number, response);
}

// ---- leases ---------------------------------------------------------------------------------------------------

Ticket Authorizer::lease_time_to_live(Buffer request, const Client& client, service::ResponseCallback to) {
  const Ticket number = add({.client = client, .to = to});
  service::ResponseCallback then = service::ResponseCallback::to<&Authorizer::on_lease>(this, number);
  // For a lease with very many keys, ask the leader only for the TTL, and add the keys locally afterwards. The key list
  // would block the leader's loop, and would not fit into a peer message.
  if (const std::optional<LeaseQuery> query = read_lease_query(request.view());
      query && query->keys && service_.store().is_large_lease(query->id)) {
    request = encode_lease_query({.id = query->id});
    then = service::ResponseCallback::to<&Authorizer::on_large_lease>(this, number);
  }
  calls_.at(number).ticket = service_.lease_time_to_live(std::move(request), client, then);
  return number;
}

/// Called with the leader's LeaseTimeToLive response for a lease with many keys. That response omits the keys. This
/// member adds them, and checks permissions against the same state that it reads them from.
void Authorizer::on_large_lease(Ticket number, const service::Response& times) {
  if (times.outcome != service::Outcome::ok) {
    finish(number, times);
    return;
  }
  Call& call = calls_.at(number);
  call.ticket =
      service_.lease_keys(times.body, call.client, service::ResponseCallback::to<&Authorizer::finish>(this, number));
}

/// Called with the leader's LeaseTimeToLive response. If it lists keys, a ReadIndex precedes the permission check, so
/// that this member's state is at least as new as the state that produced the response.
void Authorizer::on_lease(Ticket number, const service::Response& response) {
  if (response.outcome != service::Outcome::ok || keys_in_time_to_live_reply(response.body.view()).empty()) {
    finish(number, response);
    return;
  }
  Call& call = calls_.at(number);
  call.lease = response;
  call.ticket = service_.barrier_read(call.client.deadline,
                                      service::ResponseCallback::to<&Authorizer::on_lease_confirmed>(this, number));
}

void Authorizer::on_lease_confirmed(Ticket number, const service::Response& round) {
  const Call& call = calls_.at(number);
  service::Response response = round.outcome == service::Outcome::ok ? call.lease : round;
  for (const ByteView key : keys_in_time_to_live_reply(call.lease.body.view())) {
    if (response.outcome == service::Outcome::ok) {
      response = unless_refused(service_.store().auth().check_range(call.client.caller(), key, {}, auth::Access::read),
                                std::move(response));
    }
  }
  finish(number, response);
}

// ---- call lifecycle -------------------------------------------------------------------------------------------

Ticket Authorizer::add(Call call) {
  calls_.emplace(next_ticket_, std::move(call));
  return next_ticket_++;
}

void Authorizer::finish(Ticket number, const service::Response& response) {
  calls_.extract(number).mapped().to(response);
}

void Authorizer::abandon(Ticket ticket) {
  if (ticket < kFirstTicket) {
    service_.abandon(ticket);
  } else if (const auto call = calls_.extract(ticket); call && call.mapped().ticket != 0) {
    service_.abandon(call.mapped().ticket);
  }
}

}  // namespace quorate::etcd
