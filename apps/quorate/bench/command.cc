#include "bench/command.h"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <optional>
#include <random>
#include <thread>
#include <vector>

#include <CLI/CLI.hpp>

#include "base/text.h"
#include "bench/put_report.h"
#include "cluster/http_client.h"
#include "codec/varint.h"
#include "consensus/protocols/protocols.h"
#include "dev/cluster.h"
#include "net/client/rpc_client.h"
#include "server/command_line/command_line.h"

namespace quorate {
namespace {

constexpr int kTimeoutMs = 5000;
constexpr int kReadyPolls = 3000;
constexpr auto kPause = std::chrono::milliseconds(10);

struct BenchOptions {
  std::vector<std::string> endpoints;
  client::Security security;
  std::uint64_t total = 5000;
  std::uint64_t warm_up = 500;
  std::size_t value_bytes = 256;
  bool stages = false;
  std::string consensus;  ///< the protocol of the nodes that the command starts; empty: the default
};

/// Three nodes in a temporary directory. The destructor stops them and removes the directory.
class OwnCluster {
 public:
  OwnCluster() = default;
  OwnCluster(const OwnCluster&) = delete;
  OwnCluster& operator=(const OwnCluster&) = delete;
  ~OwnCluster() {
    if (cluster_) {
      for (const dev::NodePlan& node : cluster_->nodes()) {
        (void)cluster_->stop(node);
      }
    }
    std::error_code ignored;
    std::filesystem::remove_all(directory_, ignored);
  }

  Status start(const std::string& consensus) {
    directory_ = ".quorate-bench-XXXXXX";
    if (::mkdtemp(directory_.data()) == nullptr) {
      return fail(ErrorCode::io, "cannot create a temporary data directory in the current directory");
    }
    std::vector<std::string> notes;
    std::vector<std::string> flags;
    if (!consensus.empty()) {
      flags.push_back("--consensus=" + consensus);
    }
    Result<dev::Cluster> cluster = dev::Cluster::open(directory_, {.flags = std::move(flags)}, notes);
    QUORATE_TRY(cluster);
    cluster_ = std::move(*cluster);
    for (const dev::NodePlan& node : cluster_->nodes()) {
      if (const Result<pid_t> pid = cluster_->start(node, true); !pid) {
        return std::unexpected(pid.error());
      }
    }
    for (const dev::NodePlan& node : cluster_->nodes()) {
      int looks = 0;
      while (!cluster_->is_ready(node, 100)) {
        if (++looks > kReadyPolls || cluster_->running_pid(node) == 0) {
          return fail(ErrorCode::io, node.name + " did not become ready: " + cluster_->last_output(node));
        }
        std::this_thread::sleep_for(kPause);
      }
    }
    return {};
  }
  [[nodiscard]] std::vector<client::Endpoint> endpoints() const {
    std::vector<client::Endpoint> all;
    for (const dev::NodePlan& node : cluster_->nodes()) {
      all.push_back(node.endpoint());
    }
    return all;
  }

 private:
  std::string directory_;
  std::optional<dev::Cluster> cluster_;
};

Result<std::vector<StageStats>> read_stages(const std::vector<client::Endpoint>& endpoints) {
  std::vector<StageStats> all;
  for (const client::Endpoint& endpoint : endpoints) {
    const std::optional<HttpResult> response = http_get(endpoint, "/metrics", kTimeoutMs);
    if (!response || response->status != 200) {
      const Result<client::Socket> socket = client::connect_to(endpoint, kTimeoutMs);
      return fail(ErrorCode::io, socket ? endpoint.text() + " does not serve Quorate's /metrics" : socket.error().text);
    }
    all.push_back(StageStats::parse(response->body));
  }
  return all;
}

/// etcdserverpb.PutRequest{key, value}.
std::string put_request(std::string_view key, std::string_view value) {
  std::string message(1, 0x0A);
  codec::append_varint(message, key.size());
  message.append(key);
  message.push_back(0x12);
  codec::append_varint(message, value.size());
  return message.append(value);
}

/// Sends `count` puts with random keys, one at a time, and returns the latency of each.
Result<std::vector<Duration>> put_all(client::RpcClient& client, std::uint64_t count, std::size_t value_bytes,
                                      std::mt19937_64& random) {
  const std::string value(value_bytes, 'v');
  std::vector<Duration> took;
  for (std::uint64_t i = 0; i < count; ++i) {
    const std::uint64_t number = random();
    const std::string_view key(reinterpret_cast<const char*>(&number), sizeof(number));
    const auto began = std::chrono::steady_clock::now();
    const Status done =
        client.call("/etcdserverpb.KV/Put", put_request(key, value), [](std::string_view) { return Status(); });
    QUORATE_TRY(done);
    took.push_back(std::chrono::steady_clock::now() - began);
  }
  return took;
}

Status measure(const BenchOptions& options, const std::vector<client::Endpoint>& endpoints) {
  const Result<std::vector<StageStats>> roles = read_stages(endpoints);
  QUORATE_TRY(roles);
  const auto leads = std::ranges::find_if(*roles, &StageStats::is_leader);
  if (leads == roles->end()) {
    return fail(ErrorCode::io, "none of the endpoints is the leader: list all members in --endpoints");
  }
  const auto leader = static_cast<std::size_t>(leads - roles->begin());
  Result<client::Socket> socket = client::connect_to(endpoints[leader], kTimeoutMs);
  QUORATE_TRY(socket);
  client::RpcClient client(std::move(*socket), endpoints[leader]);
  std::mt19937_64 random(1);
  QUORATE_TRY(put_all(client, options.warm_up, options.value_bytes, random));
  const Result<std::vector<StageStats>> before = read_stages(endpoints);
  const Result<std::vector<Duration>> took = put_all(client, options.total, options.value_bytes, random);
  const Result<std::vector<StageStats>> after = read_stages(endpoints);
  QUORATE_TRY(before);
  QUORATE_TRY(took);
  QUORATE_TRY(after);
  std::printf("%llu sequential puts of %zu bytes to the leader %s\n", static_cast<unsigned long long>(options.total),
              options.value_bytes, endpoints[leader].text().c_str());
  std::fputs(latency_line(*took).c_str(), stdout);
  if (options.stages) {
    std::fputs(stage_table(*before, *after, leader, *took).c_str(), stdout);
  }
  return {};
}

int run_benchmark(const BenchOptions& options) {
  if (const std::string problem = protocols::validate_name(options.consensus);
      !options.consensus.empty() && !problem.empty()) {
    std::cerr << "quorate bench: --consensus " << options.consensus << ": " << problem << '\n';
    return 2;
  }
  std::vector<client::Endpoint> endpoints;
  for (const std::string& text : options.endpoints) {
    const Result<client::Endpoint> endpoint = client::Endpoint::parse(text, options.security);
    if (!endpoint) {
      std::cerr << "quorate bench: " << endpoint.error().text << '\n';
      return 2;
    }
    endpoints.push_back(*endpoint);
  }
  OwnCluster own;
  Status done;
  if (endpoints.empty()) {
    done = own.start(options.consensus);
    endpoints = done ? own.endpoints() : endpoints;
  }
  done = done ? measure(options, endpoints) : done;
  if (!done) {
    std::cerr << "quorate bench: " << done.error().text << '\n';
    return 1;
  }
  return 0;
}

}  // namespace

int bench_command(std::span<const std::string> args) {
  BenchOptions options;
  CLI::App app("measure single-client request latency, broken down by stage", "quorate bench");
  app.require_subcommand(1);
  CLI::App& put = *app.add_subcommand("put", "send sequential puts with random 8-byte keys from one client");
  put.add_flag("--stages", options.stages, "print the latency of each stage of a put");
  put.add_option("--endpoints", options.endpoints, "client endpoints of all members (default: start three nodes)")
      ->delimiter(',');
  add_security_flags(put, options.security);
  add_consensus_flag(put, options.consensus, "consensus protocol for the nodes started by this command")
      ->type_name(join(protocols::ordered(), "|", &consensus::Protocol::name));
  put.add_option("--total", options.total, "number of puts to measure")->check(CLI::Range(1, 100'000'000));
  put.add_option("--value-bytes", options.value_bytes, "value size in bytes")->check(CLI::Range(0, 1'000'000));
  if (const std::optional<int> ended = parse_command_line(app, args)) {
    return *ended;
  }
  return run_benchmark(options);
}

}  // namespace quorate
