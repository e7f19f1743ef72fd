#pragma once
// For tests: a server that responds to a peer::MembersQuery.

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "env/transport.h"
#include "group/host/member_url_table.h"
#include "net/peer/connection.h"

namespace quorate::cluster {

/// Sends the same response to every query.
class OtherServer final : public env::AcceptEvents, private peer::ConnectionOwner {
 public:
  group::MembersReply response;

 private:
  env::StreamEvents& on_accepted(std::unique_ptr<env::Stream> stream, std::string_view /*remote*/) override {
    connections_.push_back(std::make_unique<peer::Connection>(static_cast<peer::ConnectionOwner&>(*this)));
    connections_.back()->accept(std::move(stream));
    return *connections_.back();
  }
  void on_connected(peer::Connection& /*connection*/) override {}
  void on_bytes_received(peer::Connection& /*connection*/, std::size_t /*bytes*/) override {}
  void on_frame(peer::Connection& connection, peer::Frame& /*frame*/) override {
    connection.send(peer::FrameType::members, Incarnation(1),
                    std::string(group::encode_members_reply(response).view()));
  }
  void on_lost(peer::Connection& /*connection*/, const peer::Loss& /*loss*/) override {}

  std::vector<std::unique_ptr<peer::Connection>> connections_;
};

}  // namespace quorate::cluster
