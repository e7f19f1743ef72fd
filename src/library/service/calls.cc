#include "library/service/calls.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "base/injected_bug.h"
#include "library/state/group_number.h"

namespace quorate::library {
namespace {

/// About the memory of a call beside its command: the promise, the callback and their places.
constexpr std::size_t kCallBytes = 256;
constexpr int kTicksPerTimeout = 10;

}  // namespace

Calls::Calls(const GroupConfig& config, service::Parts& parts, service::RequestEngine& engine,
             std::function<void(std::shared_ptr<Queries>)> run_queries)
    : config_(config), parts_(parts), engine_(engine), run_queries_(std::move(run_queries)) {}

// ---- batches ------------------------------------------------------------------------------------------------

void Calls::submit(const Operation& operation, Done<std::string> done) {
  const std::size_t bytes = kCallBytes + operation.command.size();
  if (!has_room(bytes)) {
    done(no_room());
    return;
  }
  const bool is_plain =
      operation.kind == Operation::Kind::command && !QUORATE_INJECTED_BUG(library_repeats_any_command);
  const Kind kind = is_plain ? Kind::plain : Kind::repeatable;
  Open& open = open_[std::to_underlying(kind)];
  if (open.operations.size() + operation.command.size() > config_.max_entry_bytes) {
    close_batch(open);
  }
  open_batch(kind, bytes).replies->add(std::move(done));
  write_operation(open.operations, operation);
}

void Calls::query(std::unique_ptr<v1::detail::Query> query, bool is_linearizable) {
  if (has_room(kCallBytes)) {
    open_batch(is_linearizable ? Kind::linearizable : Kind::local, kCallBytes).queries->add(std::move(query));
  } else {
    query->fail(no_room());
  }
}

bool Calls::has_room(std::size_t bytes) {
  if (bytes_ + bytes > config_.max_waiting_bytes) {
    forget_finished();
  }
  return bytes_ == 0 || bytes_ + bytes <= config_.max_waiting_bytes;
}

v1::Error Calls::no_room() const {
  return {v1::ErrorCode::not_done, "too many calls wait for " + group_text(parts_.group) + ": they may take " +
                                       std::to_string(config_.max_waiting_bytes) + " bytes"};
}

Calls::Waiting& Calls::open_batch(Kind kind, std::size_t bytes) {
  Open& open = open_[std::to_underlying(kind)];
  if (open.id == 0) {
    open.id = ++last_id_;
    const bool is_read = kind == Kind::linearizable || kind == Kind::local;
    waiting_[open.id] = {.kind = kind,
                         .replies = is_read ? nullptr : std::make_shared<Replies>(),
                         .queries = is_read ? std::make_shared<Queries>() : nullptr,
                         .deadline = parts_.clock.now() + config_.timeout};
    if (!std::exchange(is_closing_scheduled_, true)) {
      parts_.loop.defer(Callback<>::to<&Calls::close_batches>(this));
    }
  }
  Waiting& batch = open.id == last_id_ ? waiting_.rbegin()->second : waiting_.at(open.id);
  batch.bytes += bytes;
  bytes_ += bytes;
  return batch;
}

void Calls::close_batch(Open& open) {
  if (const std::uint64_t id = std::exchange(open.id, 0); id != 0) {
    Waiting& batch = waiting_.at(id);
    batch.is_closed = true;
    if (batch.replies != nullptr) {
      batch.request = open.operations.take_buffer();
    }
    send(id, batch);
  }
}

void Calls::close_batches(std::uint64_t) {
  is_closing_scheduled_ = false;
  forget_finished();
  for (Open& open : open_) {
    close_batch(open);
  }
  keep_timer();
}

// ---- attempts -----------------------------------------------------------------------------------------------

bool Calls::is_held(const Waiting& batch, Instant now) const {
  const Duration waited = config_.timeout - (batch.deadline - now);
  return must_hold_ && must_hold_() && waited < std::min(2 * parts_.config.election_timeout, config_.timeout / 2);
}

/// A write gets no deadline in the engine, because its time-out would not say whether the write has left this member.
void Calls::send(std::uint64_t id, Waiting& batch) {
  const auto to = service::AnswerTo::to<&Calls::on_answer>(this, id);
  batch.sent = parts_.clock.now();
  if (batch.kind == Kind::local) {
    parts_.replica->note_local_read();
    note_queued(id, batch);
  } else if (batch.kind == Kind::linearizable) {
    batch.ticket = engine_.barrier_read(service::RequestEngine::ReadFrom::newest, batch.deadline, to);
  } else if (!is_held(batch, batch.sent)) {
    batch.ticket = engine_.write(kOperationsKind, batch.request, batch.deadline, to, /*while_behind=*/true);
    if (const service::Request* request = parts_.requests.find_waiting(batch.ticket); request != nullptr) {
      parts_.requests.forget_deadline(*request);
    }
  }
}

/// A write is answered here only if the engine has refused it. The timer tries again after each failure.
void Calls::on_answer(std::uint64_t id, const service::Answer& answer) {
  Waiting& batch = waiting_.at(id);
  batch.ticket = 0;
  if (answer.outcome == service::Outcome::ok) {
    note_queued(id, batch);
  }
}

std::shared_ptr<Replies> Calls::on_committed(const state::RequestOrigin& origin) {
  service::Request* request = engine_.on_applied(origin);
  if (request == nullptr) {
    return nullptr;
  }
  const std::uint64_t id = std::exchange(request->to, {}).token();
  engine_.complete(*request, {});
  if (id == 0) {
    return nullptr;  // a write of the service itself
  }
  Waiting& batch = waiting_.at(id);
  batch.ticket = 0;
  batch.may_be_logged = true;
  batch.request = {};
  note_queued(id, batch);
  return batch.replies;
}

void Calls::note_queued(std::uint64_t id, Waiting& batch) {
  batch.is_queued = true;
  queued_.push_back(id);
  if (batch.queries != nullptr) {
    run_queries_(batch.queries);
  }
}

void Calls::abandon(Waiting& batch) {
  if (const service::Ticket ticket = std::exchange(batch.ticket, 0); ticket != 0) {
    const service::Request* request = parts_.requests.find_waiting(ticket);
    batch.may_be_logged |= batch.replies != nullptr && request != nullptr &&
                           request->stage != service::Stage::waiting &&
                           !QUORATE_INJECTED_BUG(library_unknown_is_not_done);
    engine_.abandon(ticket);
  }
}

/// True if the attempt may have been lost with a leader, a link or a snapshot. It is not lost while this member still
/// leads, and it may be among the committed entries that wait for the machine.
bool Calls::must_repeat(const Waiting& batch, Instant now) const {
  if (batch.kind != Kind::repeatable || now - batch.sent < parts_.config.election_timeout) {
    return false;
  }
  const service::Request* request = parts_.requests.find(batch.ticket);
  const bool is_safe = request == nullptr || request->stage == service::Stage::waiting ||
                       (request->stage == service::Stage::proposed && parts_.leadership.is_leader());
  const bool has_backlog = parts_.replica->applied() < parts_.replica->committed();
  return !is_safe && (!has_backlog || now - batch.sent >= config_.timeout / 2);
}

// ---- ends ---------------------------------------------------------------------------------------------------

/// The batch is forgotten first, because a callback may make new calls.
void Calls::fail(std::uint64_t id, v1::ErrorCode code_without_effect, const std::string& why) {
  auto found = waiting_.extract(id);
  if (found.empty()) {
    return;
  }
  Waiting& batch = found.mapped();
  if (!batch.is_closed) {
    open_[std::to_underlying(batch.kind)] = {};
  }
  abandon(batch);
  bytes_ -= batch.bytes;
  const v1::Error error = batch.may_be_logged ? v1::Error{v1::ErrorCode::unknown, why + "; the command may be applied"}
                                              : v1::Error{code_without_effect, why + "; the call had no effect"};
  if (batch.replies != nullptr) {
    for (Done<std::string>& done : batch.replies->take_rest()) {
      done(error);
    }
  } else {
    for (const auto& query : batch.queries->take_rest()) {
      query->fail(error);
    }
  }
}

void Calls::fail_all(const std::string& why) {
  while (!waiting_.empty()) {
    fail(waiting_.begin()->first, v1::ErrorCode::stopped, why);
  }
  queued_.clear();
}

bool Calls::is_empty() const {
  return std::ranges::all_of(waiting_, [](const auto& one) { return one.second.is_finished(); });
}

/// The machine's thread does not report its results to the loop, which saves a thread switch for each batch.
void Calls::forget_finished() {
  for (; !queued_.empty(); queued_.pop_front()) {
    if (const auto found = waiting_.find(queued_.front()); found != waiting_.end()) {
      if (!found->second.is_finished()) {
        return;
      }
      bytes_ -= found->second.bytes;
      waiting_.erase(found);
    }
  }
}

void Calls::keep_timer() {
  if (timer_ == 0 && !waiting_.empty()) {
    const Duration tick = std::min(config_.timeout, parts_.config.election_timeout) / kTicksPerTimeout;
    timer_ = parts_.loop.arm(parts_.clock.now() + tick, Callback<>::to<&Calls::on_timer>(this));
  }
}

void Calls::on_timer(std::uint64_t) {
  timer_ = 0;
  forget_finished();
  const Instant now = parts_.clock.now();
  while (!waiting_.empty() && waiting_.begin()->second.deadline <= now) {
    const std::string_view reason = waiting_.begin()->second.is_queued ? ": its machine is busy"
                                    : parts_.leadership.has_leader()   ? ""
                                                                       : ": it has no leader";
    fail(waiting_.begin()->first, v1::ErrorCode::not_done,
         "no result from " + group_text(parts_.group) + " within " +
             std::to_string(config_.timeout / std::chrono::milliseconds(1)) + " ms" + std::string(reason));
  }
  for (auto& [id, batch] : waiting_) {
    if (batch.is_closed && !batch.is_queued && (batch.ticket == 0 || must_repeat(batch, now))) {
      abandon(batch);
      send(id, batch);
    }
  }
  keep_timer();
}

}  // namespace quorate::library
