#include "server/front/http/http_watch_events.h"

#include <gtest/gtest.h>

#include "proto/error_detail.h"
#include "server/watch/watch_token.h"

namespace quorate {
namespace {

std::string EventsOf(const kv::v1::WatchResponse& message, bool keys_only = false) {
  std::string text;
  for (int i = 0; i < HttpWatchEventCount(message); ++i) {
    AppendHttpWatchEvent(message, i, keys_only, &text);
  }
  return text;
}

kv::v1::WatchResponse MessageWithKinds(std::initializer_list<kv::v1::WatchEventKind> kinds) {
  kv::v1::WatchResponse message;
  message.set_resume_token("T");
  for (const kv::v1::WatchEventKind kind : kinds) {
    kv::v1::WatchEvent* const event = message.add_events();
    event->set_kind(kind);
    event->set_key("k");
    event->set_version("1");
    event->set_as_of("2");
    event->set_partition(3);
  }
  return message;
}

TEST(HttpWatchEventsTest, OnlyTheLastEventOfAMessageHasItsToken) {
  EXPECT_EQ(
      EventsOf(MessageWithKinds({kv::v1::WATCH_EVENT_KIND_RESET, kv::v1::WATCH_EVENT_KIND_PRESENT,
                                 kv::v1::WATCH_EVENT_KIND_READY, kv::v1::WATCH_EVENT_KIND_EXPIRE})),
      R"(event: reset
data: {}

event: present
data: {"key":"k","value":"","version":"31","partition":3,"as_of":"32"}

event: ready
data: {}

event: expire
data: {"key":"k","version":"31","partition":3}
id: 54

)");
}

TEST(HttpWatchEventsTest, OnlyMessagesWithAPartOfTheCurrentStateGetAnOpeningEvent) {
  constexpr auto kPut = kv::v1::WATCH_EVENT_KIND_PUT;
  constexpr auto kPresent = kv::v1::WATCH_EVENT_KIND_PRESENT;
  bool is_ready = false;
  const auto opens = [&is_ready](std::initializer_list<kv::v1::WatchEventKind> kinds, bool ready) {
    kv::v1::WatchResponse message = MessageWithKinds(kinds);
    message.set_resume_token(EncodeWatchToken({.ready = ready}));
    return !HttpWatchOpeningEvent(message, &is_ready).empty();
  };
  EXPECT_FALSE(opens({kPut, kPut}, /*ready=*/true)) << "it was resumed";
  EXPECT_TRUE(is_ready);
  EXPECT_FALSE(opens({kv::v1::WATCH_EVENT_KIND_RESET}, /*ready=*/false));
  EXPECT_TRUE(opens({kPresent, kPresent}, /*ready=*/false));
  EXPECT_TRUE(opens({kPresent, kv::v1::WATCH_EVENT_KIND_READY}, /*ready=*/true));
  EXPECT_FALSE(opens({kPut, kPut}, /*ready=*/true));
  EXPECT_TRUE(opens({kv::v1::WATCH_EVENT_KIND_RESET, kPresent, kv::v1::WATCH_EVENT_KIND_READY},
                    /*ready=*/true));
}

TEST(HttpWatchEventsTest, NoKeyOrValueCanEndItsLine) {
  kv::v1::WatchResponse message = MessageWithKinds({kv::v1::WATCH_EVENT_KIND_PUT});
  message.mutable_events(0)->set_key("\xff");
  message.mutable_events(0)->set_value("ä\r\n\nid: 00");
  const std::string text = EventsOf(message);
  EXPECT_TRUE(text.starts_with("event: put\ndata: {\"key_b64\":\"/w==\",\"value\":\"ä")) << text;
  EXPECT_EQ(text.find_first_of("\r\n", text.find('{')), text.find("\nid: 54\n\n"));
  EXPECT_EQ(EventsOf(message, /*keys_only=*/true).find("value"), std::string::npos);
}

TEST(HttpWatchEventsTest, ProgressTellsTheTokenAndWhatIsStalled) {
  EXPECT_EQ(EventsOf(MessageWithKinds({})),
            "event: progress\ndata: {\"stalled_partitions\":[]}\nid: 54\n\n");
  kv::v1::WatchResponse message = MessageWithKinds({kv::v1::WATCH_EVENT_KIND_READY});
  message.add_stalled_partitions(1);
  message.add_stalled_partitions(7);
  EXPECT_EQ(EventsOf(message),
            "event: ready\ndata: {}\n\n"
            "event: progress\ndata: {\"stalled_partitions\":[1,7]}\nid: 54\n\n");
}

TEST(HttpWatchEventsTest, TheLongestTokenThatIsGivenOutComesBack) {
  kv::v1::WatchResponse message;
  message.set_resume_token(std::string(30 << 10, '\x11'));
  EXPECT_TRUE(CheckHttpWatchToken(message).ok());
  const auto head = ParseHttpHead("GET /v1/keyspaces/a/watch HTTP/1.1\r\nLast-Event-ID: " +
                                  std::string(60 << 10, '1') + "\r\n\r\n");
  ASSERT_TRUE(head.ok());
  EXPECT_EQ(std::get<kv::v1::WatchRequest>(TranslateHttpRequest(*head)->call).resume_token(),
            message.resume_token());
  message.mutable_resume_token()->push_back('x');
  EXPECT_EQ(ReasonOf(CheckHttpWatchToken(message)), kv::v1::REASON_INVALID_FIELD);
}

}  // namespace
}  // namespace quorate
