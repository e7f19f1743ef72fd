// Results and pending calls.

#include <memory>
#include <new>

#include "library/c/boundary.h"

namespace quorate::library::c {
namespace {

/// The data of each result that owns no memory.
constexpr char kNoData[] = "";

quorate_code code_of(v1::ErrorCode code) {
  switch (code) {
    case v1::ErrorCode::not_done: return QUORATE_NOT_DONE;
    case v1::ErrorCode::unknown: return QUORATE_UNKNOWN;
    case v1::ErrorCode::refused: return QUORATE_REFUSED;
    case v1::ErrorCode::session_expired: return QUORATE_SESSION_EXPIRED;
    case v1::ErrorCode::stopped: return QUORATE_STOPPED;
    case v1::ErrorCode::io: return QUORATE_IO;
  }
  return QUORATE_UNKNOWN;
}

/// An outcome in the form of c.h. It refers to the memory of the v1::Result.
struct View {
  quorate_code code = QUORATE_OK;
  quorate_result result{.data = kNoData};
};

View view_of(quorate_code code, const std::string& data, std::uint64_t number = 0) {
  return {code, {data.c_str(), data.size(), number}};
}
View view_of(const v1::Error& error) { return view_of(code_of(error.code), error.text); }
View view_of(const v1::Result<void>& done) { return done ? View() : view_of(done.error()); }
View view_of(const v1::Result<std::string>& reply) {
  return reply ? view_of(QUORATE_OK, *reply) : view_of(reply.error());
}
View view_of(const v1::Result<std::uint64_t>& number) {
  return number ? View{.result = {.data = kNoData, .number = *number}} : view_of(number.error());
}
View view_of(const v1::Result<v1::MoveProgress>& move) {
  if (move) {
    return view_of(QUORATE_OK, move->description, move->is_moving ? 1 : 0);
  }
  return view_of(move.error());
}
View view_of(const v1::Result<v1::RecoveryPlan>& plan) {
  return plan ? view_of(QUORATE_OK, plan->description, plan->id) : view_of(plan.error());
}

/// The call may have started before memory ran out.
constexpr char kNoMemoryText[] = "out of memory";
constexpr View kNoMemory{QUORATE_UNKNOWN, {kNoMemoryText, sizeof kNoMemoryText - 1}};

quorate_code give_view(quorate_result* result, const View& view, quorate_code on_no_memory) {
  const quorate_code code = give(result, view.code, {view.result.data, view.result.size}, on_no_memory);
  if (result != nullptr) result->number = view.result.number;
  return code;
}

}  // namespace

quorate_code give(quorate_result* result, quorate_code code, std::string_view data,
                  quorate_code on_no_memory) noexcept {
  if (result == nullptr) return code;
  *result = {.data = kNoData};
  if (data.empty()) return code;
  char* copy = new (std::nothrow) char[data.size() + 1];
  if (copy == nullptr) return on_no_memory;
  copy[data.copy(copy, data.size())] = '\0';
  *result = {copy, data.size()};
  return code;
}

quorate_code give(quorate_result* result, const v1::Result<void>& outcome) noexcept {
  return give_view(result, view_of(outcome), QUORATE_IO);
}

quorate_code give(quorate_result* result, const v1::Result<std::string>& outcome) noexcept {
  return give_view(result, view_of(outcome), QUORATE_IO);
}

extern "C" {

void quorate_result_free(quorate_result* result) {
  if (result == nullptr) return;
  if (result->data != kNoData) delete[] result->data;
  *result = {.data = kNoData};
}

quorate_code quorate_wait(quorate_pending* pending, quorate_result* result) {
  const std::unique_ptr<quorate_pending> owned(pending);
  const auto wait = [result](auto& call) { return give_view(result, view_of(call.get()), QUORATE_UNKNOWN); };
  const auto fail = [result] { return give_view(result, kNoMemory, QUORATE_UNKNOWN); };
  try {
    return owned ? std::visit(wait, owned->call) : fail();
  } catch (const std::exception&) {
    return fail();
  }
}

void quorate_then(quorate_pending* pending, quorate_callback callback, void* context) {
  const std::unique_ptr<quorate_pending> owned(pending);
  if (callback == nullptr) return;
  const auto report = [callback, context](const auto& outcome) {
    const View view = view_of(outcome);
    callback(context, view.code, &view.result);
  };
  const auto fail = [callback, context] { callback(context, kNoMemory.code, &kNoMemory.result); };
  try {
    owned ? std::visit([&](auto& call) { call.then(report); }, owned->call) : fail();
  } catch (const std::exception&) {
    fail();
  }
}

}  // extern "C"
}  // namespace quorate::library::c
