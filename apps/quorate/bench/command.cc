#include "bench/command.h"

#include <algorithm>
#include <chrono>
#include <csignal>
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
#include "consensus/protocols/protocols.h"
#include "dev/cluster.h"
#include "etcd/rpc.pb.h"
#include "net/client/http/http_client.h"
#include "net/client/node_connection.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"

namespace quorate {
namespace {

constexpr int kTimeoutMs = 5000;
constexpr int kReadyPolls = 3000;
constexpr auto kPause = std::chrono::milliseconds(10);
constexpr std::string_view kBenchPrefix = "/quorate-bench/";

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
    const std::optional<client::HttpResult> response = client::http_get(endpoint, "/metrics", kTimeoutMs);
    if (!response || response->status != 200) {
      const Result<client::Socket> socket = client::connect_to(endpoint, kTimeoutMs);
      return fail(ErrorCode::io, socket ? endpoint.text() + " does not serve Quorate's /metrics" : socket.error().text);
    }
    all.push_back(StageStats::parse(response->body));
  }
  return all;
}

sigset_t interrupting_signals() {
  sigset_t signals;
  ::sigemptyset(&signals);
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
    // A blocked signal is queued even if it is ignored, as SIGHUP is under nohup.
    struct sigaction action{};
    if (::sigaction(signal, nullptr, &action) == 0 && action.sa_handler != SIG_IGN) {
      ::sigaddset(&signals, signal);
    }
  }
  return signals;
}

/// Sends `count` puts with random keys under `prefix`, one at a time, and returns the latency of each.
Result<std::vector<Duration>> put_all(client::NodeConnection& leader, const std::string& prefix, std::uint64_t count,
                                      std::size_t value_bytes, std::mt19937_64& random) {
  etcdserverpb::PutRequest request;
  request.set_value(std::string(value_bytes, 'v'));
  const sigset_t signals = interrupting_signals();
  std::vector<Duration> took;
  for (std::uint64_t i = 0; i < count; ++i) {
    if (const timespec no_wait{}; ::sigtimedwait(&signals, nullptr, &no_wait) > 0) {
      return fail(ErrorCode::io, "interrupted");
    }
    request.set_key(prefix + hex(random()));
    const std::string message = request.SerializeAsString();
    const auto began = std::chrono::steady_clock::now();
    QUORATE_TRY(leader.call("/etcdserverpb.KV/Put", message));
    took.push_back(std::chrono::steady_clock::now() - began);
  }
  return took;
}

/// `prefix` must end with a slash.
Status delete_bench_keys(client::NodeConnection& node, const std::string& prefix) {
  etcdserverpb::DeleteRangeRequest request;
  request.set_key(prefix);
  request.set_range_end(prefix.substr(0, prefix.size() - 1) + char{'/' + 1});
  QUORATE_TRY(node.call("/etcdserverpb.KV/DeleteRange", request.SerializeAsString()));
  return {};
}

/// Returns the report.
Result<std::string> time_puts(const BenchOptions& options, const std::vector<client::Endpoint>& endpoints,
                              std::size_t leader, client::NodeConnection& connection, const std::string& prefix) {
  std::mt19937_64 random(1);
  QUORATE_TRY(put_all(connection, prefix, options.warm_up, options.value_bytes, random));
  const Result<std::vector<StageStats>> before = read_stages(endpoints);
  const Result<std::vector<Duration>> took = put_all(connection, prefix, options.total, options.value_bytes, random);
  QUORATE_TRY(before);
  QUORATE_TRY(took);
  const Result<std::vector<StageStats>> after = read_stages(endpoints);
  QUORATE_TRY(after);
  return std::to_string(options.total) + " sequential puts of " + std::to_string(options.value_bytes) +
         " bytes to the leader " + endpoints[leader].text() + "\n" + latency_line(*took) +
         (options.stages ? stage_table(*before, *after, leader, *took) : "");
}

/// Writes only under a prefix of this run, and deletes it again, also after a failure or a signal.
Status measure(const BenchOptions& options, const std::vector<client::Endpoint>& endpoints) {
  const Result<std::vector<StageStats>> roles = read_stages(endpoints);
  QUORATE_TRY(roles);
  const auto leads = std::ranges::find_if(*roles, &StageStats::is_leader);
  if (leads == roles->end()) {
    return fail(ErrorCode::io, "none of the endpoints is the leader: list all members in --endpoints");
  }
  const auto leader = static_cast<std::size_t>(leads - roles->begin());
  client::NodeConnection connection(endpoints[leader], {.connect_timeout_ms = kTimeoutMs});
  const std::string prefix = std::string(kBenchPrefix) + hex(std::random_device()()) + "/";
  QUORATE_TRY(delete_bench_keys(connection, prefix));  // write nothing that we could not delete
  // put_all() takes signals between two puts. A handler would abandon a put, which could then follow the deletion.
  const sigset_t signals = interrupting_signals();
  ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  std::cerr << "writing " << options.warm_up + options.total << " keys under " << prefix << '\n';
  const Result<std::string> report = time_puts(options, endpoints, leader, connection, prefix);
  Status deleted = delete_bench_keys(connection, prefix);
  for (auto other = endpoints.begin(); !deleted && other != endpoints.end(); ++other) {
    client::NodeConnection fallback(*other, {.connect_timeout_ms = kTimeoutMs});
    deleted = delete_bench_keys(fallback, prefix);
  }
  if (deleted) {
    std::cerr << "deleted the keys; the next compaction frees their space\n";
  }
  print_text(report.value_or(""));
  if (!deleted) {
    return fail(ErrorCode::io,
                (report ? "" : report.error().without_advice() + "; ") +
                    "cannot delete the keys: " + deleted.error().without_advice(),
                "run: etcdctl del --prefix " + prefix);
  }
  QUORATE_TRY(report);
  return {};
}

int run_benchmark(const BenchOptions& options) {
  if (const std::string problem = protocols::validate_name(options.consensus);
      !options.consensus.empty() && !problem.empty()) {
    print_error("quorate bench", "--consensus " + options.consensus + ": " + problem);
    return 2;
  }
  std::vector<client::Endpoint> endpoints;
  for (const std::string& text : options.endpoints) {
    const Result<client::Endpoint> endpoint = client::Endpoint::parse(text, options.security);
    if (!endpoint) {
      print_error("quorate bench", endpoint.error().text);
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
    print_error("quorate bench", done.error().text);
    return 1;
  }
  return 0;
}

}  // namespace

int bench_command(std::span<const std::string> args) {
  BenchOptions options;
  CLI::App app("measure single-client request latency, broken down by stage", "quorate bench");
  app.require_subcommand(1);
  CLI::App& put = *app.add_subcommand("put", "send sequential puts from one client, with random keys under " +
                                                 std::string(kBenchPrefix) + ", and delete them again");
  put.add_flag("--stages", options.stages, "print the latency of each stage of a put");
  put.add_option("--endpoints", options.endpoints, "client endpoints of all members (default: start three nodes)")
      ->delimiter(',');
  add_security_flags(put, options.security);
  add_consensus_flag(put, options.consensus, "consensus protocol for the nodes started by this command")
      ->type_name(join(protocols::ordered(), "|", &consensus::Protocol::name));
  put.add_option("--total", options.total, "number of puts to measure")->check(CLI::Range(1, 100'000'000));
  put.add_option("--value-bytes", options.value_bytes, "value size in bytes")
      ->transform(byte_size())
      ->check(CLI::Range(0, 1'000'000));
  if (const std::optional<int> ended = parse_command_line(app, args)) {
    return *ended;
  }
  return run_benchmark(options);
}

}  // namespace quorate
