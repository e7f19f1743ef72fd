// Parses arbitrary text as the body of a request to etcd's JSON gateway, and writes the message as JSON again.

#include "codec/json_scanner.h"
#include "etcd/gateway/translate.h"
#include "etcd/rpc.pb.h"
#include "target.h"

namespace quorate::fuzz::gateway_json {

void run(ByteView input) {
  const google::protobuf::Descriptor& type = *etcdserverpb::TxnRequest::descriptor();
  for (std::optional<json::ScannedValue> value; (value = json::next_value(input)) && value->error.empty();) {
    std::string error;
    if (const std::optional<Buffer> message = etcd::gateway::message_from_json(type, value->text, error)) {
      (void)etcd::gateway::json_from_message(type, message->view());
    }
  }
}

Seeds seeds() {
  return {R"({"compare":[{"key":"YQ==","target":"MOD","mod_revision":"1"}],"x":[true,null,-1.5e3]} {})",
          R"({"success":[{"request_put":{"key":"Y\r\nQ==","value":"\u0059g==","lease":7,"prev_kv":false}}]})"};
}

const Target kTarget("gateway_json", seeds, run);

}  // namespace quorate::fuzz::gateway_json
