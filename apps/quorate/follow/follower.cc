#include "follow/follower.h"

#include <array>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <thread>
#include <tuple>
#include <utility>

#include <poll.h>

#include "base/quoting.h"
#include "base/text.h"
#include "codec/field_list.h"
#include "etcd/files/bcrypt.h"
#include "etcd/follow/applier.h"
#include "etcd/follow/comparison.h"
#include "etcd/follow/membership.h"
#include "etcd/follow/take_over.h"
#include "follow/peer_port.h"
#include "server/command_line/output.h"

namespace quorate::follow {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;
using Phase = etcd::store::StandbyState::Phase;

constexpr auto kTick = 50ms;
constexpr std::uint64_t kTicksPerRound = 2s / kTick;
constexpr std::uint64_t kTicksPerEarlyListing = 200ms / kTick;
constexpr std::uint64_t kTicksToBeReached = 5s / kTick;

/// The follower lists etcd's members once per round, and more often just after its start.
bool is_member_list_due(std::uint64_t tick) {
  const bool is_first_round = tick < kTicksPerRound;
  return tick % (is_first_round ? kTicksPerEarlyListing : kTicksPerRound) == 0;
}

void say(const std::string& text) {
  print_format(stdout, "%s\n", text.c_str());
  std::fflush(stdout);
}

[[noreturn]] void exit_with(const std::string& error) {
  print_format(stderr, "quorate migrate: %s\n", error.c_str());
  std::_Exit(1);
}

/// Prints a lasting condition at most once every 10 seconds.
class Reminder {
 public:
  void say(const std::string& text) {
    if (Clock::now() >= next_) {
      next_ = Clock::now() + 10s;
      follow::say(text);
    }
  }

 private:
  Clock::time_point next_;
};

class Follower {
 public:
  Follower(const FollowerOptions& options, Directory& directory, PeerPort& port, FollowerState state)
      : options_(options), directory_(directory), port_(port), state_(std::move(state)) {}

  [[noreturn]] void run(EtcdClient& etcd) {
    std::thread([this] { control(); }).detach();
    Reminder reminder;
    for (std::uint64_t tick = 0, messages = 0;; ++tick) {
      if (is_member_list_due(tick) && !has_ended_) {
        if (const Result<std::vector<Etcd::Member>> members = etcd.members()) {
          port_.set_members(*members);
        } else if (!is_switching_) {
          reminder.say("cannot list etcd's members: " + members.error().text);
        }
      }
      std::this_thread::sleep_for(kTick);
      const LogStatus log = port_.status();
      if (log.stop_reason) {
        stop(etcd, *log.stop_reason);
      }
      if (tick > kTicksToBeReached && !port_.was_reached() && log.messages != 0) {
        reminder.say("etcd has not connected to " + options_.peer_url.text() + "; its log has the reason");
      }
      const bool ends_round = (tick + 1) % kTicksPerRound == 0;
      if (!ends_round) {
        continue;
      }
      const bool has_new_messages = std::exchange(messages, log.messages) != log.messages;
      // A removed learner gets no more messages. During the switch, --from may already be Quorate's addresses.
      if (has_new_messages || is_switching_ || has_ended_) {
        continue;
      }
      reminder.say(log.has_space ? "no message from etcd's leader; does it have one, and accept --peer-cert-file?"
                                 : "the disk is below --disk-reserve-bytes; ignoring etcd until there is space");
      if (const Status member = check_learner(etcd, state_); !member && member.error().code == ErrorCode::foreign) {
        port_.leave(member.error().text);
      }
    }
  }

 private:
  [[noreturn]] void stop(EtcdClient& etcd, const Error& reason) {
    if (reason.code != ErrorCode::foreign) {
      exit_with(reason.text + ". Start the follower again soon, or run `abort`");
    }
    say(reason.text + "; removing the learner");
    // A promoted learner lowers etcd's fault tolerance, so this is never given up.
    Reminder reminder;
    for (Status removed; !(removed = remove_learner(etcd, state_)); std::this_thread::sleep_for(100ms)) {
      reminder.say("cannot remove the learner yet: " + removed.error().text);
    }
    exit_with(reason.text +
              ". The learner is removed. Run `abort`, then begin again with a new directory and a new standby");
  }

  void apply_entries() {
    StandbyClient standby(options_.standby, nullptr);
    Applier applier(state_.learner, port_, standby, etcd::hash_logged_password);
    Reminder reminder;
    for (Clock::time_point next_report;;) {
      const bool reports = Clock::now() >= next_report;
      next_report = reports ? Clock::now() + 1s : next_report;
      applier.set_etcd_version(port_.etcd_version());
      const Result<bool> has_written = applier.step(reports);
      if (!has_written && !is_temporary(has_written.error())) {
        exit_with(has_written.error().text + ". Correct --to, or run `abort`");
      }
      if (!has_written) {
        reminder.say("waiting for the standby, with etcd's log up to entry " +
                     std::to_string(port_.status().last_index) + " in the spool: " + has_written.error().text);
        // Each failed login costs the standby a bcrypt hash.
        std::this_thread::sleep_for(has_written.error().code == ErrorCode::wrong_password ? 5000ms : 100ms);
        continue;
      }
      const etcd::StandbyStatus& status = *applier.standby_status();
      if (status.phase == Phase::abandoned) {
        exit_with("the standby was given up");
      }
      if (status.phase == Phase::ended) {
        has_ended_ = true;
        return;
      }
      can_compare_ = status.fence_index == 0;
      if (constexpr std::uint64_t kFarBehind = 5000; status.lag() > kFarBehind) {
        reminder.say("the standby is " + std::to_string(status.lag()) + " entries behind");
      }
      port_.wait_for_entry_after(status.index, 500ms);
    }
  }

  void control() {
    EtcdClient etcd(options_.etcd, options_.peer_security);
    etcd.expect_cluster(state_.cluster);
    StandbyClient standby(options_.standby, &etcd, options_.security);
    if (state_.seed_index == 0) {
      seed(etcd);
    }
    std::thread([this] { apply_entries(); }).detach();
    Reminder reminder;
    for (Clock::time_point next_comparison; !is_complete_;) {
      if (const std::optional<client::Socket> operator_socket = directory_.accept(/*timeout_ms=*/100)) {
        is_switching_ = true;
        take_over(etcd, standby, *operator_socket);
        is_switching_ = load_state(directory_.files()).value_or(state_).may_have_ended;
      } else if (can_compare_ && !has_ended_ && Clock::now() >= next_comparison) {
        const Result<etcd::StandbyStatus> status = compare(etcd, standby);
        next_comparison = Clock::now() + (status ? options_.compare_interval : std::min(options_.compare_interval, 5s));
        status ? say(describe(*status)) : reminder.say("no comparison: " + status.error().text);
      }
    }
    if (Result<FollowerState> state = load_state(directory_.files())) {
      state->has_ended = true;
      std::ignore = save_state(directory_.files(), *state);  // it only spares later commands a call to the standby
    }
    say(std::string(kSwitchIsComplete));
    std::_Exit(0);
  }

  [[nodiscard]] static std::string describe(const etcd::StandbyStatus& status) {
    return "revision " + std::to_string(status.compared_revision) + ": " +
           (status.difference.empty() ? "equal" : "DIFFERENT: " + status.difference) + "; " +
           std::to_string(status.lag()) + " entries behind";
  }

  void seed(EtcdClient& etcd) {
    while (port_.status().last_index == 0) {
      std::this_thread::sleep_for(10ms);
    }
    say("receiving etcd's log; saving the seed");
    if (const Status saved = with_retries([&]() -> Status {
          QUORATE_TRY(directory_.make_seed(etcd, state_, port_.status().base_index));
          return {};
        });
        !saved) {
      exit_with("cannot save the seed: " + saved.error().text + ". Start the follower again, or run `abort`");
    }
    say("the seed is complete. For each member of the standby, run `quorate import etcd " +
        shell_word(directory_.path() + "/seed") +
        " --name NAME --data-dir DIR --initial-cluster ...`, and start it with --listen-standby-urls");
  }

  /// The switch proceeds only while the operator's command is connected.
  void take_over(EtcdClient& etcd, StandbyClient& standby, const client::Socket& socket) {
    std::array<char, 4096> request{};
    socket.set_timeout(1000);
    const std::size_t size = socket.receive(request);
    const auto options = codec::decode_message<SwitchOptions>(ByteView(request.data(), size), kSwitchFields);
    if (size == 0 || !options) {
      return;
    }
    const auto now = [] { return Instant(std::chrono::duration_cast<Duration>(Clock::now().time_since_epoch())); };
    TakeOver procedure(etcd, standby, port_, directory_.files(), now, *options);
    std::string last_step;
    auto check_pause = 100ms;  // doubles, because each attempt may make etcd hash its whole database
    std::string last_error;
    const auto report = [&](Progress progress, const std::string& text, std::string& last) {
      if (std::exchange(last, text) != text) {
        say(text);
        (void)socket.send_all(static_cast<char>(progress) + text + '\0');
      }
    };
    for (pollfd hangup{.fd = socket.get(), .events = POLLIN, .revents = 0}; ::poll(&hangup, 1, 0) == 0;) {
      const TakeOver::Step step = procedure.step();
      report(step == TakeOver::Step::done ? Progress::done : Progress::message, procedure.describe(), last_step);
      if (step == TakeOver::Step::done) {
        is_complete_ = true;
        return;
      }
      if (const Status advanced = procedure.advance(); !advanced && !is_temporary(advanced.error())) {
        const bool is_fenced = step != TakeOver::Step::compare && procedure.step() != TakeOver::Step::confirm;
        report(Progress::failed, advanced.error().text + (is_fenced ? ". If etcd refuses writes, run `abort`" : ""),
               last_error);
        return;
      } else if (!advanced && step == TakeOver::Step::compare && check_pause > 20s) {
        report(Progress::failed, advanced.error().text, last_error);
        return;
      } else if (!advanced) {
        report(Progress::message, "  retrying: " + advanced.error().text, last_error);
        const auto pause = step == TakeOver::Step::compare ? std::exchange(check_pause, 2 * check_pause) : 30ms;
        ::poll(&hangup, 1, static_cast<int>(pause.count()));
      } else if (procedure.step() == step) {
        std::this_thread::sleep_for(step == TakeOver::Step::remove_quorum ? 2ms : 30ms);
      }
    }
    say("the switch is interrupted; `cutover` continues it");
  }

  const FollowerOptions& options_;
  Directory& directory_;
  PeerPort& port_;
  const FollowerState state_;  ///< as of the start
  std::atomic<bool> can_compare_ = false;
  std::atomic<bool> is_switching_ = state_.may_have_ended;
  std::atomic<bool> has_ended_ = false;  ///< the standby has ended
  bool is_complete_ = false;             ///< `cutover` has succeeded; only the controller uses it
};

}  // namespace

Status with_retries(const std::function<Status()>& attempt) {
  for (const Clock::time_point end = Clock::now() + 20s;; std::this_thread::sleep_for(200ms)) {
    if (Status done = attempt(); done || !is_temporary(done.error()) || Clock::now() > end) {
      return done;
    }
  }
}

Status explain_join(EtcdClient& etcd, const FollowerOptions& options, Directory& directory) {
  const auto changes = check_join(etcd, options.peer_url.text(), directory.files().space(""), options.spool);
  QUORATE_TRY(changes);
  say("The follower can join. What `start` changes:\n- " + quorate::join(*changes, "\n- ") +
      "\nTo undo all of it, run `abort` with the same flags.");
  return {};
}

Status run_follower(const FollowerOptions& options, Directory& directory) {
  QUORATE_TRY(directory.lock(/*stops_owner=*/false));
  Result<FollowerState> state = load_state(directory.files());
  QUORATE_TRY(state);
  if (state->has_ended) {
    say(std::string(kSwitchIsComplete));
    return {};
  }
  PeerPort port(directory.loop(), options.peer_security);
  QUORATE_TRY(port.listen(options.listen_url, options.peer_tls));
  EtcdClient etcd(options.etcd, options.peer_security);
  if (state->cluster == 0) {
    QUORATE_TRY(explain_join(etcd, options, directory));
  }
  Result<Spool> spool = Spool::open(directory.files(), options.spool);
  QUORATE_TRY(spool);
  QUORATE_TRY(directory.listen());
  const auto try_to_join = [&]() -> Status {
    state = etcd::follow::join(etcd, directory.files(), options.peer_url.text());
    QUORATE_TRY(state);
    return {};
  };
  QUORATE_TRY(with_retries(try_to_join));
  etcd.expect_cluster(state->cluster);
  say("following etcd as the learner " + hex(state->learner));
  port.start(*state, std::move(*spool));
  Follower(options, directory, port, *state).run(etcd);
}

}  // namespace quorate::follow
