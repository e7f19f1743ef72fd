#include "etcd/api/recipes/observer.h"

#include "etcd/wire/prefix.h"

namespace quorate::etcd {

namespace pb = etcdserverpb;
namespace election = v3electionpb;

void Observer::begin() {
  stage_ = Stage::looking;
  send_request("/etcdserverpb.KV/Range", first_created(prefix_));
}

void Observer::on_response(ByteView message) {
  if (stage_ != Stage::looking) {
    const auto seen = read<pb::WatchResponse>(message);
    if (seen.canceled()) {
      on_failure(rpc::Code::unknown, {});
    } else {
      stage_ == Stage::waiting ? on_first_keys(seen) : on_changes(seen);
    }
    return;
  }
  const auto found = read<pb::RangeResponse>(message);
  if (!found.kvs().empty()) {
    show(found.header(), found.kvs(0));
    follow(found.kvs(0).key(), found.header().revision() + 1);
    return;
  }
  stage_ = Stage::waiting;
  pb::WatchCreateRequest request;
  request.set_key(prefix_);
  request.set_range_end(wire::end_of_prefix(prefix_));
  request.set_start_revision(found.header().revision());
  request.add_filters(pb::WatchCreateRequest::NODELETE);
  watch(request);
}

void Observer::on_first_keys(const pb::WatchResponse& seen) {
  if (seen.events().empty()) {
    return;
  }
  const mvccpb::KeyValue& first = seen.events(0).kv();
  pb::ResponseHeader header = seen.header();
  header.set_revision(first.mod_revision());
  show(header, first);
  follow(first.key(), first.mod_revision() + 1);
}

void Observer::on_changes(const pb::WatchResponse& seen) {
  for (const mvccpb::Event& event : seen.events()) {
    if (event.type() == mvccpb::Event::DELETE) {
      begin();  // looks for the next leader
      return;
    }
    show(seen.header(), event.kv());
  }
}

void Observer::show(const pb::ResponseHeader& header, const mvccpb::KeyValue& leader) {
  election::LeaderResponse response;
  *response.mutable_header() = header;
  *response.mutable_kv() = leader;
  send(response);
}

void Observer::follow(const std::string& key, std::int64_t from_revision) {
  stage_ = Stage::following;
  pb::WatchCreateRequest request;
  request.set_key(key);
  request.set_start_revision(from_revision);
  watch(request);
}

void Observer::on_drain() { fail(kStopped.code, kStopped.text); }

void Observer::on_failure(rpc::Code, const std::string&) { fail(rpc::Code::unknown, "election: observe closed early"); }

}  // namespace quorate::etcd
