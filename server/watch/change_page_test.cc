#include "server/watch/change_page.h"

#include <utility>

#include "gtest/gtest.h"
#include "server/replication/applying/test_replica_data.h"
#include "server/watch/test_rows.h"

namespace quorate {
namespace {

using internal::v1::ChangeRow;
using internal::v1::ChangesRequest;
using internal::v1::ChangesResponse;
using internal::v1::WatchCursor;
using testing::EventsIn;
using testing::PollAfter;
using testing::RowOfPuts;

ChangesResponse PageOfRows(const ChangesRequest& request, const std::vector<ChangeRow>& rows,
                           uint64_t through) {
  ChangePage page(&request);
  for (const ChangeRow& row : rows) {
    if (!page.Add(row)) {
      break;
    }
  }
  return std::move(page).Through(through);
}

PageAnswer KeysAsOf(uint64_t stamp, const std::string& key, bool more) {
  PageAnswer keys;
  keys.entries.emplace_back().set_key(key);
  keys.more = more;
  keys.stamp = stamp;
  return keys;
}

TEST(ChangePageTest, TellsTheWatchedKeysButNoTouches) {
  ChangeRow touch = RowOfPuts(7, {"b"});
  touch.mutable_changes(0)->clear_kind();
  const auto page =
      PageOfRows(PollAfter(5, "b", "d"), {RowOfPuts(6, {"a", "b", "c", "d"}), touch}, 9);
  EXPECT_EQ(EventsIn(page), "b c ");
  EXPECT_EQ(page.events(0).version(), Version::Make(1, 6).ToBytes());
  EXPECT_EQ(page.cursor().stamp(), 9u);
  ChangesRequest tagged = PollAfter(5);
  tagged.set_routing_key("u");
  EXPECT_EQ(EventsIn(PageOfRows(tagged, {RowOfPuts(6, {"{u}1", "{v}1", "u"})}, 6)), "{u}1 u ");
}

TEST(ChangePageTest, EndsBeforeAnEntryThatDoesNotFitAndNeverWithinOne) {
  const std::vector<ChangeRow> rows = {RowOfPuts(6, {"a"}),
                                       RowOfPuts(7, {"b", "c"}, std::string(500, 'v'))};
  const auto first = PageOfRows(PollAfter(5), rows, 9);
  EXPECT_EQ(EventsIn(first), "a ");
  EXPECT_EQ(first.cursor().stamp(), 6u);
  EXPECT_TRUE(first.more());
  ChangesRequest next = PollAfter(6);
  EXPECT_EQ(EventsIn(PageOfRows(next, {rows[1]}, 9)), "");
  next.set_manner(ChangesRequest::MANNER_FETCH);
  EXPECT_EQ(EventsIn(PageOfRows(next, {rows[1]}, 9)), "b c ");
}

TEST(ChangePageTest, BetweenPagesComeTheChangesOfWhatWasTold) {
  ChangesRequest request = PollAfter(5);
  request.mutable_cursor()->set_phase(WatchCursor::PHASE_PAGES);
  request.mutable_cursor()->set_next_key("m");
  auto page = PageOfRows(request, {RowOfPuts(6, {"a", "m", "z"})}, 8);
  AddCurrentState(request, KeysAsOf(8, "m", /*more=*/true), &page);
  EXPECT_EQ(EventsIn(page), "a m ");
  EXPECT_EQ(page.events(1).kind(), kv::v1::WATCH_EVENT_KIND_PRESENT);
  EXPECT_EQ(page.cursor().next_key(), std::string("m\0", 2));
}

TEST(ChangePageTest, KeysOfALaterMomentThanTheChangesAreLeftOut) {
  ChangesRequest request = PollAfter(5);
  request.mutable_cursor()->set_phase(WatchCursor::PHASE_PAGES);
  request.mutable_cursor()->set_next_key("m");
  auto page = PageOfRows(request, {}, 7);
  AddCurrentState(request, KeysAsOf(8, "m", /*more=*/false), &page);
  EXPECT_EQ(EventsIn(page), "");
  EXPECT_EQ(page.cursor().phase(), WatchCursor::PHASE_PAGES);
  EXPECT_TRUE(page.more());
}

TEST(ChangePageTest, TheStoreIsReadInBoundedPartsAndOnlyWhereItIsWhole) {
  testing::TestReplicaData store;
  const ReplicaData data = store.data();
  for (uint64_t stamp = 6; stamp <= 10; ++stamp) {
    data.batch->PutChanges(data.replica, RowOfPuts(stamp, {"other"}, std::string(400'000, 'v')));
  }
  data.batch->PutChanges(data.replica, RowOfPuts(11, {"a"}));
  internal::v1::ReplicaMeta meta;
  meta.set_last_stamp(12);
  meta.mutable_history()->set_after_stamp(5);
  data.batch->PutMeta(data.replica, meta);
  store.Commit();
  EXPECT_EQ(ReadHistory(data.store, data.replica, PollAfter(4), 12).result(),
            ChangesResponse::RESULT_GAP);
  const auto first = ReadHistory(data.store, data.replica, PollAfter(5, "a", "b"), 12);
  EXPECT_EQ(first.cursor().stamp(), 8u);
  EXPECT_TRUE(first.more());
  const auto rest = ReadHistory(data.store, data.replica, PollAfter(8, "a", "b"), 12);
  EXPECT_EQ(EventsIn(rest), "a ");
  EXPECT_EQ(rest.cursor().stamp(), 12u);
  EXPECT_FALSE(rest.more());
  EXPECT_EQ(ReadHistory(data.store, ReplicaId(99), PollAfter(8), 12).result(),
            ChangesResponse::RESULT_NOT_SERVED);
}

}  // namespace
}  // namespace quorate
