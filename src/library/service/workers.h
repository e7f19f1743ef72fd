#pragma once
// The workers of one group, as queues of jobs. The runtime has pools of threads; the simulator runs the jobs in virtual
// time.
//
// Invariants:
//   1. The jobs of one worker run one at a time, in the order of posting, and never inside post(). Only the jobs
//      of Worker::read may run beside each other.
//   2. The owner stops all workers before it destroys the group's service. Jobs that have not run by then are dropped.
// post() may be called on any worker.

#include <cstdint>
#include <functional>

namespace quorate::library {

enum class Worker : std::uint8_t {
  loop,      ///< the node's event loop
  apply,     ///< runs the user's state machine; not used with GroupConfig::applies_on_loop
  saving,    ///< runs long file operations: saving a state, writing a backup, deleting files
  transfer,  ///< reads and writes snapshot chunks, which must not queue behind long file operations
  read,      ///< runs the reads of a state machine with `concurrent_reads`
};

using Job = std::move_only_function<void()>;

class Workers {
 public:
  virtual ~Workers() = default;
  virtual void post(Worker worker, Job job) = 0;
};

}  // namespace quorate::library
