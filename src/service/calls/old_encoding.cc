#include "service/calls/old_encoding.h"

#include <algorithm>
#include <array>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "group/lineage/lineage.h"
#include "service/engine/service_transport.h"

namespace quorate::service {
namespace {

static_assert(kOldestVersion < kFirstVersionWithCalls, "no peer needs this adapter any more");

struct OldForm {
  std::uint32_t call;
  ByteView request_prefix;
  ByteView response_prefix{};  ///< empty for a notification, which has neither an incarnation nor a number
  std::uint32_t incarnation_field = 0;
  std::uint32_t number_field = 0;
  /// The number follows the request's fields, and the response begins with all of these.
  bool repeats_request = false;
};

constexpr std::array<OldForm, 8> kOldForms{{
    {1, "\xC0", "\xC0\x08\x01", 2, 3},  // node::StopCheckCall
    {2, "\xC1"},                        // node::ComparisonNotification
    {3, "\x84", "\x85", 1, 2},          // ranges::RouteCall
    {4, "\x86", "\x87", 1, 4},          // ranges::CopiesCall
    {5, "\x89", "\x8A", 1, 3, true},    // ranges::ProofCall
    {6, "\x8C", "\x8D", 1, 4, true},    // ranges::MembersCall
    {7, "\x08\x01", "\x08\x02", 2, 3},  // ranges::OracleCall
    {8, "\x08\x08", "\x08\x09", 2, 3},  // ranges::PromiseCall
}};

const OldForm& old_form_of(const CallMessage& request) {
  const auto form = std::ranges::find(kOldForms, request.call, &OldForm::call);
  QUORATE_ASSERT(form != kOldForms.end(), "a call that release 0.7 lacks has a later first version", request.call);
  return *form;
}

/// Empty for the number 0.
std::string encode_old_field(std::uint32_t number, std::uint64_t value) {
  return number == 0 ? "" : codec::encode_message(value, [number](auto& field, auto& one) { field(number, one); });
}

}  // namespace

Buffer encode_old_request(const CallMessage& request) {
  const OldForm& form = old_form_of(request);
  const std::string incarnation = encode_old_field(form.incarnation_field, request.incarnation.value());
  const std::string number = encode_old_field(form.number_field, request.number);
  if (form.repeats_request) {
    return Buffer::concat(std::array<ByteView, 4>{form.request_prefix, incarnation, request.body.view(), number});
  }
  return Buffer::concat(std::array<ByteView, 4>{form.request_prefix, incarnation, number, request.body.view()});
}

Buffer encode_old_response(const CallMessage& request, ByteView body) {
  const OldForm& form = old_form_of(request);
  if (form.repeats_request) {
    return Buffer::concat(std::array<ByteView, 3>{form.response_prefix, request.body.view(), body});
  }
  const std::string incarnation = encode_old_field(form.incarnation_field, request.incarnation.value());
  const std::string number = encode_old_field(form.number_field, request.number);
  return Buffer::concat(std::array<ByteView, 4>{form.response_prefix, incarnation, number, body});
}

std::optional<CallMessage> decode_old_message(const Buffer& bytes) {
  for (const OldForm& form : kOldForms) {
    const bool is_notification = form.response_prefix.empty();
    const bool is_response = !is_notification && bytes.view().starts_with(form.response_prefix);
    if (!is_response && !bytes.view().starts_with(form.request_prefix)) {
      continue;
    }
    const ByteView body = bytes.view().substr((is_response ? form.response_prefix : form.request_prefix).size());
    CallMessage message{
        .call = form.call, .is_response = is_response, .body = bytes.slice_of(body), .has_old_encoding = true};
    const auto fields = [&form](auto& field, auto& one) {
      field(form.incarnation_field, one.incarnation);
      field(form.number_field, one.number);
    };
    if (is_notification || codec::decode_into(body, message, fields)) {
      return message;
    }
  }
  return std::nullopt;
}

// ---- old queries --------------------------------------------------------------------------------------------

namespace {

/// The Item::detail of an old query.
constexpr std::uint8_t kOldQueryDetail = 4;

enum class OldType : std::uint8_t {
  u8,
  u32,
  u64,
  sized,
  lineage,       ///< see group::write_lineage()
  runs,          ///< a varint count, and four varints for each run
  optional_u64,  ///< may be missing at the end
};

struct OldValue {
  OldType type;
  std::uint64_t number = 0;
  std::string bytes{};
  std::vector<std::array<std::uint64_t, 4>> runs{};
};
using OldValues = std::vector<OldValue>;

struct OldQueryForm {
  std::uint32_t call;
  std::size_t leading_zeros = 0;  ///< bytes before the request's values
  std::span<const OldType> request;
  bool names_responder = false;  ///< the member's id precedes the response's values
  std::span<const OldType> response;
  bool omits_empty_response = false;  ///< the response has no values if the first one is 0
};

constexpr std::array kOldVersion{OldType::u32};
constexpr std::array kOldSuccessor{OldType::u64};
constexpr std::array kOldGroupNumber{OldType::u32};
constexpr std::array kOldGroupAndOrigin{OldType::u64, OldType::u64};
constexpr std::array kOldReplicaReport{
    OldType::u64,     OldType::u64,   OldType::u64,           // the group, and its last entry
    OldType::u8,      OldType::u8,    OldType::u8,            // the flags
    OldType::u64,     OldType::sized,                         // the applied index, and the membership
    OldType::lineage, OldType::u64,   OldType::runs,          // the slots
    OldType::sized,   OldType::sized, OldType::optional_u64,  // the held histories, and the commit index
};

/// The size of a request tells its form.
constexpr std::array<OldQueryForm, 3> kOldQueryForms{{
    // library::HostCall
    {.call = 9, .request = kOldSuccessor, .response = kOldVersion},
    // library::ReplicaCall
    {.call = 10,
     .request = kOldGroupAndOrigin,
     .names_responder = true,
     .response = kOldReplicaReport,
     .omits_empty_response = true},
    // library::AllowedVersionCall
    {.call = 11, .leading_zeros = 16, .request = kOldGroupNumber, .names_responder = true, .response = kOldVersion},
}};

/// Null if the call is not an old query.
const OldQueryForm* find_old_query(std::uint64_t call) {
  const auto form = std::ranges::find(kOldQueryForms, call, &OldQueryForm::call);
  return form == kOldQueryForms.end() ? nullptr : &*form;
}

constexpr auto kOldValueFields = [](auto& field, auto& values) {
  std::uint32_t number = 0;
  for (auto& value : values) {
    ++number;
    if (value.type == OldType::runs) {
      field(number, value.runs, [](auto& inner, auto& run) { inner.in_order(run[0], run[1], run[2], run[3]); });
    } else if (value.type == OldType::sized || value.type == OldType::lineage) {
      field(number, value.bytes);
    } else {
      field(number, value.number);
    }
  }
};

OldValues old_values_of(const Buffer& body, std::span<const OldType> types) {
  OldValues values;
  for (const OldType type : types) {
    values.push_back({.type = type});
  }
  const bool is_valid = codec::decode_into(body.view(), values, kOldValueFields);
  QUORATE_ASSERT(is_valid, "this member has encoded the body", body.size());
  return values;
}

void write_old_values(codec::Writer& out, const OldValues& values) {
  for (const OldValue& value : values) {
    switch (value.type) {
      case OldType::u8: out.u8(static_cast<std::uint8_t>(value.number)); break;
      case OldType::u32: out.u32(static_cast<std::uint32_t>(value.number)); break;
      case OldType::u64:
      case OldType::optional_u64: out.u64(value.number); break;
      case OldType::sized: out.sized_bytes(value.bytes); break;
      case OldType::lineage: out.bytes(value.bytes); break;
      case OldType::runs:
        out.varint(value.runs.size());
        for (const auto& run : value.runs) {
          std::ranges::for_each(run, [&out](std::uint64_t number) { out.varint(number); });
        }
    }
  }
}

OldValue read_old_value(codec::Reader& in, OldType type) {
  OldValue value{.type = type};
  switch (type) {
    case OldType::u8: value.number = in.u8(); break;
    case OldType::u32: value.number = in.u32(); break;
    case OldType::u64: value.number = in.u64(); break;
    case OldType::optional_u64: value.number = in.at_end() ? 0 : in.u64(); break;
    case OldType::sized: value.bytes = in.sized_bytes(); break;
    case OldType::lineage: {
      codec::Writer lineage;
      group::write_lineage(lineage, group::read_lineage(in).value_or(group::Lineage()));
      value.bytes = lineage.view();
      break;
    }
    case OldType::runs:
      for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
        value.runs.push_back({in.varint(), in.varint(), in.varint(), in.varint()});
      }
  }
  return value;
}

/// Returns the values as the body of a call. The caller must check `in`.
Buffer read_old_body(codec::Reader& in, std::span<const OldType> types) {
  OldValues values;
  for (const OldType type : types) {
    values.push_back(read_old_value(in, type));
  }
  return codec::encode_to_buffer(values, kOldValueFields);
}

std::optional<CallMessage> decode_old_query(const Item& item, Incarnation caller) {
  for (const OldQueryForm& form : kOldQueryForms) {
    codec::Reader in(item.bytes);
    const bool has_zeros = in.bytes(form.leading_zeros).find_first_not_of('\0') == ByteView::npos;
    Buffer body = read_old_body(in, form.request);
    if (has_zeros && in.finished()) {
      return CallMessage{.call = form.call,
                         .incarnation = caller,
                         .number = item.attempt,
                         .body = std::move(body),
                         .has_old_encoding = true,
                         .old_ticket = item.number};
    }
  }
  return std::nullopt;
}

/// A malformed response counts as a refusal.
CallMessage decode_old_query_response(const OldQueryForm& form, const Item& item, Incarnation caller) {
  codec::Reader in(item.bytes);
  static_cast<void>(in.bytes(form.names_responder ? sizeof(std::uint64_t) : 0));
  Buffer body = form.omits_empty_response && in.at_end() ? Buffer() : read_old_body(in, form.response);
  return {.call = form.call,
          .is_response = true,
          .incarnation = caller,
          .number = item.attempt,
          .body = std::move(body),
          .is_refusal = item.kind == ItemKind::refuse || !in.ok(),
          .has_old_encoding = true};
}

std::optional<CallMessage> decode_old_item(const Item& item, Incarnation sender, Incarnation own) {
  if (item.kind == ItemKind::query && item.detail == kOldQueryDetail) {
    return decode_old_query(item, sender);
  }
  const bool is_reply = item.kind == ItemKind::response || item.kind == ItemKind::refuse;
  if (const OldQueryForm* const form = is_reply ? find_old_query(item.number) : nullptr) {
    return decode_old_query_response(*form, item, own);
  }
  return std::nullopt;
}

}  // namespace

bool is_old_query(const CallMessage& request) {
  return request.has_old_encoding && find_old_query(request.call) != nullptr;
}

/// The response repeats the item's number and attempt. The number is the call's id, which is below all tickets of the
/// request engine, and so sets the response apart from those to the engine.
bool send_old_query(ServiceTransport& transport, NodeId to, const CallMessage& request) {
  if (!transport.can_send(to)) {
    return false;
  }
  const OldQueryForm& form = *find_old_query(request.call);
  codec::Writer out;
  out.bytes(std::string(form.leading_zeros, '\0'));
  write_old_values(out, old_values_of(request.body, form.request));
  transport.send(to, {.kind = ItemKind::query,
                      .detail = kOldQueryDetail,
                      .number = request.call,
                      .attempt = request.number,
                      .bytes = out.view()});
  return true;
}

void respond_to_old_query(ServiceTransport& transport, NodeId self, NodeId to, const CallMessage& request,
                          const std::optional<Buffer>& body) {
  const OldQueryForm& form = *find_old_query(request.call);
  codec::Writer out;
  if (body) {
    if (form.names_responder) {
      out.u64(self.value());
    }
    const OldValues values = old_values_of(*body, form.response);
    if (!form.omits_empty_response || values.front().number != 0) {
      write_old_values(out, values);
    }
  }
  transport.reply(to, request.incarnation,
                  {.kind = body ? ItemKind::response : ItemKind::refuse,
                   .detail = body ? std::uint8_t{0} : static_cast<std::uint8_t>(Refusal::busy),
                   .number = request.old_ticket,
                   .attempt = request.number,
                   .bytes = out.view()});
}

void receive_old_queries(ServiceTransport& transport, Incarnation own,
                         std::function<void(NodeId from, const CallMessage& message)> receive) {
  transport.set_filter([own, receive = std::move(receive)](NodeId from, Incarnation sender, const Item& item) {
    const std::optional<CallMessage> message = decode_old_item(item, sender, own);
    if (message) {
      receive(from, *message);
    }
    return message.has_value();
  });
}

}  // namespace quorate::service
