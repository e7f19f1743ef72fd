#pragma once
// The threads of one node, and the components on its loop.
//
// Invariants:
//   1. The loop's thread creates, runs and destroys all components. So a node that has failed or was removed releases
//      its port and its directory without close().
//   2. Without Options::apply_on_loop, the loop runs no user code, except the state machines' destructors.
//   3. On shutdown the inbox closes first, so no other thread waits for the loop while the loop waits for that thread.
// Owned by v1::Node. The public functions are thread-safe.

#include <atomic>
#include <cstddef>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "env/posix/data_directory.h"
#include "env/posix/entropy.h"
#include "env/posix/files.h"
#include "library/runtime/executor_thread.h"
#include "library/runtime/inbox.h"
#include "library/runtime/peer_transport.h"
#include "library/state/record_file.h"

namespace quorate::library {

class Runtime : private MemberOwner, private TraceSink {
 public:
  /// `options` must be validated already.
  Runtime(v1::Options options, std::unique_ptr<posix::EventLoop> loop);
  ~Runtime() override { close(); }
  Runtime(const Runtime&) = delete;
  Runtime& operator=(const Runtime&) = delete;

  /// Starts the loop's thread, and waits until the member listens.
  [[nodiscard]] v1::Result<void> start();
  /// Stops the node and waits for its threads to end. Does not wait if called on one of the library's threads.
  void close();

  [[nodiscard]] v1::Result<std::shared_ptr<v1::detail::AnyGroup>> open_group(v1::GroupNumber number,
                                                                             v1::detail::StateMachineType type);
  [[nodiscard]] v1::Pending<void> add_member(v1::Member member);
  [[nodiscard]] v1::Pending<void> remove_member(std::string name);
  [[nodiscard]] v1::Pending<void> can_stop(std::string name);
  [[nodiscard]] v1::NodeStatus status();
  [[nodiscard]] std::string metrics();

 private:
  struct GroupWorkers final : Workers {
    GroupWorkers(v1::GroupNumber group, Inbox& the_loop);
    void post(Worker worker, Job job) override;

    Inbox& loop;
    const std::shared_ptr<ExecutorThread> apply;
    ExecutorThread saving;
    ExecutorThread transfer;
  };
  /// The components that live on the loop, in order of construction.
  struct Components {
    posix::SystemEntropy entropy;
    std::optional<posix::DataDirectory> directory;
    std::unique_ptr<posix::PosixFiles> files;
    std::unique_ptr<RecordFile> records;
    std::unique_ptr<PeerTransport> peer_transport;
    std::map<v1::GroupNumber, GroupWorkers> workers;
    std::unique_ptr<Member> member;
  };

  // On the loop's thread.
  void run(std::promise<v1::Result<void>> started);
  [[nodiscard]] v1::Result<node::ClusterIdentity> find_identity();
  [[nodiscard]] Status start_member(node::ClusterIdentity identity);
  [[nodiscard]] GroupWorkers& workers_of(v1::GroupNumber group) override;
  void on_log(v1::Severity severity, std::string line) override;
  void on_leader(v1::GroupNumber group, std::string leader) override;
  void on_ended() override { has_ended_ = true; }
  [[nodiscard]] history::Reading read_syncs() override;
  void trace(const TraceEvent& /*event*/) override {}

  const v1::Options options_;
  std::unique_ptr<posix::EventLoop> loop_;
  const std::shared_ptr<Inbox> inbox_;
  /// The thread that runs the user's callbacks for log lines, leader changes and node-level calls.
  const std::shared_ptr<ExecutorThread> events_ = std::make_shared<ExecutorThread>("quorate-events");
  std::atomic<std::size_t> waiting_lines_{0};
  std::unique_ptr<Components> components_;
  bool has_ended_ = false;
  std::mutex closing_;
  std::thread thread_;
};

}  // namespace quorate::library
