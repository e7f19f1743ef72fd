#include "group/host/member_url_table.h"

#include <utility>

#include "codec/reader.h"
#include "codec/writer.h"
#include "consensus/contract/membership_codec.h"
#include "env/address.h"
#include "env/transport.h"

namespace quorate::group {

bool MemberUrlTable::learn(const consensus::MemberUrls& member) {
  consensus::MemberUrls& known = member_urls_[member.node];
  const bool is_new = known != member;
  known = member;
  return is_new;
}

std::vector<consensus::MemberUrls> MemberUrlTable::all() const {
  std::vector<consensus::MemberUrls> result;
  for (const auto& [node, member] : member_urls_) {
    result.push_back(member);
  }
  return result;
}

std::string address_of(const consensus::MemberUrls& member) {
  const std::string first = member.urls.substr(0, member.urls.find(','));
  const std::string place(env::without_scheme(first));
  return first.starts_with("https://") ? std::string(env::kTlsPrefix) + place : place;
}

namespace {

/// In an encoded MembersReply, this byte comes before the quorum sizes. No encoded Configuration begins with it.
constexpr char kSizesFollow = 's';
/// This byte precedes the join status. Older versions never see it: it is sent only in reply to a join request, which
/// they cannot send.
constexpr char kJoinStatusFollows = 'j';
/// This byte precedes MembersReply::listed_urls. It is sent only if the request contains the requester's name. Versions
/// that do not know this byte never send a name.
constexpr char kUrlsFollow = 'u';

}  // namespace

Buffer encode_members_reply(const MembersReply& response) {
  codec::Writer writer;
  writer.u64(response.cluster.value());
  if (response.join_status != JoinStatus::unknown) {
    writer.u8(kJoinStatusFollows);
    writer.u8(std::to_underlying(response.join_status));
  }
  if (!response.listed_urls.empty()) {
    writer.u8(kUrlsFollow);
    writer.sized_bytes(response.listed_urls);
  }
  if (!response.quorum_sizes.are_majorities()) {
    writer.u8(kSizesFollow);
    writer.u32(response.quorum_sizes.phase_1);
    writer.u32(response.quorum_sizes.phase_2);
  }
  writer.bytes(consensus::encode_configuration(response.configuration).view());
  return writer.take_buffer();
}

std::optional<MembersReply> decode_members_reply(ByteView bytes, codec::UnknownField* unknown) {
  codec::Reader reader(bytes);
  const ClusterId cluster(reader.u64());
  if (!reader.ok() || cluster.is_none()) {
    return std::nullopt;
  }
  JoinStatus join_status = JoinStatus::unknown;
  if (bytes.substr(reader.offset()).starts_with(kJoinStatusFollows)) {
    (void)reader.u8();
    const std::uint8_t reported = reader.u8();
    join_status = reported <= std::to_underlying(JoinStatus::not_listed) ? JoinStatus(reported) : JoinStatus::unknown;
  }
  std::string listed_urls;
  if (bytes.substr(reader.offset()).starts_with(kUrlsFollow)) {
    (void)reader.u8();
    listed_urls = reader.sized_bytes();
  }
  quorum::PhaseSizes sizes;
  if (bytes.substr(reader.offset()).starts_with(kSizesFollow)) {
    (void)reader.u8();
    sizes.phase_1 = reader.u32();
    sizes.phase_2 = reader.u32();
  }
  std::optional<consensus::Configuration> configuration =
      consensus::decode_configuration(reader.bytes(reader.remaining()), unknown);
  if (!configuration) {
    return std::nullopt;
  }
  return MembersReply{cluster, std::move(*configuration), sizes, join_status, std::move(listed_urls)};
}

}  // namespace quorate::group
