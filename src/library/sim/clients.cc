#include "library/sim/clients.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "library/service/log_entry.h"
#include "library/state/sessions.h"

namespace quorate::library::simulated {
namespace {

constexpr std::size_t kMaxOpenCalls = 32;
constexpr std::uint64_t kSessionsInUse = 3;
constexpr int kTriesForACommand = 100;

/// The name of an error code, which is also used as a trace point.
std::string_view name_of(v1::ErrorCode code) {
  static constexpr std::array<std::string_view, 6> kNames = {"sim.not_done",        "sim.unknown", "sim.refused",
                                                             "sim.session_expired", "sim.stopped", "sim.io"};
  return kNames[static_cast<std::size_t>(code)];
}

std::string text_of(const v1::Error& error) { return std::string(name_of(error.code).substr(4)) + ": " + error.text; }

}  // namespace

Clients::Clients(Supervisor& supervisor, v1::GroupNumber group, const v1::Workload& workload, sim::Random random)
    : supervisor_(supervisor),
      group_(group),
      history_(supervisor.checker(group).history()),
      workload_(workload),
      random_(random),
      workload_random_(random_.next()),
      seen_(history_.size()) {}

void Clients::on_process_ends(const Server& server) {
  std::erase_if(calls_, [&server](const auto& call) { return call.second.server == server.id(); });
  for (auto& [order, session] : sessions_) {
    session.home = session.home == &server ? nullptr : session.home;
  }
}

// ---- calls ----------------------------------------------------------------------------------------------

std::uint64_t Clients::begin_call(const Server& server, std::string what) {
  const std::uint64_t number = has_result_.size();
  has_result_.push_back(false);
  if (cluster_.is_verbose()) {
    cluster_.log_event("call " + std::to_string(number) + " of group " + std::to_string(group_) + " at " +
                       server.name() + ": " + what);
  }
  calls_[number] = {server.id(), std::move(what)};
  return number;
}

bool Clients::end_call(std::uint64_t number, const v1::Error* error) {
  if (has_result_[number]) {
    cluster_.fail("LB-6: call " + std::to_string(number) + " gets a second result");
  }
  has_result_[number] = true;
  if (cluster_.is_verbose()) {
    cluster_.log_event("call " + std::to_string(number) + " of group " + std::to_string(group_) + ": " +
                       (error == nullptr ? "done" : text_of(*error)));
  }
  has_last_call_succeeded_ = error == nullptr;
  ++(error == nullptr ? cluster_.result().acknowledged : cluster_.result().unknown);
  if (error != nullptr) {
    cluster_.trace({name_of(error->code)});
  }
  return calls_.erase(number) == 1;
}

template <class T, class Invoke>
void Clients::call(Server& server, std::string what, Invoke invoke, Done<T> done) {
  const std::size_t bytes = what.size();
  Done<T> end = [this, number = begin_call(server, std::move(what)),
                 done = std::move(done)](v1::Result<T> result) mutable {
    if (end_call(number, result ? nullptr : &result.error())) {
      done(result);
    }
  };
  server.member()->groups().with_group(
      group_, bytes, [invoke = std::move(invoke), end = std::move(end)](v1::Result<GroupService*> service) mutable {
        service ? invoke(**service, std::move(end)) : end(service.error());
      });
}

std::string Clients::open_call() const {
  const auto& [number, call] = *calls_.begin();
  return "call " + std::to_string(number) + " at " + member_of(call.server).name + ": " + call.what;
}

void Clients::start(Duration time) {
  end_ = cluster_.now() + time;
  act(0);
}

void Clients::act(std::uint64_t) {
  if (cluster_.now() >= end_) {
    return;
  }
  cluster_.schedule(
      cluster_.election_timeout() *
          static_cast<int>(random_.between(0, std::uint64_t{100} * std::min(supervisor_.plan().groups, 2U))) / 400,
      Callback<>::to<&Clients::act>(this));
  Server* const server = cluster_.any_server<Server>(random_);
  for (std::uint64_t left = random_.between(1, 4); left > 0; --left) {
    if (server != nullptr && server->has_group(group_) && calls_.size() < kMaxOpenCalls) {
      make_call(*server);
    }
  }
}

void Clients::make_call(Server& server) {
  const std::uint64_t choice = random_.between(0, 199);
  const std::uint64_t back = random_.between(1, kSessionsInUse);
  Session* const session = back <= sessions_.size() ? &sessions_[sessions_.size() - back] : nullptr;
  const bool is_usable = session != nullptr && !session->is_closed && !session->has_expired;
  if (choice < 70) {
    submit_new(server);
  } else if (choice < 155 && session != nullptr && (is_usable || choice < 90)) {
    submit_in_session(session->home != nullptr ? *session->home : server, *session,
                      /*repeats=*/choice % 3 == 0 && !session->commands.empty());
  } else if (choice < 155) {
    choice % 4 == 0 ? open_session(server) : submit_new(server);
  } else if (choice < 179) {
    read(server, ReadKind::linearizable);
  } else if (choice < 192) {
    read(server, choice < 189 ? ReadKind::local : ReadKind::stale);
  } else if (choice < 194) {
    save(server);
  } else if (choice < 196) {
    transfer_leadership(server);
  } else if (choice < 198) {
    take_backup(server);
  } else if (choice == 198 && session != nullptr) {
    close_session(server, *session);
  } else {
    submit_wrong(server);
  }
}

// ---- commands -------------------------------------------------------------------------------------------

/// Draws a command from the workload, skipping commands that the state machine's `check` refuses.
std::optional<CommandId> Clients::new_command() {
  std::string refusal;
  for (int i = 0; i < kTriesForACommand; ++i) {
    std::string command = workload_(workload_random_);
    refusal.clear();
    for (const v1::detail::Subject& kind : supervisor_.checker().kinds()) {
      refusal += kind.type.check == nullptr ? "" : kind.type.check(command);
    }
    if (refusal.empty()) {
      return history_.add_command(std::move(command));
    }
  }
  history_.fail(kUsableOptions, history_.size(),
                "check() refuses " + std::to_string(kTriesForACommand) + " commands in a row: " + refusal);
  return std::nullopt;
}

void Clients::submit_new(Server& server) {
  if (const std::optional<CommandId> command = new_command()) {
    submit(server, *command, nullptr, 0);
  }
}

void Clients::start_write(Server& server, std::string command, sim::WriteDone done) {
  if (!server.has_group(group_)) {
    done("the group is not open");
    return;
  }
  const CommandId id = history_.add_command(std::move(command));
  if (id % 2 == 0) {
    submit(server, id, nullptr, 0, std::move(done));
    return;
  }
  // The library may repeat only the commands of a session.
  call<std::uint64_t>(
      server, "open a session",
      [](GroupService& service, Done<std::uint64_t> end) { service.open_session(std::move(end)); },
      [this, &server, id, done = std::move(done)](const v1::Result<std::uint64_t>& opened) mutable {
        if (!opened) {
          done(text_of(opened.error()));
          return;
        }
        Session& session = sessions_[sessions_.size()] = Session{.id = *opened, .commands = {id}};
        submit(server, id, &session, 1, std::move(done));
      });
}

void Clients::submit_in_session(Server& server, Session& session, bool repeats) {
  const std::uint64_t count = session.commands.size();
  if (repeats) {
    const auto missing =
        std::ranges::find_if(session.commands, [this](CommandId id) { return !history_.is_applied(id); });
    std::uint64_t number{};
    if (missing != session.commands.end() && random_.chance(1, 2)) {
      number = static_cast<std::uint64_t>(missing - session.commands.begin()) + 1;
    } else {
      number = count - random_.between(0, random_.chance(1, 8) ? count - 1 : std::min<std::uint64_t>(count - 1, 3));
    }
    session.submissions.erase(number);
    submit(server, session.commands[number - 1], &session, number);
  } else if (const std::optional<CommandId> command = new_command()) {
    session.commands.push_back(*command);
    session.submissions.emplace(count + 1, Submission{server.process()});
    submit(server, *command, &session, count + 1);
  }
}

void Clients::submit(Server& server, CommandId command, Session* session, std::uint64_t number, sim::WriteDone then) {
  const std::optional<v1::Once> once = session == nullptr ? std::nullopt : std::optional(v1::Once{session->id, number});
  const bool was_applied = history_.is_applied(command);
  const bool is_too_late = session != nullptr && session->is_closed;
  history_.on_submitted(command);
  if (is_too_late) {
    history_.on_ruled_out(command, "its session was closed before");
  }
  Done<std::string> done = [=, this, &server](const v1::Result<std::string>& result) {
    if (result) {
      const std::uint64_t ordinal = history_.on_completed(command, *result);
      seen_ = std::max(seen_, ordinal);
      note_seen_at(server, ordinal);
      if (session != nullptr) {
        check_order(*session, number, ordinal);
      }
      history_.count(was_applied ? "sim.reply_repeated" : "sim.reply");
    } else if (!is_too_late) {
      on_error(command, session, number, result.error());
    }
    if (then) {
      then(result ? "" : text_of(result.error()));
    }
  };
  const std::uint64_t after = once ? server.session_order(group_).begin(*once, done) : 0;
  call<std::string>(
      server,
      "command " + std::to_string(command) + (once ? " in a session " : " ") + shown(history_.bytes_of(command)),
      [bytes = with_number(command, history_.bytes_of(command)), once, after](
          GroupService& service, Done<std::string> end) { service.submit(bytes, once, after, std::move(end)); },
      std::move(done));
}

void Clients::check_order(Session& session, std::uint64_t number, std::uint64_t ordinal) {
  if (session.home != nullptr && number > 1 && !history_.is_applied(session.commands[number - 2])) {
    cluster_.fail("LB-9: number " + std::to_string(number) + " of a session is applied, but not the one before it");
  }
  const auto own = session.submissions.find(number);
  if (own == session.submissions.end()) {
    return;
  }
  own->second.ordinal = ordinal;
  for (auto later = std::next(own); later != session.submissions.end(); ++later) {
    const sim::Owner process = later->second.process;
    const bool is_same_process =
        process.node == own->second.process.node && process.incarnation == own->second.process.incarnation;
    if (is_same_process && later->second.ordinal != 0 && later->second.ordinal < ordinal) {
      cluster_.fail("LB-9: number " + std::to_string(later->first) + " of a session is applied before number " +
                    std::to_string(number));
    }
  }
}

/// Half of a long timeout is more than the run itself and the jumps of single clocks can add.
bool Clients::may_have_timed_out_sessions() const {
  const Plan& plan = supervisor_.plan();
  return plan.has_short_sessions || cluster_.queue().wall_clock_lead() > plan.session_timeout / 2;
}

void Clients::on_error(CommandId command, Session* session, std::uint64_t number, const v1::Error& error) {
  using v1::ErrorCode;
  const bool is_forgotten = session != nullptr && number + Sessions::kWindow <= session->commands.size();
  const bool may_expire = session != nullptr && (is_forgotten || session->is_closing || may_have_timed_out_sessions());
  if (error.code == ErrorCode::refused || error.code == ErrorCode::io) {
    cluster_.fail("LB-6: a correct command fails with " + text_of(error));
  } else if (error.code == ErrorCode::session_expired && !may_expire) {
    cluster_.fail("LB-8: command " + std::to_string(command) + " fails without a reason with " + text_of(error));
  } else if (error.code == ErrorCode::session_expired) {
    session->has_expired = session->has_expired || !is_forgotten;
  } else if (!error.may_be_applied()) {
    history_.on_ruled_out(command, text_of(error));
  }
}

/// Submits a command with the invalid id 0, and verifies that the state machine's `check` function refuses it.
void Clients::submit_wrong(Server& server) {
  call<std::string>(
      server, "a wrong command",
      [](GroupService& service, Done<std::string> end) { service.submit(with_number(0, ""), {}, 0, std::move(end)); },
      [this](const v1::Result<std::string>& result) {
        if (result || result.error().may_be_applied()) {
          cluster_.fail("LB-6: a command is not refused, although check() refuses it");
        }
      });
}

void Clients::open_session(Server& server) {
  call<std::uint64_t>(
      server, "open a session",
      [](GroupService& service, Done<std::uint64_t> end) { service.open_session(std::move(end)); },
      [this, &server](const v1::Result<std::uint64_t>& id) {
        if (id) {
          sessions_.emplace(sessions_.size(), Session{.id = *id, .home = random_.chance(1, 2) ? &server : nullptr});
        }
      });
}

void Clients::close_session(Server& server, Session& session) {
  session.is_closing = true;
  call<void>(
      server, "close a session",
      [id = session.id](GroupService& service, Done<void> end) { service.close_session(id, std::move(end)); },
      [&session](const v1::Result<void>& closed) { session.is_closed = session.is_closed || closed; });
}

// ---- reads, saves, transfers and backups ----------------------------------------------------------------

class Clients::Read final : public v1::detail::Query {
 public:
  Read(Done<std::uint64_t> done, bool compares) : done_(std::move(done)), compares_(compares) {}

  void run(const void* object) override {
    const auto& state_machine = *static_cast<const InstrumentedStateMachine*>(object);
    if (compares_) {
      state_machine.compare_state();
    }
    state_machine.read();
    done_(state_machine.visible_ordinal());
  }
  void fail(v1::Error error) override { done_(std::move(error)); }

 private:
  Done<std::uint64_t> done_;
  const bool compares_;
};

void Clients::read(Server& server, ReadKind kind, bool compares) {
  static constexpr std::array kNames = {"read", "local read", "stale read"};
  call<std::uint64_t>(
      server, kNames[static_cast<std::size_t>(kind)],
      [=](GroupService& service, Done<std::uint64_t> end) {
        service.query(std::make_unique<Read>(std::move(end), compares), kind);
      },
      [this, kind, &server, min = seen_, local_min = seen_at_[server.id()]](const v1::Result<std::uint64_t>& ordinal) {
        if (!ordinal) {
          if (ordinal.error().code != v1::ErrorCode::not_done && ordinal.error().code != v1::ErrorCode::stopped) {
            cluster_.fail("LB-6: a read fails with " + text_of(ordinal.error()));
          }
          return;
        }
        note_seen_at(server, *ordinal);
        if (kind == ReadKind::linearizable) {
          seen_ = std::max(seen_, *ordinal);
          if (*ordinal < min) {
            history_.fail("LB-7", min,
                          "a client knew of it, and a later read at " + server.name() + " does not see it");
          }
        } else if (kind == ReadKind::local && *ordinal < local_min) {
          history_.fail("LB-11", local_min, server.name() + " has served it, and a later local read does not see it");
        }
      });
}

void Clients::note_seen_at(const Server& server, std::uint64_t ordinal) {
  std::uint64_t& seen = seen_at_[server.id()];
  seen = std::max(seen, ordinal);
}

void Clients::save(Server& server) {
  call<std::uint64_t>(
      server, "save", [](GroupService& service, Done<std::uint64_t> end) { service.save(std::move(end)); },
      [this, &server](const v1::Result<std::uint64_t>& index) {
        if (!index) {
          return;
        }
        history_.count("sim.saved");
        server.on_saved(group_, *index);
        if (random_.chance(1, 4)) {
          cluster_.queue().schedule(cluster_.now(), server.process(),
                                    Callback<>::to<&Clients::kill_after_save>(this, server.number()));
        }
      });
}

void Clients::kill_after_save(std::uint64_t host) {
  if (supervisor_.has_faults()) {
    supervisor_.take_down(cluster_.server<Server>(host), /*loses_power=*/false);
  }
}

void Clients::transfer_leadership(Server& server) {
  const NodeId to = cluster_.any_server<Server>(random_)->id();
  call<void>(
      server, "transfer the leadership to " + member_of(to).name,
      [to](GroupService& service, Done<void> end) { service.transfer_leadership(to, std::move(end)); },
      [this](const v1::Result<void>& done) { history_.count(done ? "sim.transfer" : "sim.transfer_failed"); });
}

void Clients::take_backup(Server& server) {
  const v1::Path file =
      supervisor_.directory() / ("backup-" + std::to_string(group_) + "-" + std::to_string(has_result_.size()));
  call<std::uint64_t>(
      server, "take a backup",
      [file](GroupService& service, Done<std::uint64_t> end) { service.backup(file, std::move(end)); },
      [this, file, min = seen_](const v1::Result<std::uint64_t>& index) {
        if (index && *index < history_.step_at(min).index) {
          history_.fail("LB-7", min, "a client knew of it, and a later backup lacks it");
        } else if (index) {
          last_backup_ = {file, *index};
          history_.count("sim.backup");
        }
      });
}

}  // namespace quorate::library::simulated
