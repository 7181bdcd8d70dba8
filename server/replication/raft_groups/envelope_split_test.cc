#include "server/replication/raft_groups/envelope_split.h"

#include <string>

#include "gtest/gtest.h"

namespace quorate {
namespace {

using internal::v1::RaftMessage;

RaftMessage Heartbeat(uint64_t group) {
  RaftMessage message;
  message.set_group_id(group);
  message.mutable_heartbeat_request()->set_round(1);
  return message;
}

RaftMessage Append(uint64_t group, size_t bytes) {
  RaftMessage message;
  message.set_group_id(group);
  message.mutable_append_request()->add_entries()->set_payload(std::string(bytes, 'v'));
  return message;
}

size_t BytesOf(const std::vector<RaftMessage>& envelope) {
  size_t bytes = 0;
  for (const RaftMessage& message : envelope) {
    bytes += message.ByteSizeLong();
  }
  return bytes;
}

TEST(EnvelopeCutTest, WhatIsSmallGoesTogetherAsItCame) {
  const auto envelopes = SplitIntoEnvelopes({Append(1, 100), Heartbeat(2), Append(3, 100)});
  ASSERT_EQ(envelopes.size(), 1u);
  ASSERT_EQ(envelopes[0].size(), 3u);
  EXPECT_TRUE(envelopes[0][0].has_append_request());
}

TEST(EnvelopeCutTest, NoEnvelopeExceedsTheBoundForOneMessageMoreThanItsOwn) {
  std::vector<RaftMessage> messages;
  for (uint64_t group = 1; group <= 100; ++group) {
    messages.push_back(Append(group, group * 10'000));
  }
  messages.push_back(Append(101, 3 * kEnvelopeBytes));
  messages.push_back(Append(102, 1));
  uint64_t next = 1;
  for (const auto& envelope : SplitIntoEnvelopes(std::move(messages))) {
    EXPECT_TRUE(envelope.size() == 1 || BytesOf(envelope) <= kEnvelopeBytes);
    for (const RaftMessage& message : envelope) {
      EXPECT_EQ(message.group_id(), next++) << "appends keep their order";
    }
  }
  EXPECT_EQ(next, 103u);
}

TEST(EnvelopeCutTest, HeartbeatsGoBeforeBulk) {
  const auto envelopes =
      SplitIntoEnvelopes({Append(1, kEnvelopeBytes), Heartbeat(2), Append(3, 10), Heartbeat(4)});
  ASSERT_GE(envelopes.size(), 2u);
  ASSERT_EQ(envelopes[0].size(), 2u);
  EXPECT_EQ(envelopes[0][0].group_id(), 2u);
  EXPECT_EQ(envelopes[0][1].group_id(), 4u);
}

}  // namespace
}  // namespace quorate
