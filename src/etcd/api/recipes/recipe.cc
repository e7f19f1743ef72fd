#include "etcd/api/recipes/recipe.h"

#include <optional>
#include <utility>

#include "etcd/api/recipes/recipe_service.h"
#include "etcd/wire/prefix.h"

namespace quorate::etcd {

namespace pb = etcdserverpb;

pb::RangeRequest first_created(const std::string& prefix) {
  pb::RangeRequest request;
  request.set_key(prefix);
  request.set_range_end(wire::end_of_prefix(prefix));
  request.set_limit(1);
  request.set_sort_target(pb::RangeRequest::CREATE);
  request.set_sort_order(pb::RangeRequest::ASCEND);
  return request;
}

pb::RangeRequest last_created(const std::string& prefix, std::int64_t max_create_revision) {
  pb::RangeRequest request = first_created(prefix);
  request.set_sort_order(pb::RangeRequest::DESCEND);
  request.set_max_create_revision(max_create_revision);
  return request;
}

pb::TxnRequest if_created_at(const std::string& key, std::int64_t create_revision) {
  pb::TxnRequest request;
  pb::Compare& compare = *request.add_compare();
  compare.set_key(key);
  compare.set_target(pb::Compare::CREATE);
  compare.set_result(pb::Compare::EQUAL);
  compare.set_create_revision(create_revision);
  return request;
}

Recipe::Recipe(RecipeService& service, rpc::Call& call)
    : service_(service),
      deadline_(call.deadline()),
      call_(&call),
      caller_(call),
      inner_charge_(service.api().config.client_memory, call.remote()) {
  call.owner = this;
}

void Recipe::on_call_gone(rpc::Call&) {
  call_ = nullptr;
  inner_charge_.set(2 * inner_charge_.bytes());  // no connection counts the fields any more
  if (on_client_gone()) {
    on_inner(0);  // process any response that was held back because the client was reading too slowly
  } else {
    service_.end(*this, {});
  }
}

void Recipe::send_request(std::string_view path, const google::protobuf::Message& request) {
  inner_.reset();
  Buffer bytes = encode(request);
  inner_charge_.set(bytes.size());
  inner_ =
      std::make_unique<InnerCall>(service_.api(), service_.server(), caller_, path, std::move(bytes),
                                  has_deadline_ ? deadline_ : Instant::max(), Callback<>::to<&Recipe::on_inner>(this));
}

void Recipe::watch(const pb::WatchCreateRequest& request) {
  pb::WatchRequest whole;
  *whole.mutable_create_request() = request;
  send_request("/etcdserverpb.Watch/Watch", whole);
}

void Recipe::on_inner(std::uint64_t) {
  if (inner_ == nullptr || (call_ != nullptr && call_->unsent_bytes() > rpc::kResumeBelowBytes)) {
    return;  // on_writable() calls this function again once the client has read more
  }
  if (const std::optional<Buffer> message = inner_->next_message(); message.has_value()) {
    on_response(message->view());
  } else if (inner_->is_finished() && inner_->code() != rpc::Code::ok) {
    const rpc::Code code = inner_->code();
    const std::string text = inner_->text();
    on_failure(code, text);
  }
}

Term Recipe::term() const { return service_.term(); }

void Recipe::send_encoded(const Buffer& response) { service_.api().responder.send(*call_, response); }

void Recipe::end() { service_.end(*this, {}); }

void Recipe::fail(rpc::Code code, std::string_view text) { service_.end(*this, {code, text}); }

}  // namespace quorate::etcd
