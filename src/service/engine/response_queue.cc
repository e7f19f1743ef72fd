#include "service/engine/response_queue.h"

#include <utility>

namespace quorate::service {

void ResponseQueue::add(Request& request) {
  requests_.settle(request);
  leaving_.push_back(request.number);
  if (!std::exchange(is_scheduled_, true)) {
    loop_.defer(Callback<>::to<&ResponseQueue::deliver>(this));
  }
}

void ResponseQueue::deliver(std::uint64_t) {
  is_scheduled_ = false;
  std::vector<Ticket> leaving = std::exchange(spare_, {});
  leaving.swap(leaving_);
  const Instant now = clock_.now();
  for (const Ticket number : leaving) {
    Request* request = requests_.find(number);
    if (request == nullptr) {
      continue;  // abandoned
    }
    const Duration took = request->began == Instant() ? Duration() : now - request->began;  // 0 if refused immediately
    stats_.on_response(*request, took);
    const ResponseCallback to = request->to;
    Response response = std::move(request->result);
    response.took = took;
    response.is_read = request->kind == RequestKind::read;
    requests_.release(*request);
    if (to) {
      to(response);
    }
  }
  leaving.clear();
  spare_ = std::move(leaving);
}

}  // namespace quorate::service
