#include "server/members/last_members.h"

#include <chrono>
#include <utility>

#include "codec/field_list.h"
#include "env/posix/file_replacement.h"
#include "env/posix/input/text_file.h"

namespace quorate::server {
namespace {

struct LastMembersFile {
  std::uint64_t data_dir_id = 0;
  cluster::CurrentMembers current{};
};

constexpr auto kLastMembersFields = [](auto& field, auto& file) {
  field.in_order(file.data_dir_id, file.current.has_lost_members);
  field(3, file.current.members,
        [](auto& inner, auto& member) { inner.in_order(member.id, member.name, member.urls); });
};

}  // namespace

LastMembers::LastMembers(const std::string& data_dir, std::uint64_t data_dir_id)
    : path_(data_dir + "/last_members"),
      data_dir_id_(data_dir_id),
      written_(posix::read_small_file(path_).value_or("")) {
  std::optional<LastMembersFile> file = codec::decode_message<LastMembersFile>(written_, kLastMembersFields);
  if (file && file->data_dir_id == data_dir_id) {
    found_ = std::move(file->current);
  }
}

void LastMembers::update(const cluster::CurrentMembers& current) {
  if (writing_.valid() && writing_.wait_for(std::chrono::seconds(0)) != std::future_status::ready) {
    return;
  }
  if (writing_.valid() && !writing_.get()) {
    written_.clear();
  }
  std::string bytes = codec::encode_message(LastMembersFile{data_dir_id_, current}, kLastMembersFields);
  if (bytes != written_) {
    written_ = std::move(bytes);
    writing_ = std::async(std::launch::async, posix::replace_file, path_, written_, posix::ReplaceOptions());
  }
}

Status LastMembers::write(const cluster::CurrentMembers& current) {
  if (writing_.valid()) {
    writing_.wait();
  }
  update(current);
  return writing_.valid() ? writing_.get() : Status();
}

}  // namespace quorate::server
