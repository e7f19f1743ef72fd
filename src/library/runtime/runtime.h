#pragma once
// The threads of one node, and the components on its loop.
//
// Invariants:
//   1. The loop's thread creates, runs and destroys all components. So a node that has failed or was removed releases
//      its port and its directory without close().
//   2. Without Options::apply_on_loop, the loop runs no function of a state machine, not even its destructor.
//   3. On shutdown the inbox closes first, so no other thread waits for the loop while the loop waits for that thread.
//   4. Nothing is destroyed or unlocked before all of the user's code has returned, however long that takes.
// Owned by v1::Node. The public functions are thread-safe.

#include <atomic>
#include <cstddef>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>

#include <unistd.h>

#include "env/posix/data_directory.h"
#include "env/posix/entropy.h"
#include "env/posix/files.h"
#include "library/runtime/group_handle.h"
#include "library/runtime/inbox.h"
#include "library/runtime/peer_transport.h"
#include "library/runtime/thread_pool.h"
#include "library/state/record_file.h"

namespace quorate::library {

class Runtime : private MemberOwner, private TraceSink {
 public:
  /// `options` must be validated already.
  Runtime(v1::Options options, std::unique_ptr<posix::EventLoop> loop);
  /// Closes the node, and waits without a time limit.
  ~Runtime() override;
  Runtime(const Runtime&) = delete;
  Runtime& operator=(const Runtime&) = delete;

  /// Starts the loop's thread, and waits until the member listens.
  [[nodiscard]] v1::Result<void> start();
  /// Stops the node and waits for its threads to end; see v1::Node::close().
  [[nodiscard]] v1::Result<void> close();
  /// True if the last close() gave up waiting.
  [[nodiscard]] bool has_close_timed_out() const { return has_close_timed_out_; }
  /// True in a child of fork(), which has none of the node's threads and descriptors.
  [[nodiscard]] bool is_inherited() const { return ::getpid() != process_; }

  [[nodiscard]] v1::Result<std::shared_ptr<v1::detail::AnyGroup>> open_group(v1::GroupNumber number,
                                                                             v1::detail::StateMachineType type);
  /// Starts a call of v1::Node: `begin` runs on the loop, and the user's callback on the thread for events.
  template <class T = void, class Begin>
  [[nodiscard]] v1::Pending<T> call(Begin begin) {
    return begin_on_member<T>(*inbox_, events_, std::move(begin));
  }
  [[nodiscard]] v1::NodeStatus status();
  [[nodiscard]] std::string metrics();

 protected:
  /// Stops the node and waits for the loop's thread. A subclass's destructor must call it, because that thread makes
  /// virtual calls on this object.
  void stop_and_join();

 private:
  struct GroupWorkers final : Workers {
    explicit GroupWorkers(Runtime& owner);
    void post(Worker worker, Job job) override;
    /// Returns the executor for the group's state machine, and starts its thread. Only the first call decides whether
    /// it has a thread of its own. Throws std::system_error.
    [[nodiscard]] std::shared_ptr<SerialExecutor> open(v1::GroupNumber group, bool has_own_thread);
    /// Waits until all jobs have finished. Later ones are dropped.
    void end();

    Runtime& runtime;
    std::shared_ptr<ThreadPool> own_thread;
    std::shared_ptr<SerialExecutor> apply;  ///< null until open()
    SerialExecutor saving;
    SerialExecutor transfer;
    ConcurrentExecutor reads;
    std::atomic<SerialExecutor*> apply_queue{&saving};  ///< `apply`, once it exists; any worker may post to it
  };
  /// The components that live on the loop, in order of construction.
  struct Components {
    posix::SystemEntropy entropy;
    std::optional<posix::DataDirectory> directory;
    std::unique_ptr<posix::PosixFiles> files;
    std::unique_ptr<RecordFile> records;
    std::unique_ptr<PeerTransport> peer_transport;
    std::unique_ptr<env::Compressor> compressor;  ///< null if the library was built without zstd
    std::map<v1::GroupNumber, GroupWorkers> workers;
    std::unique_ptr<Member> member;
  };

  void request_stop();
  void join_loop();

  // On the loop's thread.
  void run(std::promise<v1::Result<void>> started);
  void close_inbox(v1::NodeStatus last);
  void end_threads_and_components();
  [[nodiscard]] v1::Result<cluster::ClusterIdentity> find_identity();
  [[nodiscard]] Status start_member(cluster::ClusterIdentity identity);
  [[nodiscard]] GroupWorkers& workers_of(v1::GroupNumber group) override;
  void on_log(v1::Severity severity, std::string line, node::Notice::Topic topic) override;
  void on_leader(v1::GroupNumber group, std::string leader) override;
  void on_members(std::vector<v1::MemberStatus> members) override;
  [[nodiscard]] bool frees_space(v1::GroupNumber group, std::string_view command);
  void on_ended() override { has_ended_ = true; }
  [[nodiscard]] history::Reading read_syncs() override;
  void trace(const TraceEvent& /*event*/) override {}

  const v1::Options options_;
  const pid_t process_ = ::getpid();
  const std::shared_ptr<CallbackRules> rules_ = std::make_shared<CallbackRules>();
  std::unique_ptr<posix::EventLoop> loop_;
  const std::shared_ptr<Inbox> inbox_;
  const std::shared_ptr<ThreadPool> apply_pool_;
  const std::shared_ptr<ThreadPool> saving_pool_;
  const std::shared_ptr<ThreadPool> transfer_pool_;
  const std::shared_ptr<ThreadPool> read_pool_;
  const std::shared_ptr<ThreadPool> events_thread_ = std::make_shared<ThreadPool>("quorate-events", 1);
  /// Runs the user's callbacks for log lines, leader changes and node-level calls.
  const std::shared_ptr<SerialExecutor> events_ = std::make_shared<SerialExecutor>(events_thread_, rules_);
  std::atomic<std::size_t> waiting_lines_{0};
  std::unique_ptr<Components> components_;
  bool has_ended_ = false;
  std::promise<void> finishing_;
  const std::shared_future<void> finished_ = finishing_.get_future();  ///< ready when `thread_` has nothing left to do
  std::atomic<v1::GroupNumber> awaited_group_ = 0;  ///< the group whose workers the shutdown waits for; 0: none
  std::atomic<bool> has_close_timed_out_ = false;
  std::mutex joining_;
  std::thread thread_;
};

}  // namespace quorate::library
