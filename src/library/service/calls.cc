#include "library/service/calls.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "library/state/group_number.h"

namespace quorate::library {
namespace {

/// The approximate memory overhead of a call: the promise, the callback and their slots.
constexpr std::size_t kCallBytes = 256;
constexpr int kTicksPerTimeout = 10;
/// A large command goes on for this many times GroupConfig::timeout after its last call.
constexpr int kTimeoutsToContinue = 6;
/// A large command that is probably still on its way is sent again only if its link seems slower than this.
constexpr std::size_t kSlowestLinkBytesPerSecond = 64U << 10;

}  // namespace

Calls::Calls(const GroupConfig& config, service::EngineContext& context, service::RequestEngine& engine,
             std::function<void(std::shared_ptr<Queries>)> run_queries)
    : config_(config),
      context_(context),
      engine_(engine),
      run_queries_(std::move(run_queries)),
      waiting_({.clock = context.clock,
                .loop = context.loop,
                .sweep_interval = std::min(config.timeout, context.config.election_timeout) / kTicksPerTimeout},
               Table::OnSweep::to<&Calls::on_sweep>(this)) {}

// ---- batches ------------------------------------------------------------------------------------------------

void Calls::submit(const Operation& operation, Done<std::string> done, Duration timeout) {
  const std::size_t bytes = kCallBytes + operation.command.size();
  if (!has_room(bytes)) {
    done(no_room());
    return;
  }
  if (const group::Admitted admitted = admit(operation); !admitted) {
    done(v1::Error{v1::ErrorCode::not_done, "the members of " + group_text(context_.group) + " have no space: the " +
                                                std::string(group::shortage_text(admitted.error().resource)) +
                                                "; the call had no effect"});
    return;
  }
  const Kind kind = operation.kind == Operation::Kind::command ? Kind::plain : Kind::repeatable;
  Open& open = open_[std::to_underlying(kind)];
  if (open.operations.size() + operation.command.size() > config_.max_entry_bytes) {
    close_batch(open);
  }
  open_batch(kind, bytes, timeout).replies->add(std::move(done));
  if (operation.session != 0 && operation.command.size() > config_.max_entry_bytes) {
    open.batch->large = {operation.session, operation.number};
  }
  write_operation(open.operations, operation);
  if (operation.session != 0) {
    note_session(*open.batch, operation.session);
  }
}

void Calls::query(std::unique_ptr<v1::detail::Query> query, ReadKind kind, Duration timeout) {
  if (has_room(kCallBytes)) {
    open_batch(needs_read_index(kind) ? Kind::linearizable : Kind::local, kCallBytes, timeout)
        .queries->add(std::move(query));
  } else {
    query->fail(no_room());
  }
}

/// A restarted member begins at its last snapshot, which may be older than what it has served before. So a local read
/// is linearizable until the member has caught up. The same holds while it is far behind, so that no reader keeps
/// seeing a frozen state (service/serving/serving_state.h).
bool Calls::needs_read_index(ReadKind kind) const {
  const bool may_go_back = !context_.serving().has_caught_up();
  if (kind == ReadKind::linearizable) {
    return true;
  }
  return kind == ReadKind::local && (may_go_back || context_.is_far_behind());
}

std::string Calls::timeout_reason(const Waiting& batch) const {
  if (batch.is_queued) {
    return ": its state machine is busy";
  }
  if (context_.is_far_behind()) {
    return ": this member does not serve: " + context_.serving().reason();
  }
  return context_.leadership.has_leader() ? "" : ": it has no leader";
}

group::Admitted Calls::admit(const Operation& operation) const {
  const bool is_command =
      operation.kind != Operation::Kind::open_session && operation.kind != Operation::Kind::close_session;
  if (!is_command || !context_.replica->has_pressure()) {
    return {};
  }
  const bool frees_space = config_.frees_space && config_.frees_space(number_of(context_.group), operation.command);
  return frees_space ? group::Admitted()
                     : context_.replica->admit_write(group::WriteKind::growth, operation.command.size());
}

bool Calls::has_room(std::size_t bytes) {
  if (waiting_.bytes() + bytes > config_.max_waiting_bytes) {
    forget_finished();
  }
  return waiting_.bytes() == 0 || waiting_.bytes() + bytes <= config_.max_waiting_bytes;
}

v1::Error Calls::no_room() const {
  return {v1::ErrorCode::not_done, "too many pending calls for " + group_text(context_.group) + ": the limit is " +
                                       std::to_string(config_.max_waiting_bytes) + " bytes"};
}

Calls::Callers& Calls::open_batch(Kind kind, std::size_t bytes, Duration timeout) {
  Open& open = open_[std::to_underlying(kind)];
  if (open.batch != nullptr && open.batch->timeout != timeout) {
    close_batch(open);
  }
  Waiting*& batch = open.batch;
  if (batch == nullptr) {
    const bool is_read = kind == Kind::linearizable || kind == Kind::local;
    Callers callers{.replies = is_read ? nullptr : std::make_shared<Replies>(),
                    .queries = is_read ? std::make_shared<Queries>() : nullptr};
    batch = waiting_.add({.kind = kind, .timeout = timeout}, context_.clock.now() + timeout, std::move(callers)).call;
    QUORATE_ASSERT(batch != nullptr, "the table has no limits of its own", context_.group);
    waiting_.sweep_at(batch->deadline);
    schedule_closing();
  }
  waiting_.add_bytes(*batch, bytes);
  return batch->to;
}

void Calls::close_batch(Open& open) {
  if (Waiting* batch = std::exchange(open.batch, nullptr); batch != nullptr) {
    batch->is_closed = true;
    if (batch->to.replies != nullptr) {
      batch->request = open.operations.take_buffer();
    }
    send(*batch);
  }
}

void Calls::schedule_closing() {
  if (!std::exchange(is_closing_scheduled_, true)) {
    context_.loop.defer(Callback<>::to<&Calls::close_batches>(this));
  }
}

/// A batch that has to wait stays open, so that a session sends all its waiting commands in one round trip.
void Calls::close_batches(std::uint64_t) {
  is_closing_scheduled_ = false;
  forget_finished();
  Waiting* const next = with_sessions_.empty() ? nullptr : &waiting_.at(*with_sessions_.begin());
  const bool is_unsent = next != nullptr && next->attempt == 0 && !next->may_be_logged;
  if (is_unsent && next->is_ordered && next->is_closed) {
    send(*next);
  }
  for (Open& open : open_) {
    if (open.batch != nullptr && !waits_for_earlier(*open.batch)) {
      close_batch(open);
    }
  }
}

// ---- the order within a session -----------------------------------------------------------------------------

void Calls::note_session(Waiting& batch, std::uint64_t session) {
  if (SessionUse& use = sessions_[session]; std::exchange(use.last_batch, batch.ticket) != batch.ticket) {
    batch.is_ordered |= ++use.batches > 1;
    batch.sessions.push_back(session);
    with_sessions_.insert(batch.ticket);
  }
}

bool Calls::waits_for_earlier(const Waiting& batch) const {
  return batch.is_ordered && *with_sessions_.begin() < batch.ticket;
}

bool Calls::forget_sessions(Waiting& batch) {
  for (const std::uint64_t session : std::exchange(batch.sessions, {})) {
    if (--sessions_.at(session).batches == 0) {
      sessions_.erase(session);
    }
  }
  return with_sessions_.erase(batch.ticket) == 1 && !with_sessions_.empty();
}

// ---- attempts -----------------------------------------------------------------------------------------------

bool Calls::is_held(const Waiting& batch, Instant now) const {
  return must_hold_ && must_hold_() &&
         now - batch.began < std::min(2 * context_.config.election_timeout, batch.timeout / 2);
}

void Calls::send(Waiting& batch) {
  batch.sent = context_.clock.now();
  if (batch.kind == Kind::local && !context_.replica->has_untrusted_state()) {
    context_.replica->note_local_read();
    note_queued(batch);
  } else if (batch.kind == Kind::local || batch.kind == Kind::linearizable) {
    batch.attempt = engine_.barrier_read(service::RequestEngine::ReadConsistency::linearizable, batch.deadline,
                                         service::ResponseCallback::to<&Calls::on_read_completed>(this, batch.ticket));
  } else if (is_retry_of_continued(batch)) {
    batch.may_be_logged = true;
  } else if (!is_held(batch, batch.sent) && !waits_for_earlier(batch)) {
    while (!writes_.empty() && !engine_.is_pending(writes_.front().attempt)) {
      writes_.pop_front();
    }
    const Instant deadline =
        batch.large ? batch.deadline + std::chrono::days(1) : batch.deadline;  // it may be continued
    batch.attempt = engine_.write(kOperationsKind, batch.request, deadline,
                                  service::ResponseCallback::to<&Calls::on_write_completed>(this, batch.ticket),
                                  /*while_behind=*/true);
    writes_.push_back({batch.attempt, batch.ticket});
  }
}

/// Handles the ReadIndex result for a batch of reads. After a failure, the batch stays waiting and is retried later.
void Calls::on_read_completed(std::uint64_t ticket, const service::Response& response) {
  Waiting& batch = waiting_.at(ticket);
  batch.attempt = 0;
  if (response.outcome == service::Outcome::ok) {
    note_queued(batch);
  }
}

/// Handles only failed writes; on_committed() has already handled successful ones.
void Calls::on_write_completed(std::uint64_t ticket, const service::Response& response) {
  if (response.outcome != service::Outcome::ok) {
    end_attempt(waiting_.at(ticket), response.may_be_appended);
  }
}

std::shared_ptr<Replies> Calls::on_committed(const group::RequestOrigin& origin) {
  service::Request* request = engine_.on_applied(origin);
  if (request == nullptr) {
    return nullptr;
  }
  engine_.complete(*request, {});
  const auto write = std::ranges::lower_bound(writes_, origin.number, {}, &Write::attempt);
  if (write == writes_.end() || write->attempt != origin.number) {
    return nullptr;  // an internal write
  }
  Waiting& batch = waiting_.at(write->batch);
  batch.attempt = 0;
  batch.to.replies->has_other_attempts = std::exchange(batch.may_be_logged, true);
  batch.request = {};
  if (forget_sessions(batch)) {
    schedule_closing();
  }
  note_queued(batch);
  return batch.to.replies;
}

void Calls::note_queued(Waiting& batch) {
  batch.is_queued = true;
  queued_.push_back(batch.ticket);
  if (batch.to.queries != nullptr) {
    run_queries_(batch.to.queries);
  }
}

void Calls::end_attempt(Waiting& batch, bool may_be_appended) {
  batch.attempt = 0;
  batch.may_be_logged |= may_be_appended;
}

/// True if the batch must be submitted now: either no attempt to write it is in progress, or the current attempt may
/// have been lost through a leader change, a broken link or a snapshot. The retry is delayed while the attempt is
/// probably only queued: on the link, or among the committed entries that are still unapplied.
bool Calls::must_send_again(const Waiting& batch, Instant now) const {
  if (batch.attempt == 0) {
    // Any other batch could be applied twice.
    const bool is_safe_to_send = batch.kind == Kind::repeatable || !batch.may_be_logged;
    return batch.is_closed && !batch.is_queued && is_safe_to_send;
  }
  if (batch.kind != Kind::repeatable || now - batch.sent < context_.config.election_timeout) {
    return false;
  }
  const bool has_backlog = context_.replica->applied() < context_.replica->committed();
  const bool may_be_queued = has_backlog || engine_.is_on_its_way(batch.attempt);
  const Duration max_wait =
      config_.timeout / 2 + std::chrono::seconds(batch.request.size() / kSlowestLinkBytesPerSecond);
  return engine_.may_be_lost(batch.attempt) && (!may_be_queued || now - batch.sent >= max_wait);
}

void Calls::on_sweep(std::uint64_t, Waiting& batch, service::CallStatus status) {
  if (batch.is_closed && is_retry_of_continued(batch)) {
    poll_continued(batch);
  }
  if (batch.to.is_finished()) {
    waiting_.erase(batch.ticket);
    return;
  }
  if (status == service::CallStatus::timed_out) {
    const std::string reason = "no result from " + group_text(context_.group) + " within " +
                               std::to_string(batch.timeout / std::chrono::milliseconds(1)) + " ms" +
                               timeout_reason(batch);
    const bool goes_on = batch.large && !batch.is_continued && engine_.may_be_appended(batch.attempt);
    goes_on ? continue_without_caller(batch, reason) : fail(batch, v1::ErrorCode::not_done, reason);
    return;
  }
  waiting_.sweep_at(batch.deadline);
  if (must_send_again(batch, context_.clock.now())) {
    end_attempt(batch, engine_.abandon(batch.attempt));
    send(batch);
  }
}

// ---- large commands -----------------------------------------------------------------------------------------

void Calls::continue_without_caller(Waiting& batch, const std::string& reason) {
  const Instant now = context_.clock.now();
  batch.is_continued = true;
  batch.is_ordered = false;
  batch.deadline = now + kTimeoutsToContinue * config_.timeout;
  const std::vector<Ticket> dependents = take_dependents(batch);
  const Callers caller = std::exchange(batch.to, {.replies = std::make_shared<Replies>()});
  batch.to.replies->add(continued_.add(*batch.large, batch.ticket, now, batch.deadline));
  caller({v1::ErrorCode::unknown, reason + "; the command may be applied, and a retry waits for its reply"});
  for (const Ticket ticket : dependents) {
    end_with_error(waiting_.at(ticket), v1::ErrorCode::not_done, reason);
  }
}

bool Calls::is_retry_of_continued(const Waiting& batch) const {
  return batch.large && !batch.is_continued && batch.attempt == 0 && !batch.is_queued &&
         continued_.contains(*batch.large);
}

void Calls::poll_continued(Waiting& retry) {
  const Instant expires = retry.deadline + kTimeoutsToContinue * config_.timeout;
  std::optional<ContinuedCommands::Command> command = continued_.poll(*retry.large, expires);
  if (Waiting* const continued = waiting_.find(command->batch); continued != nullptr && !command->result) {
    continued->deadline = expires;
  }
  if (command->result && *command->result) {  // after an error, the retry is sent as usual
    if (forget_sessions(retry)) {
      schedule_closing();
    }
    retry.to.replies->take(0)(std::move(*command->result));
  }
}

// ---- completion ---------------------------------------------------------------------------------------------

std::vector<Ticket> Calls::take_dependents(Waiting& batch) {
  std::vector<Ticket> dependents;
  if (forget_sessions(batch)) {
    std::copy_if(with_sessions_.upper_bound(batch.ticket), with_sessions_.end(), std::back_inserter(dependents),
                 [this](Ticket later) { return waiting_.at(later).is_ordered; });
  }
  return dependents;
}

void Calls::fail(Waiting& batch, v1::ErrorCode code_without_effect, const std::string& reason) {
  end_attempt(batch, engine_.abandon(batch.attempt));
  const std::vector<Ticket> dependents = take_dependents(batch);
  end_with_error(batch, code_without_effect, reason);
  for (const Ticket ticket : dependents) {
    end_with_error(waiting_.at(ticket), code_without_effect, reason);
  }
}

void Calls::end_with_error(Waiting& batch, v1::ErrorCode code_without_effect, const std::string& reason) {
  if (!batch.is_closed) {
    open_[std::to_underlying(batch.kind)] = {};
  }
  forget_sessions(batch);
  waiting_.pass(batch.ticket, batch.may_be_logged
                                  ? v1::Error{v1::ErrorCode::unknown, reason + "; the command may be applied"}
                                  : v1::Error{code_without_effect, reason + "; the call had no effect"});
}

void Calls::Callers::operator()(const v1::Error& error) const {
  if (replies != nullptr) {
    for (Done<std::string>& done : replies->take_rest()) {
      done(error);
    }
  } else {
    for (const auto& query : queries->take_rest()) {
      query->fail(error);
    }
  }
}

void Calls::fail_all(const std::string& reason) {
  waiting_.for_each([&](Waiting& batch) { fail(batch, v1::ErrorCode::stopped, reason); });
  queued_.clear();
}

bool Calls::is_empty() const {
  return !waiting_.any_of([](const Waiting& batch) { return !batch.is_continued && !batch.to.is_finished(); });
}

/// Removes the batches that the apply worker has completed. The loop polls for them instead of being notified, which
/// saves a context switch for each batch.
void Calls::forget_finished() {
  for (; !queued_.empty(); queued_.pop_front()) {
    if (const Waiting* batch = waiting_.find(queued_.front()); batch != nullptr && !batch->to.is_finished()) {
      return;
    }
    waiting_.erase(queued_.front());
  }
}

}  // namespace quorate::library
