// A sharded key-value store: one member with an HTTP frontend. Each shard is a group. README.md shows its use.

#include <algorithm>
#include <cstdint>
#include <iostream>
#include <iterator>
#include <map>
#include <optional>
#include <regex>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

#include <httplib.h>
#include <quorate/node.h>

#include "shard.h"

namespace {

using httplib::Request;
using httplib::Response;

constexpr quorate::GroupNumber kShards = 16;  // numbered from 1
constexpr std::size_t kReplicas = 3;

/// FNV-1a. Unlike std::hash, it is the same in every build.
quorate::GroupNumber shard_of(const std::string& key) {
  std::uint32_t hash = 2166136261;
  for (const unsigned char byte : key) hash = (hash ^ byte) * 16777619;
  return hash % kShards + 1;
}

void respond(Response& response, int status, const std::string& text) {
  response.status = status;
  response.set_content(text, "text/plain");
}

template <class T>
bool succeeded(Response& response, const quorate::Result<T>& result) {
  if (result) return true;
  const quorate::Error& error = result.error();
  int status = error.may_be_applied() ? 504 : 503;
  if (error.code == quorate::ErrorCode::refused) status = 400;
  respond(response, status, error.text + "\n");
  return false;
}

struct Endpoint {
  std::string host;
  int port = 0;
  std::string url;
};

class Store {
 public:
  /// Every member opens every shard. It gets a replica only of those that are placed on it.
  Store(const quorate::Options& options, std::map<std::string, Endpoint> frontends)
      : node_(quorate::Node::open(options).value()), frontends_(std::move(frontends)) {
    for (quorate::GroupNumber number = 1; number <= kShards; ++number) {
      shards_.emplace(number, node_.group<Shard>(number).value());
    }
  }

  void get(const Request& request, Response& response) const {
    const std::string key = request.matches[1];
    const auto& shard = shards_.at(shard_of(key));
    const auto value = shard.read([key](const Shard& state) { return state.get(key); }).get();
    if (!succeeded(response, value)) return redirect_if_elsewhere(shard, request, response);
    respond(response, *value ? 200 : 404, value->value_or(""));
  }

  void put_or_erase(const Request& request, Response& response) const {
    const std::string key = request.matches[1];
    const auto& shard = shards_.at(shard_of(key));
    const auto value = request.method == "PUT" ? std::optional(request.body) : std::nullopt;
    if (!succeeded(response, shard.submit(Shard::command(key, value)).get())) {
      redirect_if_elsewhere(shard, request, response);
    }
  }

  void list_shards(const Request&, Response& response) const {
    std::ostringstream out;
    for (const quorate::GroupStatus& shard : node_.status().groups) {
      out << shard.number << (shard.is_hosted ? " local" : " remote");
      for (const std::string& name : shard.placement.value_or(quorate::Placement()).voters) out << " " << name;
      out << "\n";
    }
    respond(response, 200, out.str());
  }

  void move_shard(const Request& request, Response& response) const {
    const auto number = static_cast<quorate::GroupNumber>(std::stoi(request.matches[1]));
    if (shards_.count(number) == 0) return respond(response, 404, "no such shard\n");
    std::istringstream body(request.body);
    const std::vector<std::string> names(std::istream_iterator<std::string>(body), {});
    succeeded(response, node_.place_group(number, {names}).get());
  }

  /// Spreads the shards over the reachable members. All shards move concurrently.
  void rebalance(const Request&, Response& response) const {
    const std::vector<std::string> names = reachable_members();
    if (names.size() < kReplicas) return respond(response, 503, "too few members are reachable\n");
    std::vector<quorate::Pending<void>> moves;
    for (quorate::GroupNumber number = 1; number <= kShards; ++number) {
      quorate::Placement placement;
      for (std::size_t i = 0; i < kReplicas; ++i) placement.voters.push_back(names[(number - 1 + i) % names.size()]);
      moves.push_back(node_.place_group(number, placement));
    }
    for (auto& move : moves) succeeded(response, move.get());
  }

 private:
  std::vector<std::string> reachable_members() const {
    std::vector<std::string> names;
    for (const quorate::MemberStatus& member : node_.status().members) {
      if (member.is_linked) names.push_back(member.name);
    }
    std::sort(names.begin(), names.end());
    return names;
  }

  /// Replaces a 503 with a redirect to a reachable host of the shard. A call that may have had an effect keeps its 504.
  void redirect_if_elsewhere(const quorate::Group<Shard>& shard, const Request& request, Response& response) const {
    const quorate::GroupStatus status = shard.status();
    if (response.status != 503 || status.is_hosted || !status.placement) return;
    const std::vector<std::string>& hosts = status.placement->voters;
    const std::vector<std::string> reachable = reachable_members();
    const auto host = std::find_first_of(hosts.begin(), hosts.end(), reachable.begin(), reachable.end());
    if (host == hosts.end()) return;
    response.set_redirect(frontends_.at(*host).url + request.target, 307);
  }

  quorate::Node node_;
  const std::map<std::string, Endpoint> frontends_;  // by member name
  std::map<quorate::GroupNumber, quorate::Group<Shard>> shards_;
};

void serve(const Store& store, const Endpoint& endpoint, std::size_t max_body_bytes) {
  const auto handler = [&store](auto function) {
    return [&store, function](const Request& request, Response& response) { (store.*function)(request, response); };
  };
  httplib::Server http;
  http.set_payload_max_length(max_body_bytes);
  http.Get("/keys/(.+)", handler(&Store::get));
  http.Put("/keys/(.+)", handler(&Store::put_or_erase));
  http.Delete("/keys/(.+)", handler(&Store::put_or_erase));
  http.Get("/shards", handler(&Store::list_shards));
  http.Put(R"(/shards/(\d{1,9}))", handler(&Store::move_shard));
  http.Post("/rebalance", handler(&Store::rebalance));
  if (!http.listen(endpoint.host, endpoint.port)) {
    throw std::runtime_error("cannot listen on port " + std::to_string(endpoint.port));
  }
}

}  // namespace

int main(int count, char** words) try {
  const std::invalid_argument usage("usage: sharded NAME MEMBER=HOST:PEER_PORT:HTTP_PORT...");
  if (count < 3) throw usage;
  quorate::Options options;
  options.name = words[1];
  options.directory = words[1];
  options.on_log = [](quorate::Severity, std::string_view line) { std::cerr << std::string(line) + "\n"; };
  std::map<std::string, Endpoint> frontends;
  const std::regex member(R"((.+)=(\[(.+)\]|[^:]+):(\d+):(\d+))");  // an IPv6 address is in brackets
  for (int i = 2; i < count; ++i) {
    std::cmatch part;
    if (!std::regex_match(words[i], part, member)) throw usage;
    options.members.push_back({part[1], part.format("$2:$4")});
    frontends[part[1]] = {part[3].matched ? part[3] : part[2], std::stoi(part[5]), part.format("http://$2:$5")};
  }
  const Store store(options, frontends);
  serve(store, frontends.at(options.name), options.max_command_bytes);
} catch (const std::exception& error) {
  std::cerr << "sharded: " << error.what() << "\n";
  return 1;
}
