#include "cluster/recovery/survey.h"

#include <algorithm>

#include "codec/field_list.h"

namespace quorate::cluster {
namespace {

std::string encode_surveyed_lineage(const group::Lineage& lineage) {
  codec::Writer writer;
  group::write_lineage(writer, lineage);
  return std::string(writer.view());
}

std::optional<group::Lineage> decode_surveyed_lineage(ByteView bytes) {
  codec::Reader reader(bytes);
  return group::read_lineage(reader);
}

constexpr auto kSurveyedLogFields = [](auto& field, auto& log) {
  field.in_order(log.group, log.name, log.last.index, log.last.term, log.committed, log.has_leader, log.is_damaged,
                 log.is_untrusted, log.membership.voters, log.membership.outgoing_voters, log.membership.learners);
  field(12, log.membership.weights, [](auto& inner, auto& one) { inner.in_order(one.node, one.group, one.weight); });
  field.nested(13, log.lineage, encode_surveyed_lineage, decode_surveyed_lineage);
  field(14, log.applied);
};
constexpr auto kSurveyFields = [](auto& field, auto& survey) {
  field.in_order(survey.cluster, survey.node, survey.name, survey.objection);
  field(5, survey.members, [](auto& inner, auto& one) {
    inner.in_order(one.node, one.name, one.peer_urls, one.client_urls, one.will_vote, one.is_linked,
                   one.has_other_cluster_id);
  });
  field(6, survey.logs, kSurveyedLogFields);
  field.nested_if_set(7, survey.recovery, group::encode_quorum_recovery, group::decode_quorum_recovery);
  field(9, survey.used_range_ids);
};

}  // namespace

const Survey::Log* Survey::log_of(GroupId group) const {
  const auto found = std::ranges::find(logs, group, &Log::group);
  return found == logs.end() ? nullptr : &*found;
}

const Survey::Member* Survey::find(NodeId member) const {
  const auto found = std::ranges::find(members, member, &Member::node);
  return found == members.end() ? nullptr : &*found;
}

std::string encode_survey(const Survey& survey) { return codec::encode_message(survey, kSurveyFields); }

std::optional<Survey> decode_survey(ByteView bytes) {
  std::optional<Survey> survey = codec::decode_message<Survey>(bytes, kSurveyFields);
  return survey && !survey->logs.empty() ? survey : std::nullopt;
}

}  // namespace quorate::cluster
