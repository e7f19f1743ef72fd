#include "library/sim/instrumented_state_machine.h"

#include <exception>
#include <iterator>
#include <sstream>
#include <stdexcept>
#include <utility>

#include "library/sim/state_machine_checker.h"
#include "library/state/stream_format.h"

namespace quorate::library::simulated {
namespace {

/// Returns a saved state: the ordinal, the size of the bytes that `write` produces, and those bytes.
std::string saved_by(StateMachineChecker& checker, ProcessState& host, std::uint64_t ordinal,
                     const std::function<void(std::ostream&)>& write) {
  std::ostringstream out;
  prepare_stream(out);
  checker.call(host, "save()", ordinal, [&] { write(out); });
  if (!out) {
    checker.history().fail(kNoFailure, ordinal, "save() leaves its stream in a failed state");
  }
  return with_number(ordinal, with_number(out.view().size(), out.view()));
}

void maybe_fail_copy(const ProcessState& host, const v1::Path& copy = {}) {
  if (host.fails_copy && host.fails_copy(copy)) {
    throw std::runtime_error(std::string(kSimulatedException));
  }
}

}  // namespace

InstrumentedStateMachine::InstrumentedStateMachine(StateMachineChecker& checker, std::shared_ptr<ProcessState> host,
                                                   std::string who, const v1::Path& directory)
    : checker_(checker), host_(std::move(host)), who_(std::move(who)) {
  History& history = checker_.history();
  const v1::detail::StateMachineType& type = checker_.kinds()[kind()].type;
  checker_.call(*host_, "the constructor", 0, [&] { state_machine_ = type.make(directory); });
  if (type.is_on_disk) {
    const std::uint64_t index = committed();
    const std::optional<std::uint64_t> ordinal = history.position_of_commit(index);
    if (!ordinal) {
      history.fail(kCommitted, history.size(),
                   "later, committed() of " + who_ + " returns " + std::to_string(index) +
                       ", which was never passed to commit()");
    }
    committed_ordinal_ = ordinal_ = ordinal.value_or(0);
    who_ += index == 0 ? "" : " (which has opened its commit " + std::to_string(index) + ")";
    history.count(index == 0 ? "sim.empty_machine" : "sim.state_loaded");
    if (history.wants_state(ordinal_)) {
      compare_state();
    }
  }
}

void InstrumentedStateMachine::maybe_throw() const {
  if (host_->throws && host_->throws()) {
    throw std::runtime_error(std::string(kSimulatedException));
  }
}

std::string InstrumentedStateMachine::apply(const v1::Step& step, std::string_view command) {
  maybe_throw();
  History& history = checker_.history();
  if (history.has_failed()) {
    return {};
  }
  const bool is_first = ordinal_ == history.size();
  const std::string before = is_first ? checker_.bytes_of(*this) : std::string();
  std::string reply;
  std::exception_ptr thrown;
  checker_.call(*host_, "apply()", ordinal_, [&] {
    try {
      reply = state_machine_->apply(step, command.substr(kNumberBytes));
    } catch (...) {
      thrown = std::current_exception();
    }
  });
  if (!thrown || is_first) {
    history.on_applied(who_, ordinal_ + 1, step, number_before(command), reply);
  }
  ++ordinal_;
  if (thrown) {  // the exception from apply() was held back until the command was recorded in the history
    checker_.call(*host_, "apply()", ordinal_, [&] { std::rethrow_exception(thrown); });
  }
  if (!history.has_failed() && history.wants_state(ordinal_)) {
    compare_state();
  }
  if (!history.has_failed() && is_first) {
    checker_.on_first(*this, before, step, command, reply);
    read();
  }
  return reply;
}

std::optional<std::string> InstrumentedStateMachine::state() const {
  std::optional<std::string> state;
  checker_.call(*host_, "digest()", ordinal_, [&] { state = state_machine_->digest(); });
  has_digest_ = state.has_value();
  if (!state && !checker_.kinds()[kind()].type.is_on_disk) {
    state = saved().substr(2 * kNumberBytes);
  }
  return state;
}

/// The ordinal makes the digest depend on the log index, even if the user's state machine has no digest.
std::uint64_t InstrumentedStateMachine::replica_digest() { return users_digest() + ordinal_; }

std::uint64_t InstrumentedStateMachine::users_digest() const {
  std::uint64_t digest = 0;
  checker_.call(*host_, "replica_digest()", ordinal_, [&] { digest = state_machine_->replica_digest(); });
  return digest;
}

void InstrumentedStateMachine::compare_state() const {
  if (std::optional<std::string> now = state()) {
    checker_.history().on_state(who_, kind(), ordinal_, std::move(*now));
  }
  if (checker_.kinds()[kind()].type.has_replica_digest) {
    checker_.history().on_digest(who_, kind(), ordinal_, users_digest());
  }
}

std::uint64_t InstrumentedStateMachine::visible_ordinal() const {
  const v1::detail::StateMachineType& type = checker_.kinds()[kind()].type;
  return type.is_on_disk && type.has_concurrent_reads ? committed_ordinal_ : ordinal_;
}

void InstrumentedStateMachine::read() const {
  History& history = checker_.history();
  const auto& users_read = checker_.kinds()[kind()].read;
  if (!users_read || history.has_failed() || !history.wants_state(ordinal_) || visible_ordinal() != ordinal_) {
    return;
  }
  const std::string before = state().value_or("");
  v1::Random random(history.step_at(ordinal_).random);  // so that all replicas run the same read here
  std::string result;
  checker_.call(*host_, "the read", ordinal_, [&] { result = users_read(users_object(), random); });
  if (const std::string after = state().value_or(""); after != before) {
    history.fail(kReadOnly, ordinal_,
                 contrast("before a read, " + who_, before, " has the state ", "afterward it", after));
  }
  history.on_read(who_, kind(), ordinal_, result);
}

// ---- in memory ------------------------------------------------------------------------------------------

std::string InstrumentedStateMachine::saved() const {
  return saved_by(checker_, *host_, ordinal_, [this](std::ostream& out) { state_machine_->save(out); });
}

void InstrumentedStateMachine::save(std::ostream& out) {
  maybe_throw();
  out << saved();
}

std::function<void(std::ostream&)> InstrumentedStateMachine::freeze() {
  std::function<void(std::ostream&)> write;
  checker_.call(*host_, "freeze()", ordinal_, [&] { write = state_machine_->freeze(); });
  if (!write) {
    return nullptr;
  }
  return [&checker = checker_, host = host_, ordinal = ordinal_, write = std::move(write)](std::ostream& out) {
    const std::string saved = saved_by(checker, *host, ordinal, write);
    checker.load_twin(host->kind, saved);  // checks that later commands have not changed the frozen state
    out << saved;
  };
}

void InstrumentedStateMachine::load(std::istream& in) {
  // The user's load() gets only intact bytes, so that any exception from it is a bug in the state machine.
  const std::string saved(std::istreambuf_iterator<char>(in), {});
  if (saved.size() < 2 * kNumberBytes ||
      number_before(saved.substr(kNumberBytes, kNumberBytes)) != saved.size() - 2 * kNumberBytes) {
    throw std::runtime_error("the saved state has a wrong size");
  }
  std::istringstream whole(saved.substr(2 * kNumberBytes));
  prepare_stream(whole);
  History& history = checker_.history();
  ordinal_ = number_before(saved);
  if (ordinal_ > history.size()) {
    history.fail("LB-2", history.size(), "later, " + who_ + " loads a state that no replica has had");
    return;
  }
  who_ += " (which has loaded the state of index " + std::to_string(history.step_at(ordinal_).index) + ")";
  checker_.call(*host_, "load()", ordinal_, [&] { state_machine_->load(whole); });
  if (history.wants_state(ordinal_)) {
    compare_state();
  }
  if (host_->throws) {
    history.count("sim.state_loaded");
  }
}

// ---- on disk --------------------------------------------------------------------------------------------

void InstrumentedStateMachine::commit(std::uint64_t index) {
  maybe_throw();
  checker_.call(*host_, "commit()", ordinal_, [&] { state_machine_->commit(index); });
  checker_.history().on_committed(index, ordinal_);
  if (const std::uint64_t reported = committed(); reported != index) {
    checker_.history().fail(
        kCommitted, ordinal_,
        "committed() returns " + std::to_string(reported) + " after commit(" + std::to_string(index) + ")");
  }
  const bool was_hidden = visible_ordinal() != ordinal_;
  committed_ordinal_ = ordinal_;
  if (was_hidden) {
    read();
  }
}

std::uint64_t InstrumentedStateMachine::committed() {
  std::uint64_t index = 0;
  checker_.call(*host_, "committed()", ordinal_, [&] { index = state_machine_->committed(); });
  return index;
}

void InstrumentedStateMachine::copy_to(const v1::Path& directory) {
  checker_.call(*host_, "copy_to()", ordinal_, [&] { state_machine_->copy_to(directory); });
  maybe_fail_copy(*host_, directory);
}

v1::FrozenView InstrumentedStateMachine::freeze_files() {
  maybe_fail_copy(*host_);
  v1::FrozenView view;
  checker_.call(*host_, "freeze()", ordinal_, [&] { view = state_machine_->freeze_files(); });
  for (v1::FrozenFile& file : view.files) {
    if (file.read) {
      file.read = [this, read = std::move(file.read)](std::uint64_t offset, char* into, std::size_t size) {
        if (offset == 0) {
          maybe_fail_copy(*host_);
        }
        checker_.call(*host_, "the read of a frozen file", ordinal_, [&] { read(offset, into, size); });
      };
    }
  }
  return view;
}

}  // namespace quorate::library::simulated
