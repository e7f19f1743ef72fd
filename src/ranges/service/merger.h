#pragma once
// Drives the merge of a source range into a target range. It runs on the target's leader, after the target was reserved
// for the merge. It seals the source against writes, records the source's history in the range table, and copies its
// records through the target's log.
//
// Every request is idempotent, and the target's state records the progress, so a new leader restarts from the seal. The
// target's reservation is cancelled only if it is certain that the seal can never succeed.
// Owned by the StepExecutor, on the loop.

#include <cstdint>
#include <optional>
#include <vector>

#include "ranges/service/request_router.h"

namespace quorate::ranges {

class Merger {
 public:
  /// `target` must already be reserved for the merge (see Reserve), and must outlive this object.
  Merger(Context& context, RangeTableService& range_table, RequestHandler& requests, RequestRouter& router,
         const LocalRange& target);
  ~Merger() { abandon_all(); }
  Merger(const Merger&) = delete;
  Merger& operator=(const Merger&) = delete;

  [[nodiscard]] const Merge& merge() const { return merge_; }

 private:
  void begin(std::uint64_t);
  void on_sealed(std::uint64_t, const Reply& reply);
  void on_recorded(std::uint64_t, const service::Response& response);
  void export_from(Buffer from);
  void on_exported(std::uint64_t, const Reply& reply);
  void on_written(std::uint64_t, const Reply& reply);
  void write(Operation operation);
  void restart_merge();
  void abandon_all();

  Context& context_;
  RangeTableService& range_table_;
  RequestHandler& requests_;
  RequestRouter& router_;
  const LocalRange& target_;
  const Merge merge_;
  Ticket call_ = 0;
  std::optional<Ticket> recording_;  ///< a proposal to the range table
  Buffer exporting_from_;
  std::vector<Ticket> writes_;  ///< submitted writes; pages are pipelined, so several may be pending
  env::Timer timer_;
};

}  // namespace quorate::ranges
