#include "etcd/api/call_latencies.h"

#include <algorithm>

#include "etcd/wire/request.h"

namespace quorate::etcd {
namespace {

constexpr std::size_t kMaxVersions = 32;
constexpr std::size_t kMaxText = 1000;
constexpr std::size_t kMaxKey = 256;

void add_key(std::string& text, std::string_view name, ByteView key) {
  if (!key.empty()) {
    text +=
        " " + std::string(name) + ":\"" + std::string(key.substr(0, kMaxKey)) + (key.size() > kMaxKey ? "...\"" : "\"");
  }
}

void add_number(std::string& text, std::string_view name, std::int64_t number) {
  if (number != 0) {
    text += " " + std::string(name) + ":" + std::to_string(number);
  }
}

void describe(std::string& text, const wire::RangeRequest& range) {
  add_key(text, "key", range.key);
  add_key(text, "range_end", range.range_end);
  add_number(text, "limit", range.limit);
  add_number(text, "revision", range.revision);
  text += range.serializable ? " serializable:true" : "";
  text += range.keys_only ? " keys_only:true" : "";
  text += range.count_only ? " count_only:true" : "";
}

void describe(std::string& text, const wire::PutRequest& put) {
  add_key(text, "key", put.key);
  add_number(text, "value_size", static_cast<std::int64_t>(put.value.size()));
  add_number(text, "lease", put.lease);
}

void describe(std::string& text, const wire::DeleteRangeRequest& erased) {
  add_key(text, "key", erased.key);
  add_key(text, "range_end", erased.range_end);
}

void describe(std::string& text, std::string_view name, wire::TxnFields ops) {
  wire::RequestOp op;
  while (text.size() < kMaxText && ops.next(op)) {
    text += " " + std::string(name) + ":<";
    switch (op.kind) {
      case wire::RequestOp::Kind::range: text += "request_range:<", describe(text, op.range), text += " >"; break;
      case wire::RequestOp::Kind::put: text += "request_put:<", describe(text, op.put), text += " >"; break;
      case wire::RequestOp::Kind::delete_range:
        text += "request_delete_range:<", describe(text, op.delete_range), text += " >";
        break;
      case wire::RequestOp::Kind::txn: text += "request_txn"; break;
      case wire::RequestOp::Kind::none: break;
    }
    text += ">";
  }
}

template <class Request>
std::string text_of(ByteView bytes) {
  Request request;
  std::string text;
  if (wire::read_request(bytes, request)) {
    describe(text, request);
  }
  return text;
}

}  // namespace

void ClientVersions::count(std::string_view version, bool is_stream) {
  auto row = std::ranges::find(rows_, version.empty() ? "unknown" : version, &Row::version);
  if (row == rows_.end()) {
    if (rows_.size() < kMaxVersions) {
      rows_.push_back({.version = std::string(version.empty() ? "unknown" : version)});
    } else {
      rows_.back().version = "other";
    }
    row = rows_.end() - 1;
  }
  ++(is_stream ? row->stream : row->unary);
}

std::string request_text(std::string_view method, ByteView request) {
  std::string text;
  if (method == "/etcdserverpb.KV/Range") {
    text = text_of<wire::RangeRequest>(request);
  } else if (method == "/etcdserverpb.KV/Put") {
    text = text_of<wire::PutRequest>(request);
  } else if (method == "/etcdserverpb.KV/DeleteRange") {
    text = text_of<wire::DeleteRangeRequest>(request);
  } else if (wire::TxnRequest txn; method == "/etcdserverpb.KV/Txn" && wire::read_request(request, txn)) {
    wire::CompareRequest compare;
    for (wire::TxnFields compares = txn.compares(); text.size() < kMaxText && compares.next(compare);) {
      text += " compare:<";
      add_key(text, "key", compare.key);
      text += " >";
    }
    describe(text, "success", txn.success());
    describe(text, "failure", txn.failure());
  }
  return text.empty() ? text : text.substr(1);
}

}  // namespace quorate::etcd
