#pragma once
// The server's side of `quorate range`: answers the calls of messages.h from one node's key space.
//
// Invariants:
//   1. A call that changes something, or reads values, needs root.
//   2. Each call ends within a few seconds. Commands repeat calls, so the node keeps nothing for them but one upload.
// Owned by the hosted service, on the loop. Destroy it before the key space is closed.

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "ranges/admin/messages.h"
#include "service/operator_call.h"

namespace quorate::ranges {

class AdminCalls {
 public:
  /// The arguments outlive it. `replicas`: the setting.
  AdminCalls(KeySpace& space, CensusTaker& census, const env::Clock& clock, std::size_t replicas)
      : space_(space), census_(census), clock_(clock), replicas_(replicas) {}
  ~AdminCalls();
  AdminCalls(const AdminCalls&) = delete;
  AdminCalls& operator=(const AdminCalls&) = delete;

  void add_to(service::OperatorCalls& calls);

 private:
  using Done = service::OperatorCall::Done;

  struct Waiting {
    Done done;
    std::vector<Ticket> tickets{};
    std::size_t unanswered = 0;  ///< this and `answer` are only for a load
    Result<std::string> answer{};
  };

  [[nodiscard]] NodeList list_nodes();
  [[nodiscard]] Result<RangeList> list_ranges(const ListQuery& query) const;

  void serve_nodes(const Buffer& request, Done done);
  void serve_list(const Buffer& request, Done done);
  void serve_map(const Buffer& request, Done done);
  void serve_order(const Buffer& request, Done done);
  void serve_dump(const Buffer& request, Done done);
  void serve_load(const Buffer& request, Done done);
  void load(std::vector<Pair> pairs, Done done);

  [[nodiscard]] Waiting& wait(Done done);
  void on_ordered(std::uint64_t number, const Status& status);
  void on_dumped(std::uint64_t number, const Reply& reply);
  void on_loaded(std::uint64_t number, const Reply& reply);
  void finish(std::uint64_t number, const Result<std::string>& answer);

  KeySpace& space_;
  CensusTaker& census_;
  const env::Clock& clock_;
  const std::size_t replicas_;
  std::map<std::uint64_t, Waiting> waiting_;
  std::uint64_t last_number_ = 0;
  std::uint64_t upload_ = 0;  ///< LoadPiece::upload of `uploaded_`
  std::string uploaded_;
};

}  // namespace quorate::ranges
