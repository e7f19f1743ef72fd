#include "testing/runs/service_run.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "group/machine/command.h"
#include "testing/runs/run_frame.h"

namespace quorate::sim {
namespace {

struct ServiceOperation {
  GroupId group;
  std::uint32_t node = 0;
  bool is_command = false;
  std::string request;
  Instant invoked;
  Instant returned;
  std::int64_t revision = 0;  ///< log index
  std::string reply;
};

class ServiceRun final : public RunFrame {
 public:
  ServiceRun(const RunSettings& settings, const ServiceWorkload& workload)
      : RunFrame(settings), workload_(workload), clients_(settings.workload.clients) {}

  RunResult carry_out() {
    start_nodes();
    for (std::size_t i = 0; i < clients_.size(); ++i) {
      think(i);
    }
    tell("the safety phase begins");
    schedule_look();
    faults_.start(Instant(settings_.safety_phase));
    run_until(Instant(settings_.safety_phase));
    if (result_.violation.empty()) {
      liveness_phase();
    }
    if (result_.violation.empty()) {
      check_answers();
    }
    result_.acknowledged = done_.size();
    sum_up();
    return std::move(result_);
  }

 private:
  struct Client {
    std::optional<ServiceOperation> current;
    std::uint64_t sequence = 0;  ///< number of the current operation; answers with another number are late
    bool succeeded = false;      ///< true if the last operation succeeded
  };
  static constexpr std::uint64_t kClientBits = 8;

  // ---- calls from the cluster
  void tell_clients_of_end(std::uint32_t node) override {
    for (std::size_t i = 0; i < clients_.size(); ++i) {
      if (clients_[i].current && clients_[i].current->node == node) {
        finish(i, nullptr);
      }
    }
  }
  void on_command(std::uint32_t node, GroupId group, LogIndex index, const Buffer& command) override {
    const auto [known, is_new] = commands_[group].try_emplace(index, command);
    if (!is_new && known->second.view() != command.view()) {
      fail_run("I-03: n" + std::to_string(node) + " executes another command at index " +
               std::to_string(index.value()) + " of group " + std::to_string(group.value()) + " than another node did");
    }
  }

  // ---- clients
  void think(std::size_t client) {
    const auto spread =
        static_cast<std::uint64_t>((settings_.workload.think_max - settings_.workload.think_min).count());
    const Duration pause =
        settings_.workload.think_min + Duration(static_cast<std::int64_t>(random_.between(0, spread)));
    cluster_.queue().schedule(cluster_.now() + pause, Owner{}, Callback<>::to<&ServiceRun::next>(this, client));
  }
  void next(std::uint64_t client) {
    const auto node = static_cast<std::uint32_t>(random_.between(1, cluster_.node_count()));
    if (healed_ || clients_[client].current) {
      return;
    }
    if (!cluster_.node(node).is_alive()) {
      think(client);
      return;
    }
    ask(client, node, GroupId(random_.between(1, settings_.nodes.group_count)), random_.chance(2, 3));
  }
  void ask(std::size_t number, std::uint32_t at, GroupId group, bool is_command) {
    Client& client = clients_[number];
    Node& node = cluster_.node(at);
    client.current =
        ServiceOperation{.group = group,
                         .node = at,
                         .is_command = is_command,
                         .request = is_command ? workload_.next_command(random_) : workload_.next_query(random_),
                         .invoked = cluster_.now()};
    const auto to = service::AnswerTo::to<&ServiceRun::on_answer>(this, ++client.sequence << kClientBits | number);
    const Instant deadline = node.now() + settings_.workload.request_timeout;
    Buffer request = Buffer::copy_of(client.current->request);
    service::ReplicatedService& service = node.replicated_service(group);
    is_command ? service.execute(std::move(request), deadline, to) : service.read(std::move(request), deadline, to);
  }
  void on_answer(std::uint64_t token, const service::Answer& answer) {
    const std::size_t number = token & ((1U << kClientBits) - 1);
    if (clients_[number].current && clients_[number].sequence == token >> kClientBits) {
      finish(number, &answer);
    }
  }
  /// `answer` is null if no answer will come.
  void finish(std::size_t number, const service::Answer* answer) {
    Client& client = clients_[number];
    client.succeeded = answer != nullptr && answer->outcome == service::Outcome::ok;
    if (client.succeeded) {
      client.current->returned = cluster_.now();
      client.current->revision = answer->revision;
      client.current->reply = std::string(answer->body.view());
      done_.push_back(std::move(*client.current));
    } else {
      ++result_.unknown;
    }
    client.current.reset();
    if (!healed_) {
      think(number);
    }
  }

  // ---- the end
  void liveness_phase() {
    heal();
    const Instant bound = cluster_.now() + settings_.liveness_bound;
    const auto all_idle = [this] {
      return std::ranges::all_of(clients_, [](const Client& client) { return !client.current; });
    };
    if (!run_until(bound, all_idle)) {
      fail_run("V-11: a request has no answer long after its deadline");
      return;
    }
    for (std::uint32_t node = 1; node <= cluster_.node_count(); ++node) {
      for (std::uint32_t group = 1; group <= settings_.nodes.group_count; ++group) {
        do {
          pause_before_retry();
          ask(0, node, GroupId(group), true);
          if (!run_until(bound, all_idle)) {
            fail_run("V-11: no command through n" + std::to_string(node) +
                     " within the time limit after the faults were repaired");
            return;
          }
        } while (!clients_[0].succeeded);
      }
    }
  }

  void check_answers() {
    for (std::uint32_t group = 1; group <= settings_.nodes.group_count && result_.violation.empty(); ++group) {
      std::vector<const ServiceOperation*> answered;
      for (const ServiceOperation& operation : done_) {
        if (operation.group == GroupId(group)) {
          answered.push_back(&operation);
        }
      }
      check_replies(GroupId(group), answered);
      check_order(answered);
    }
  }

  void check_replies(GroupId group, std::vector<const ServiceOperation*> answered) {
    std::ranges::stable_sort(answered, {}, &ServiceOperation::revision);
    const std::unique_ptr<ServiceModel> model = workload_.make_model();
    auto command = commands_[group].begin();
    Buffer last_reply;
    for (const ServiceOperation* operation : answered) {
      for (; command != commands_[group].end() &&
             command->first.value() <= static_cast<std::uint64_t>(operation->revision);
           ++command) {
        last_reply = model->execute(state::decode_command(command->second.view())->request);
      }
      const Buffer expected = operation->is_command ? last_reply : model->read(operation->request);
      if (expected.view() != operation->reply) {
        fail_run("the answer to " + operation->request + " at index " + std::to_string(operation->revision) + " was " +
                     operation->reply + ", and should be " + std::string(expected.view()),
                 "a history");
      }
    }
  }

  /// An operation must see everything that was answered before it began.
  void check_order(std::vector<const ServiceOperation*> by_begin) {
    std::vector<const ServiceOperation*> by_end = by_begin;
    std::ranges::stable_sort(by_begin, {}, &ServiceOperation::invoked);
    std::ranges::stable_sort(by_end, {}, &ServiceOperation::returned);
    std::int64_t seen = 0;
    auto ended = by_end.begin();
    for (const ServiceOperation* operation : by_begin) {
      for (; ended != by_end.end() && (*ended)->returned < operation->invoked; ++ended) {
        seen = std::max(seen, (*ended)->revision);
      }
      if (operation->revision < seen) {
        fail_run("an answer came from index " + std::to_string(operation->revision) +
                     ", after another had come from index " + std::to_string(seen),
                 "a history");
      }
    }
  }

  const ServiceWorkload& workload_;
  std::vector<Client> clients_;
  std::vector<ServiceOperation> done_;
  /// The command that the first replica executed at each index.
  std::map<GroupId, std::map<LogIndex, Buffer>> commands_;
};

}  // namespace

RunResult run_service(RunSettings settings, const ServiceWorkload& workload) {
  settings.nodes.make_service = workload.make;
  return ServiceRun(settings, workload).carry_out();
}

}  // namespace quorate::sim
