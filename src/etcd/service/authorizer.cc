#include "etcd/service/authorizer.h"

#include <utility>

#include "base/injected_bug.h"
#include "etcd/service/lease_messages.h"

namespace quorate::service {
namespace {

/// `answer`, or the refusal in its place.
Answer unless_refused(auth::Refusal refusal, Answer answer = {}) {
  return refusal == auth::Refusal::none ? std::move(answer)
                                        : Answer{.outcome = Outcome::failed, .failure = kv::failure_of(refusal)};
}

}  // namespace

// ---- this member's own state ----------------------------------------------------------------------------------

Answer Authorizer::check_rights(Subject subject, const Client& client) const {
  const auth::AuthState& state = service_.store().auth();
  return unless_refused(subject == Subject::maintenance ? state.check_root(client.caller())
                                                        : state.check_user(client.caller()));
}

Answer Authorizer::check(Subject subject, const Client& client) const {
  Answer answer = check_rights(subject, client);
  const Outcome state = service_.catch_up_state();
  const bool is_survivor = state == Outcome::waits_for_leader && !service_.store().applied().is_none() &&
                           (subject == Subject::members || subject == Subject::maintenance);
  if (answer.outcome == Outcome::ok && !is_survivor) {
    answer.outcome = state;
  }
  return answer;
}

bool Authorizer::must_wait(Subject subject) const {
  return subject == Subject::newest_members || service_.catch_up_state() != Outcome::ok;
}

Ticket Authorizer::admit(Subject subject, const Client& client, AnswerTo to) {
  const Ticket number = add({.client = client, .to = to, .subject = subject});
  const AnswerTo go_on = AnswerTo::to<&Authorizer::on_state>(this, number);
  calls_.at(number).ticket = subject == Subject::newest_members ? service_.barrier_read(client.deadline, go_on)
                                                                : service_.await_catch_up(client.deadline, go_on);
  return number;
}

Ticket Authorizer::back_up(const Client& client, Callback<group::PinnedRecords> pinned, AnswerTo refused) {
  const bool is_allowed =
      !must_wait(Subject::maintenance) && check(Subject::maintenance, client).outcome == Outcome::ok;
  const Ticket number =
      is_allowed ? add({.client = client, .to = refused}) : admit(Subject::maintenance, client, refused);
  Call& call = calls_.at(number);
  call.pinned = pinned;
  if (QUORATE_INJECTED_BUG(backup_checked_on_old_state) &&
      check_rights(Subject::maintenance, client).outcome == Outcome::ok) {
    call.client = Client::node(client.deadline);
  }
  if (is_allowed) {
    service_.pin_records(Callback<group::PinnedRecords>::to<&Authorizer::on_pinned>(this, number));
  }
  return number;
}

void Authorizer::on_state(Ticket number, const Answer& waited) {
  Call& call = calls_.at(number);
  call.ticket = 0;
  const bool has_no_leader = waited.outcome == Outcome::waits_for_leader;
  Answer answer = waited.outcome == Outcome::ok || has_no_leader ? check(call.subject, call.client) : waited;
  if (answer.outcome == Outcome::ok && call.pinned) {
    service_.pin_records(Callback<group::PinnedRecords>::to<&Authorizer::on_pinned>(this, number));
    return;
  }
  answer.term = waited.term;
  answer.took = waited.took;
  finish(number, answer);
}

/// Checks the rights again, because the records may be newer than the state that allowed the backup. They are never
/// newer than the current state.
void Authorizer::on_pinned(Ticket number, group::PinnedRecords records) {
  const auto call = calls_.find(number);
  if (call == calls_.end()) {
    return;  // abandoned
  }
  if (const Answer answer = check_rights(Subject::maintenance, call->second.client); answer.outcome != Outcome::ok) {
    finish(number, answer);
    return;
  }
  calls_.extract(call).mapped().pinned(std::move(records));
}

// ---- changes --------------------------------------------------------------------------------------------------

Ticket Authorizer::change_members(MemberChange wanted, const Client& client, AnswerTo to) {
  if (QUORATE_INJECTED_BUG(members_checked_on_old_state) &&
      check_rights(Subject::maintenance, client).outcome == Outcome::ok) {
    return service_.change_members(std::move(wanted), client.deadline, to);
  }
  wanted.caller = auth::encode_caller(client.caller());
  return change(client, to, [this, wanted = std::move(wanted), deadline = client.deadline](AnswerTo done) {
    return service_.change_members(wanted, deadline, done);
  });
}

Ticket Authorizer::move_leader(NodeId transferee, const Client& client, AnswerTo to) {
  return change(client, to, [this, transferee, deadline = client.deadline](AnswerTo done) {
    return service_.move_leader(transferee, deadline, done);
  });
}

Ticket Authorizer::change(const Client& client, AnswerTo to, std::function<Ticket(AnswerTo)> begin) {
  const Ticket number = add({.client = client, .to = to, .change = std::move(begin)});
  calls_.at(number).ticket = service_.barrier_read(client.deadline, AnswerTo::to<&Authorizer::on_newest>(this, number));
  return number;
}

void Authorizer::on_newest(Ticket number, const Answer& round) {
  Call& call = calls_.at(number);
  Answer answer = round.outcome == Outcome::ok ? check_rights(Subject::maintenance, call.client) : round;
  if (answer.outcome == Outcome::ok) {
    call.ticket = call.change(AnswerTo::to<&Authorizer::finish>(this, number));
    return;
  }
  if (answer.outcome == Outcome::timed_out && service_.status().leader.is_none()) {
    answer.outcome = Outcome::no_leader;  // tells the client that nothing was changed
  }
  finish(number, answer);
}

// ---- leases ---------------------------------------------------------------------------------------------------

Ticket Authorizer::lease_time_to_live(Buffer request, const Client& client, AnswerTo to) {
  const Ticket number = add({.client = client, .to = to});
  AnswerTo then = AnswerTo::to<&Authorizer::on_lease>(this, number);
  // Very many keys would hold the leader's loop, and would not fit into a message between members.
  if (const std::optional<LeaseQuestion> question = read_lease_question(request.view());
      question && question->keys && service_.store().is_large_lease(question->id)) {
    request = encode_lease_question({.id = question->id});
    then = AnswerTo::to<&Authorizer::on_large_lease>(this, number);
  }
  calls_.at(number).ticket = service_.lease_time_to_live(std::move(request), client, then);
  return number;
}

/// This member adds the keys, and checks the rights on the state that it reads them from.
void Authorizer::on_large_lease(Ticket number, const Answer& times) {
  if (times.outcome != Outcome::ok) {
    finish(number, times);
    return;
  }
  Call& call = calls_.at(number);
  call.ticket = service_.lease_keys(times.body, call.client, AnswerTo::to<&Authorizer::finish>(this, number));
}

/// After a read round, this member's state is at least as new as the state that gave the answer.
void Authorizer::on_lease(Ticket number, const Answer& answer) {
  if (answer.outcome != Outcome::ok || keys_in_time_to_live_reply(answer.body.view()).empty()) {
    finish(number, answer);
    return;
  }
  Call& call = calls_.at(number);
  call.lease = answer;
  call.ticket =
      service_.barrier_read(call.client.deadline, AnswerTo::to<&Authorizer::on_lease_confirmed>(this, number));
}

void Authorizer::on_lease_confirmed(Ticket number, const Answer& round) {
  const Call& call = calls_.at(number);
  Answer answer = round.outcome == Outcome::ok ? call.lease : round;
  for (const ByteView key : keys_in_time_to_live_reply(call.lease.body.view())) {
    if (answer.outcome == Outcome::ok) {
      answer = unless_refused(service_.store().auth().check_range(call.client.caller(), key, {}, auth::Access::read),
                              std::move(answer));
    }
  }
  finish(number, answer);
}

// ---- begin and end of calls -----------------------------------------------------------------------------------

Ticket Authorizer::add(Call call) {
  calls_.emplace(next_ticket_, std::move(call));
  return next_ticket_++;
}

void Authorizer::finish(Ticket number, const Answer& answer) { calls_.extract(number).mapped().to(answer); }

void Authorizer::abandon(Ticket ticket) {
  if (ticket < kFirstTicket) {
    service_.abandon(ticket);
  } else if (const auto call = calls_.extract(ticket); call && call.mapped().ticket != 0) {
    service_.abandon(call.mapped().ticket);
  }
}

}  // namespace quorate::service
