#pragma once
// Builds requests for a FakeNode, and reads its responses.

#include <cstdint>
#include <deque>
#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "codec/field_writer.h"
#include "codec/proto_fields.h"
#include "ranges/tikv/fake_node_for_test.h"

namespace quorate::ranges::tikv::testing {

using Texts = std::vector<std::string>;

/// All values at a path of field numbers. Numbers are decimal.
inline Texts at(ByteView message, std::initializer_list<std::uint32_t> path) {
  Texts found{std::string(message)};
  for (const std::uint32_t number : path) {
    for (const std::string& outer : std::exchange(found, {})) {
      for (codec::FieldReader field(outer); field.next();) {
        if (field.number() == number) {
          found.push_back(field.is_bytes(number) ? std::string(field.bytes()) : std::to_string(field.value()));
        }
      }
    }
  }
  return found;
}

/// The beginning of a request to version 5 of range 2.
inline codec::FieldWriter to_range(std::uint64_t store = 1, std::uint64_t api = 0) {
  codec::FieldWriter context;
  context.number(1, 2).bytes(2, codec::FieldWriter().number(1, 1234).number(2, 5).take());
  context.bytes(3, encode_peer(NodeId(store))).number(21, api);
  return codec::FieldWriter().bytes(1, context.take());
}

inline std::string in_batch(std::uint64_t id, std::uint32_t kind, const std::string& request) {
  return codec::FieldWriter().bytes(1, codec::FieldWriter().bytes(kind, request).take()).number(2, id).take();
}

class ApiTest : public ::testing::Test, public FakeNode {
 protected:
  explicit ApiTest(KeySpaceKind kind, bool has_admission = false) : FakeNode(kind, has_admission) {}

  FakeCall& call(const std::string& path, const std::string& message) {
    FakeCall& made = calls.emplace_back(*api.find(path));
    made.address = client_address;
    api.on_call(made);
    api.on_message(made, Buffer::copy_of(message));
    return made;
  }
  FakeCall& store(const std::string& name, const std::string& message) { return call("/tikvpb.Tikv/" + name, message); }
  std::string pd(const std::string& name, codec::FieldWriter& request) {
    return call("/pdpb.PD/" + name, request.take()).messages.at(0);
  }

  std::string client_address = "10.0.0.1:1";
  std::deque<FakeCall> calls;
};

}  // namespace quorate::ranges::tikv::testing
