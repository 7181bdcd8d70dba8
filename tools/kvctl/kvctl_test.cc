// What of kvctl can be tested without a cluster: exit codes, formats, encodings.
#include <algorithm>
#include <cstdio>
#include <fstream>
#include <set>

#include "gtest/gtest.h"
#include "nlohmann/json.hpp"
#include "tools/kvctl/cli/byte_argument.h"
#include "tools/kvctl/cli/context.h"
#include "tools/kvctl/cli/duration.h"
#include "tools/kvctl/cli/exit_code.h"
#include "tools/kvctl/import/progress.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/entry_printer.h"
#include "tools/kvctl/output/receipt_text.h"
#include "tools/kvctl/output/table.h"

namespace quorate::kvctl {
namespace {

using client::Outcome;
using client::Reason;

TEST(ExitCodeTest, IsAnApi) {
  EXPECT_EQ(ExitCodeOf(Outcome::kDone, Reason::kNone), 0);
  const std::pair<Reason, int> table[] = {
      {Reason::kInvalidArgument, 1},  {Reason::kKeyNotFound, 4},    {Reason::kKeyspaceNotFound, 4},
      {Reason::kKeyspaceExists, 1},   {Reason::kConditionFalse, 5}, {Reason::kNotInitialised, 1},
      {Reason::kNotAvailableYet, 1},  {Reason::kRefused, 1},        {Reason::kUnreachable, 3},
      {Reason::kDeadline, 3},         {Reason::kCannotServe, 8},    {Reason::kOverloaded, 1},
      {Reason::kRequestIdExpired, 1}, {Reason::kCorrupt, 1},        {Reason::kNotAuthorised, 7},
      {Reason::kInternal, 1},         {Reason::kCancelled, 1},      {Reason::kNotANumber, 1},
      {Reason::kNumberOverflow, 1},
  };
  for (const auto& [reason, code] : table) {
    EXPECT_EQ(ExitCodeOf(Outcome::kNotDone, reason), code) << ReasonName(reason);
    EXPECT_EQ(ExitCodeOf(Outcome::kUnknown, reason), 6) << ReasonName(reason);
  }
  EXPECT_EQ(kExitLockHeld, 9);
  EXPECT_EQ(kExitLockLost, 10);
  EXPECT_EQ(kExitDegraded, 11);
  EXPECT_EQ(kExitCannotRun, 127);
  EXPECT_EQ(kExitInterrupted, 130);
}

TEST(ReceiptTextTest, TellsWhoServedHowOldItIsAndWhoStoodIn) {
  client::Receipt receipt{
      .served_by = client::ServedBy::kLeaderLease, .node_id = 2, .linearizable = true};
  EXPECT_EQ(ReceiptText(receipt, 1), "served by leader-lease at node 2, linearizable, 1 attempt");
  EXPECT_FALSE(ReceiptJson(receipt).contains("owners"));
  receipt = {.served_by = client::ServedBy::kQuorumWrite,
             .node_id = 2,
             .owners = {1},
             .restamped = true,
             .stand_ins = {4, 5}};
  EXPECT_EQ(ReceiptText(receipt, 2),
            "served by quorum-write at node 2, not linearizable, of no known age, owners 1, "
            "stand-ins 4 5, restamped, 2 attempts");
  EXPECT_TRUE(ReceiptJson(receipt)["age_max_ms"].is_null());
  EXPECT_EQ(ReceiptJson(receipt)["stand_ins"].size(), 2u);
  receipt = {.served_by = client::ServedBy::kReplica, .node_id = 2, .age_max_ms = 7};
  EXPECT_EQ(ReceiptText(receipt, 1), "served by replica at node 2, at most 7 ms old, 1 attempt");
}

TEST(BreachTest, OneLineNamesBothAnswersAndWhatToDo) {
  client::Breach breach{.keyspace = "orders", .partition = 3, .earlier = {}, .later = {}};
  breach.earlier = {.served_by = client::ServedBy::kLeaderReadIndex,
                    .node_id = 1,
                    .position = client::LogPosition{.group_id = 9, .era = 1, .applied_index = 70}};
  breach.later = {.served_by = client::ServedBy::kLeaderLease,
                  .node_id = 2,
                  .position = client::LogPosition{.group_id = 9, .era = 1, .applied_index = 65}};
  testing::internal::CaptureStderr();
  PrintBreach(/*as_json=*/false, breach);
  const std::string line = testing::internal::GetCapturedStderr();
  EXPECT_EQ(std::count(line.begin(), line.end(), '\n'), 1);
  for (const char* part :
       {"orders", "partition 3", "leader-read-index at node 1 (log position 70)",
        "leader-lease at node 2 (log position 65)", "docs/operating/troubleshooting.md"}) {
    EXPECT_NE(line.find(part), std::string::npos) << part << ": " << line;
  }
  testing::internal::CaptureStderr();
  PrintBreach(/*as_json=*/true, breach);
  const auto json = nlohmann::json::parse(testing::internal::GetCapturedStderr());
  EXPECT_EQ(json["breach"]["earlier"]["position"], 70);
  EXPECT_EQ(json["breach"]["later"]["served_by"], "leader-lease");
}

TEST(EncodingTest, HexAndBase64AreTakenBack) {
  std::string all;
  for (int byte = 0; byte < 256; ++byte) {
    all += static_cast<char>(byte);
    for (const Encoding encoding : {Encoding::kText, Encoding::kHex, Encoding::kBase64}) {
      EXPECT_EQ(*Decode(Encode(all, encoding), encoding), all);
    }
  }
  EXPECT_EQ(ToBase64("foob"), "Zm9vYg==");
  EXPECT_EQ(ToHex("\xff"
                  "a"),
            "ff61");
}

TEST(EncodingTest, MalformedTextIsRefused) {
  for (const char* text : {"a", "0g", "+1"}) {
    EXPECT_FALSE(FromHex(text).ok()) << text;
  }
  for (const char* text : {"Zg", "Zg=", "Z===", "Zh==", "Zg==Zg==", "Z g=", "===="}) {
    EXPECT_FALSE(FromBase64(text).ok()) << text;
  }
}

TEST(EncodingTest, Utf8IsStrict) {
  for (const char* text : {"", "abc", "ä", "€", "😀", "\xf4\x8f\xbf\xbf"}) {
    EXPECT_TRUE(IsUtf8(text)) << text;
  }
  for (const char* text : {"\x80", "\xc0\x80", "\xc1\xbf", "\xe0\x80\x80", "\xed\xa0\x80",
                           "\xe2\x82", "\xf0\x80\x80\x80", "\xf4\x90\x80\x80", "\xff", "a\xc3"}) {
    EXPECT_FALSE(IsUtf8(text)) << ToHex(text);
  }
  EXPECT_EQ(Printable("käse"), "käse");
  EXPECT_EQ(Printable("a\nb\xff"), "\"a\\x0ab\\xff\"");
}

TEST(ByteArgumentTest, ReadsFilesAndText) {
  const std::string path = testing::TempDir() + "kvctl_byte_argument";
  const std::string bytes("\0\n\xff", 3);
  std::ofstream(path, std::ios::binary) << bytes;
  EXPECT_EQ(*ReadByteArgument("@" + path, Encoding::kText), bytes);
  EXPECT_EQ(*ReadByteArgument("@" + path, Encoding::kHex), bytes);
  EXPECT_EQ(*ReadByteArgument("@@" + path, Encoding::kText), "@" + path);
  EXPECT_EQ(*ReadByteArgument("6162", Encoding::kHex), "ab");
  EXPECT_EQ(*ReadByteArgument("", Encoding::kText), "");
  for (const char* text : {"@", "@/", "@/no/such/file"}) {
    EXPECT_FALSE(ReadByteArgument(text, Encoding::kText).ok()) << text;
  }
  EXPECT_FALSE(ReadByteArgument("@@61", Encoding::kHex).ok());
  std::remove(path.c_str());
}

TEST(TableTest, PrintsEachForm) {
  Table table({"id", "free_text"});
  table.Add({"1", "ä\n"});
  table.Add({"10", "say \"x, y\""});
  EXPECT_EQ(table.Aligned(),
            "ID  FREE TEXT\n"
            "1   ä\\n\n"
            "10  say \"x, y\"\n");
  EXPECT_EQ(table.Tabbed(true), "id\tfree_text\n1\tä\\n\n10\tsay \"x, y\"\n");
  EXPECT_EQ(table.Tabbed(false), "1\tä\\n\n10\tsay \"x, y\"\n");
  EXPECT_EQ(table.Csv(), "id,free_text\r\n1,\"ä\n\"\r\n10,\"say \"\"x, y\"\"\"\r\n");
}

TEST(TableTest, OnlyWhatASpreadsheetWouldRunIsAFormula) {
  for (const char* cell : {"=1+1", "@a", "+a", "-1+1", "-e1", "\t=1", "\r=1"}) {
    EXPECT_TRUE(IsFormula(cell)) << cell;
  }
  for (const char* cell : {"", "-", "-5", "+4712", "-1.5e-3", "a=1", "'=1"}) {
    EXPECT_FALSE(IsFormula(cell)) << cell;
  }
}

TEST(KeyCellTest, NoTwoKeysLookAlikeInAPipe) {
  GlobalOptions options;
  options.format = Format::kPlain;
  const Context context(options);
  std::vector<std::string> keys = {""};
  std::set<std::string> lines;
  for (size_t i = 0; i < keys.size(); ++i) {
    Table table({"key"});
    table.Add({KeyCell(context, keys[i])});
    EXPECT_TRUE(lines.insert(table.Tabbed(false)).second) << Printable(keys[i]);
    for (const char byte : std::string_view(keys[i].size() < 4 ? "\\n\nt\tx" : "")) {
      keys.push_back(keys[i] + byte);
    }
  }
  EXPECT_EQ(KeyCell(context, "C:\\Users"), "C:\\Users");
}

TEST(ErrorReportTest, ShowsTheValueThatAConditionMetWithoutItsControlCharacters) {
  const auto printed = [](bool as_json, const std::string& value, Encoding encoding) {
    GlobalOptions options;
    options.format = as_json ? Format::kJson : Format::kPlain;
    options.encoding = encoding;
    Context context(options);
    client::WriteResult result;
    result.status = absl::FailedPreconditionError("false");
    result.outcome = Outcome::kNotDone;
    result.reason = Reason::kConditionFalse;
    result.current_value = value;
    testing::internal::CaptureStderr();
    context.Report(context.Check(result));
    return testing::internal::GetCapturedStderr();
  };
  EXPECT_EQ(printed(false, "\x1b[2J", Encoding::kText), "kvctl: false\nits value: \"\\x1b[2J\"\n");
  EXPECT_EQ(printed(false, "\x1b", Encoding::kHex), "kvctl: false\nits value: 1b\n");
  EXPECT_EQ(printed(false, "", Encoding::kText), "kvctl: false\nits value is empty\n");
  const auto json = nlohmann::json::parse(printed(true, "\xff", Encoding::kText));
  EXPECT_EQ(json["error"]["current_value_b64"], "/w==");
}

TEST(DurationTest, ReadsUnits) {
  using std::chrono::milliseconds;
  EXPECT_EQ(ParseDuration("5s"), milliseconds(5000));
  EXPECT_EQ(ParseDuration("5"), milliseconds(5000));
  EXPECT_EQ(ParseDuration("250ms"), milliseconds(250));
  EXPECT_EQ(ParseDuration("1.5m"), milliseconds(90000));
  for (const char* text : {"", "s", "-1s", "0", "5x", "nan", "inf", "25h", "1e9"}) {
    EXPECT_FALSE(ParseDuration(text)) << text;
  }
}

TEST(ProgressTest, FitsATerminal) {
  EXPECT_EQ(ProgressLine({.records = 50, .bytes = 500, .bytes_total = 1000, .seconds = 5}),
            "[============>           ]  50 %  50 records  10/s  ETA 0:05");
  EXPECT_EQ(ProgressLine({.records = 50, .seconds = 5}), "50 records  10/s");
  EXPECT_LT(
      ProgressLine({.records = 100000000, .bytes = 2000, .bytes_total = 1000, .seconds = 5000})
          .size(),
      80u);
}

}  // namespace
}  // namespace quorate::kvctl
