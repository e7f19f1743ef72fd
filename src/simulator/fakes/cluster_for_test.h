#pragma once
// The cluster of unit tests that run real consensus: a few nodes in one thread, over disks and a network in memory. A
// fixture derives its process from TestProcess, and adds a group host or a member of the library.
//
// Time is virtual and passes in steps of a millisecond. Nothing is random: a test kills, pauses or partitions a node,
// or delays its disk. The simulator (simulator/sim) has all other faults.

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "simulator/fakes/files.h"
#include "simulator/fakes/loop.h"
#include "simulator/fakes/network.h"
#include "simulator/fakes/traces.h"

namespace quorate::fakes {

/// The environment of one process.
struct TestProcess {
  TestProcess(MemoryNetwork& all, std::uint64_t number, TestDisk& disk, std::uint64_t seed)
      : network(all, number), entropy(seed), files(disk) {}

  /// A process with worker threads hides this, and runs their jobs. False if there were none.
  bool run_jobs() { return false; }

  TestLoop loop;
  MemoryNetwork::Node network;
  TestEntropy entropy;
  TestFiles files;
};

template <class Process>
struct TestNode {
  TestDisk disk;
  std::unique_ptr<Process> process;  ///< null while the node is down
  Duration disk_delay{};             ///< latency of each asynchronous disk operation
  std::optional<Duration> disk_done;
  std::optional<Duration> paused_for;
};

/// `Node` is a TestNode, or derives from one. Nodes are numbered from 1.
template <class Node>
class TestCluster {
 public:
  explicit TestCluster(std::uint64_t size) : nodes(size) {}

  [[nodiscard]] auto& process(std::uint64_t number) { return *nodes[number - 1].process; }
  [[nodiscard]] bool is_reachable(std::uint64_t number) const {
    return nodes[number - 1].process != nullptr && !network.cut.contains(number);
  }

  /// Pauses the node; its clock keeps running.
  void stand_still(std::uint64_t number) {
    nodes[number - 1].paused_for.emplace();
    network.stand_still(number);
  }
  void go_on(std::uint64_t number) {
    Node& node = nodes[number - 1];
    if (const std::optional<Duration> paused_for = std::exchange(node.paused_for, {}); paused_for && node.process) {
      node.process->loop.stand_still(*paused_for);
    }
    network.go_on(number);
  }

  void run(Duration time) {
    for (const Duration end = passed_ + time; passed_ < end; settle()) {
      passed_ += kStep;
      for (Node& node : nodes) {
        if (node.paused_for) {
          *node.paused_for += kStep;
        } else if (node.process != nullptr) {
          node.process->loop.pass(kStep);
        }
      }
    }
  }
  /// Runs until `done` is true, at most for `limit`.
  bool run_until(const std::function<bool()>& done, Duration limit = std::chrono::seconds(20)) {
    for (Duration waited{}; waited < limit; waited += kStep) {
      if (done()) {
        return true;
      }
      run(kStep);
    }
    return done();
  }

  MemoryNetwork network;
  TestTraces traces;
  std::vector<Node> nodes;

 private:
  static constexpr Duration kStep = std::chrono::milliseconds(1);

  void settle() {
    for (int bound = 0; bound < 1000; ++bound) {
      bool any = network.deliver();
      for (Node& node : nodes) {
        if (node.process != nullptr && !node.paused_for) {
          any = complete_one(node) || any;
          any = node.process->run_jobs() || any;
          node.process->loop.end_iteration();
        }
      }
      if (!any) {
        return;
      }
    }
  }
  /// Completes the oldest disk operation, if it is due.
  bool complete_one(Node& node) {
    TestFiles& files = node.process->files;
    if (node.disk_delay != Duration{} && files.has_work()) {
      node.disk_done = node.disk_done.value_or(passed_ + node.disk_delay);
      if (passed_ < *node.disk_done) {
        return false;
      }
    }
    node.disk_done.reset();
    return files.complete_one();
  }

  Duration passed_{};
};

}  // namespace quorate::fakes
