#include "admin/members_file_commands.h"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <thread>
#include <vector>

#include <netdb.h>

#include "base/text.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"
#include "server/config/members_file.h"
#include "server/members/peer_queries.h"
#include "server/members/server_file_bootstrap.h"

namespace quorate {
namespace {

using group::JoinStatus;

constexpr auto kPauseBetweenRounds = std::chrono::milliseconds(250);
constexpr int kRoundsWithoutData = 8;  // until `wait-removed` believes that no server with data would be stopped

/// The responses of the listed servers to one question.
struct JobRound {
  std::vector<JoinStatus> statuses;
  std::string text;  ///< the state of each server

  [[nodiscard]] bool has(JoinStatus status) const { return std::ranges::count(statuses, status) > 0; }
};

std::string describe_job_status(JoinStatus status) {
  switch (status) {
    case JoinStatus::no_data: return "has no data";
    case JoinStatus::member: return "is done";
    case JoinStatus::awaited: return "has an older members file, or its membership is still changing";
    default: return "does not use --members-file";
  }
}

Result<JobRound> ask_listed_servers(const server::MembersFile& file, const server::PeerOptions& peers,
                                    const std::string& question) {
  std::vector<std::string> addresses;
  for (const server::InitialMember& member : file.members) {
    addresses.push_back(member.peer_urls.front().transport_address());
  }
  JobRound round;
  std::vector<std::string> states;
  for (const peer::MembersQuery::Outcome& outcome : server::query_members(addresses, peers, question)) {
    if (outcome.address.empty()) {
      return std::unexpected(outcome.response.error());
    }
    std::string state = outcome.response ? "did not respond like a Quorate node" : outcome.response.error().text;
    if (const std::optional<group::MembersReply> response = group::members_reply_in(outcome.response)) {
      round.statuses.push_back(response->join_status);
      state = describe_job_status(response->join_status);
    }
    states.push_back(cluster::display_address(outcome.address) + " " + state);
  }
  std::ranges::sort(states);
  round.text = join(states, "; ");
  return round;
}

/// True if none of these servers can have data: each responds that it is empty, or its name does not exist.
bool are_absent_or_empty(const std::vector<server::Url>& urls, const server::PeerOptions& peers,
                         const std::string& question) {
  std::vector<std::string> addresses;
  for (const server::Url& url : urls) {
    // posix::look_up() reports a DNS outage like a missing name, but only the latter shows that a server is absent.
    addrinfo* found = nullptr;
    const int error = ::getaddrinfo(url.host.c_str(), nullptr, nullptr, &found);
    if (error == 0) {
      ::freeaddrinfo(found);
    }
    if (error != EAI_NONAME) {
      addresses.push_back(url.transport_address());
    }
  }
  return std::ranges::all_of(server::query_members(addresses, peers, question), [](const auto& outcome) {
    const std::optional<group::MembersReply> response = group::members_reply_in(outcome.response);
    return response && response->join_status == JoinStatus::no_data;
  });
}

}  // namespace

void MembersFileCommands::add_to(CLI::App& member) {
  bootstrap_ =
      member.add_subcommand("bootstrap", "create a cluster of the servers in a members file, if all are empty");
  wait_removed_ =
      member.add_subcommand("wait-removed", "wait until the members that a members file does not list are removed");
  tls::Settings& tls = peers_.tls.settings;
  for (CLI::App* command : {bootstrap_, wait_removed_}) {
    command->add_option("FILE", path_, "the servers' --members-file")->required();
    command->add_option("--peer-cert-file", tls.cert_file, "a member's certificate, for https peer URLs");
    command->add_option("--peer-key-file", tls.key_file, "private key for --peer-cert-file");
    command->add_option("--peer-trusted-ca-file", tls.trusted_ca_file, "CA bundle for verifying the servers");
    add_seconds_flag(*command, "--wait", wait_seconds_, "give up after this many seconds");
  }
  wait_removed_
      ->add_option("--surplus", surplus_urls_,
                   "peer URLs of all servers that will be stopped; if each is empty or has no DNS name, also succeed "
                   "while the cluster is down")
      ->type_name("URL,...");
}

int MembersFileCommands::run() const {
  constexpr std::string_view kCommand = "quorate member";
  const Result<server::MembersFile> file = server::read_members_file(path_);
  if (!file) {
    return print_error(kCommand, file.error().text, 2);
  }
  const Result<std::vector<server::Url>> surplus =
      surplus_urls_.empty() ? std::vector<server::Url>() : server::parse_urls("surplus", surplus_urls_);
  if (!surplus) {
    return print_error(kCommand, surplus.error().text, 2);
  }
  const bool bootstraps = bootstrap_->parsed();
  if (bootstraps && file->forbids_bootstrap) {
    print_line("nothing was done: the file has the line no-bootstrap");
    return 0;
  }
  const cluster::ServerList servers = server::server_list_of(file->members);
  const std::string question = bootstraps ? cluster::bootstrap_request(servers) : cluster::removal_query(servers);
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(wait_seconds_);
  std::string printed;
  int rounds_without_data = 0;
  while (std::chrono::steady_clock::now() < deadline) {
    const Result<JobRound> round = ask_listed_servers(*file, peers_, question);
    if (!round) {
      return print_error(kCommand, round.error().text);
    }
    if (round->has(JoinStatus::member) && (bootstraps || !round->has(JoinStatus::awaited))) {
      print_line(bootstraps ? "the cluster exists" : "the cluster has no members other than those of the file");
      return 0;
    }
    const bool has_data =
        round->has(JoinStatus::awaited) || surplus->empty() || !are_absent_or_empty(*surplus, peers_, question);
    rounds_without_data = has_data ? 0 : rounds_without_data + 1;
    if (rounds_without_data == kRoundsWithoutData) {
      print_line("the cluster is down, but no server with data will be stopped: " + round->text);
      return 0;
    }
    if (std::exchange(printed, round->text) != round->text) {
      print_line("waiting: " + printed);
      std::fflush(stdout);
    }
    std::this_thread::sleep_for(kPauseBetweenRounds);
  }
  return print_error(kCommand, "timed out after " + std::to_string(wait_seconds_) + " s; see the servers' logs");
}

}  // namespace quorate
