#include "service/calls/old_encoding.h"

#include <algorithm>
#include <array>
#include <string>

#include "base/assert.h"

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
  const auto* const form = std::ranges::find(kOldForms, request.call, &OldForm::call);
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

}  // namespace quorate::service
