#include "admission/port/port_admission.h"

#include <algorithm>
#include <array>
#include <utility>

namespace quorate::admission {
namespace {

constexpr Admission::Demand kCallDemand{Admission::Kind::call, kCostOfRead};
constexpr Admission::Demand kPageDemand{Admission::Kind::page, Admission::kCostOfPage};

/// False for the probes, whose responses are small, and for the JSON gateway, whose calls the API admits.
bool is_page(std::string_view target) {
  constexpr std::array<std::string_view, 5> kOtherRoots = {"livez", "readyz", "health", "v3", "v3beta"};
  target.remove_prefix(std::min(target.find_first_not_of('/'), target.size()));
  return std::ranges::find(kOtherRoots, target.substr(0, target.find_first_of("/?"))) == kOtherRoots.end();
}

}  // namespace

/// Owns a page's responder for its handler, and so learns when the handler is done.
class PortAdmission::Page {
 public:
  Page(std::shared_ptr<rpc::HttpResponder> responder, const std::shared_ptr<std::list<Grant>>& grants, Grant grant)
      : responder_(std::move(responder)), grants_(grants), grant_(grants->insert(grants->end(), std::move(grant))) {}
  ~Page() {
    if (const std::shared_ptr<std::list<Grant>> grants = grants_.lock()) {
      grant_->permit.settle(loop_time);
      grants->erase(grant_);
    }
  }
  Page(const Page&) = delete;
  Page& operator=(const Page&) = delete;

  [[nodiscard]] rpc::HttpResponder* responder() const { return responder_.get(); }

  Duration loop_time{};

 private:
  const std::shared_ptr<rpc::HttpResponder> responder_;
  const std::weak_ptr<std::list<Grant>> grants_;
  const std::list<Grant>::iterator grant_;
};

void PortAdmission::on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) {
  const Admission::Demand& demand = is_page(request.target) ? kPageDemand : kCallDemand;
  if (Grant grant = admission_.try_admit({{}, request.remote}, demand)) {
    serve(std::move(request), std::move(responder), std::move(grant));
    return;
  }
  WaitingRequest& waiting = requests_.emplace_front();
  waiting.owner = this;
  waiting.place = requests_.begin();
  waiting.request = std::move(request);
  waiting.responder = std::move(responder);
  waiting.responder->set_producer(&waiting);
  waiting.charge = {port_.memory, waiting.request.remote};
  waiting.charge.set(sizeof waiting);  // the connection counts the request's bytes
  admission_.enqueue({{}, waiting.request.remote}, demand, waiting.waiter,
                     Callback<Grant>::to<&WaitingRequest::on_admitted>(&waiting));
}

void PortAdmission::WaitingRequest::on_admitted(std::uint64_t, Grant grant) {
  std::list<WaitingRequest> keeps_this_alive;
  keeps_this_alive.splice(keeps_this_alive.end(), owner->requests_, place);
  responder->set_producer(nullptr);
  owner->serve(std::move(request), std::move(responder), std::move(grant));
}

void PortAdmission::serve(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder, Grant grant) {
  const Instant began = clock_.now();
  if (is_page(request.target)) {
    const auto page = std::make_shared<Page>(std::move(responder), page_grants_, std::move(grant));
    port_.http.on_request(std::move(request), std::shared_ptr<rpc::HttpResponder>(page, page->responder()));
    page->loop_time = clock_.now() - began;
  } else {
    port_.http.on_request(std::move(request), std::move(responder));
    grant.permit.settle(clock_.now() - began);
  }
}

}  // namespace quorate::admission
