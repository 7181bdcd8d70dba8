#include "tools/kvctl/import/import_input.h"

#include <random>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "nlohmann/json.hpp"
#include "quorate/options.h"
#include "tools/kvctl/import/import_checkpoint.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {
namespace {

using namespace std::string_literals;

// In pieces of so many bytes, as a pipe may bring them.
class PiecesSource final : public ByteSource {
 public:
  PiecesSource(std::string_view all, size_t piece) : rest_(all), piece_(piece) {}
  absl::StatusOr<bool> ReadMore(std::string* bytes) override {
    const std::string_view piece = rest_.substr(0, piece_);
    bytes->append(piece);
    rest_.remove_prefix(piece.size());
    return !piece.empty();
  }

 private:
  std::string_view rest_;
  const size_t piece_;
};

absl::StatusOr<std::vector<Record>> RecordsOf(const std::string& text, const InputFormat& form,
                                              size_t piece) {
  PiecesSource source(text, piece);
  ImportInput input(&source, form, client::kValueBytesMax);
  std::vector<Record> records;
  while (true) {
    auto record = input.Next();
    if (!record.ok()) {
      return record.status();
    }
    if (!record->has_value()) {
      return records;
    }
    records.push_back(**std::move(record));
  }
}

absl::StatusOr<Record> ParseRecord(const std::string& text) {
  const auto records = RecordsOf(text, {}, 4096);
  return records.ok() ? absl::StatusOr<Record>(records->at(0)) : records.status();
}

// "a=1|b=2|", or the error. However the bytes arrive, it is the same.
std::string Imported(const std::string& text, const InputFormat& form = {}) {
  const auto read = [&](size_t piece) {
    const auto records = RecordsOf(text, form, piece);
    std::string all(records.status().message());
    for (const Record& record : records.value_or(std::vector<Record>())) {
      all += record.key + "=" + record.value + "|";
    }
    return all;
  };
  EXPECT_EQ(read(1), read(4096));
  return read(4096);
}

TEST(RecordTest, SurvivesBeingPrinted) {
  for (const Record& record :
       {Record{.key = "k", .value = ""}, Record{.key = "ä\n\"", .value = "\\"},
        Record{.key = "\xff", .value = std::string("\0a", 2)}}) {
    const auto parsed = ParseRecord(RecordLine(record));
    ASSERT_TRUE(parsed.ok()) << parsed.status();
    EXPECT_EQ(parsed->key, record.key);
    EXPECT_EQ(parsed->value, record.value);
  }
  EXPECT_EQ(RecordLine({.key = "k", .value = "\xff"}), R"({"key":"k","value_b64":"/w=="})");
}

TEST(RecordTest, CarriesTheTimeLeft) {
  const std::string line = RecordLine({.key = "k", .value = "v", .ttl = std::chrono::seconds(2)});
  EXPECT_EQ(line, R"({"key":"k","value":"v","ttl_ms":2000})");
  EXPECT_EQ(ParseRecord(line)->ttl, std::chrono::seconds(2));
  EXPECT_EQ(ParseRecord(R"({"key":"k","value":"v","ttl_ms":0})")->ttl, client::kNeverExpires);
  EXPECT_FALSE(ParseRecord(R"({"key":"k","value":"v"})")->ttl.has_value());
  EXPECT_TRUE(ParseRecord(RecordLine({.key = "k", .value = "v", .ttl = client::kTtlMax * 2})).ok());
  for (const std::string bad : {"-1", "1.5", "null", "\"1\"", "3155760000001"}) {
    EXPECT_FALSE(ParseRecord(R"({"key":"k","value":"v","ttl_ms":)" + bad + "}").ok()) << bad;
  }
}

TEST(RecordTest, KeepsOnlyTheTimeThatIsStillLeft) {
  const absl::Time end = absl::FromUnixMillis(1'772'373'900'250);
  const Record exported{
      .key = "k", .value = "v", .ttl = std::chrono::seconds(9), .expires_at = end};
  EXPECT_EQ(RecordLine(exported),
            R"({"key":"k","value":"v","ttl_ms":9000,"expires_at":"2026-03-01T14:05:00.250Z"})");
  for (const std::string& text :
       {RecordLine(exported), std::string(kRecordCsvHead) + RecordCsvLine(exported)}) {
    Record record = ParseRecord(text).value();
    EXPECT_TRUE(CountTtlFrom(end - absl::Hours(1), &record));
    EXPECT_EQ(record.ttl, std::chrono::seconds(9)) << "a clock that is behind lengthens nothing";
    EXPECT_TRUE(CountTtlFrom(end - absl::Microseconds(1), &record));
    EXPECT_EQ(record.ttl, std::chrono::milliseconds(1)) << "0 would be for ever";
    EXPECT_FALSE(CountTtlFrom(end, &record));
  }
  Record permanent{.key = "k", .value = "v", .ttl = client::kNeverExpires, .expires_at = end};
  EXPECT_TRUE(CountTtlFrom(end, &permanent));
  EXPECT_EQ(permanent.ttl, client::kNeverExpires);
  EXPECT_FALSE(ParseRecord(R"({"key":"k","value":"v","ttl_ms":1,"expires_at":5})").ok());
  EXPECT_EQ(Imported("key,value,expires_at\nk,v,soon\n"), "k=v|") << "it is no export";
}

TEST(RecordTest, SaysWhatIsWrongWithALine) {
  const std::pair<const char*, const char*> table[] = {
      {"[1]", "not a JSON object"},
      {R"({ "Items": [{"id": {"S": "a"}}], "Count": 1})", "jq -c '.Items[]'"},
      {R"({"key":"a","value":"b")", "it ends where a comma"},
      {R"({"value":"b"})", "neither \"key\" nor \"key_b64\""},
      {R"({"key":"a"})", "neither \"value\" nor"},
      {R"({"key":"a","key_b64":"YQ==","value":"b"})", "both \"key\""},
      {R"({"key":1.5,"value":"b"})", "\"key\" is not a string"},
      {R"({"key":"a","value_b64":"?"})", "\"value_b64\" is not base64"},
      {R"({"key":"a","value":"b","vlaue":"c"})", "unknown field \"vlaue\""},
  };
  for (const auto& [line, error] : table) {
    const auto parsed = ParseRecord(line);
    ASSERT_FALSE(parsed.ok()) << line;
    EXPECT_NE(std::string(parsed.status().message()).find(error), std::string::npos)
        << parsed.status();
  }
  EXPECT_TRUE(ParseRecord(R"({"key":"a","value":"b","version":"00"})").ok());
}

TEST(RecordTest, CsvGivesASpreadsheetNoFormulaAndComesBackAsItWas) {
  const std::string cells[] = {"a",   "=1+1", "'=1", "'",      "-1",       "-x",  "@a",
                               "\tb", " c ",  "\"",  "a,\r\n", "\xfb\xff", "\0"s, "key"};
  for (const std::string& key : cells) {
    for (const std::string& value : cells) {
      const std::string line =
          RecordCsvLine({.key = key, .value = value, .ttl = std::chrono::seconds(2)});
      EXPECT_THAT(line, Not(testing::ContainsRegex("(^|,)\"?([=+@\t]|-x)")));
      const auto again = ParseRecord(std::string(kRecordCsvHead) + line);
      ASSERT_TRUE(again.ok()) << again.status() << line;
      EXPECT_EQ(std::pair(again->key, again->value), std::pair(key, value)) << line;
      EXPECT_EQ(again->ttl, std::chrono::seconds(2));
    }
  }
}

struct FormCase {
  std::string text;
  std::string expected;
  InputFormat form{};
};

TEST(ImportInputTest, ReadsJsonAsPeopleHaveIt) {
  const FormCase cases[] = {
      {"{\"key\":\"a\",\"value\":\"1\"}\r\n\n  \n{\"key\":\"b\",\"value\":\"2\"}", "a=1|b=2|"},
      {"[\n {\"key\": \"a\",\n  \"value\": 1.10},\n {\"key\": 7, \"value\": true}\n]\n",
       "a=1.10|7=true|"},
      {R"({"key":"a","value":{"n":12345678901234567890123}})",
       R"(a={"n":12345678901234567890123}|)"},
      {R"({"key":"\ud83d\ude00\n","value":""})", "😀\n=|"},
      {R"({"key":"a","value":[1]})", "key=a|value=[1]|", {.format = "map"}},
      {R"({"id":7,"n":"x"})", R"(7={"id":7,"n":"x"}|)", {.key_column = "id"}},
      {R"({"id":7,"n":"x"})", "7=x|", {.key_column = "id", .value_column = "n"}},
      {R"({"Item":{"id":{"S":"a"},"n":{"N":"1"}}})",
       "a=1|",
       {.key_column = "Item.id.S", .value_column = "Item.n.N"}},
      {R"({"a.b":"x","a":{"b":"y"}})", "x=x|", {.key_column = "a.b", .value_column = "a.b"}},
      {R"([{"key":"a","flags":0,"value":"MQ=="}])", "a=1|"},
      {R"([{"LockIndex":0,"Key":"a","Flags":0,"Value":null}])", "a=|", {.format = "consul"}},
      {R"({"key":"a","value":"1"})", "p/a=1|", {.prefix = "p/"}},
      {R"({"header":{"cluster_id":1},"kvs":[{"key":"YQ==","value":"MQ=="},{"key":"Yg=="}],"count":2})",
       "a=1|b=|"},
      {"", ""},
      {"[]", ""}};
  for (const auto& [text, expected, form] : cases) {
    EXPECT_EQ(Imported(text, form), expected) << text;
  }
}

TEST(ImportInputTest, ReadsTablesAsPeopleHaveThem) {
  const FormCase cases[] = {
      {"key,value\r\na,\"1,\"\"x\"\"\n2\"\r\n\r\nb,007", "a=1,\"x\"\n2|b=007|"},
      {"Value;Key\n1,5;a\n", "a=1,5|"},
      {"key\tvalue\nb\t\"1\nc\t2\"\n", "b=\"1|c=2\"|", {.no_quotes = true}},
      {"key,value,escaped\na,'=1,apostrophe\n",
       "a==1|",
       {.key_column = "key", .value_column = "2"}},
      {"id,value,note\n7,1,x\n", "7=1|", {.key_column = "id"}},
      {" key | value \n-----+-------\n a   | 1\n", "a=1|", {.delimiter = "|"}},
      {"key,value\na,1\nkey,value\nb,2\n", "a=1|b=2|", {.skips_headers = true}},
      {"\"key\",\"value\"\na,1\n\xef\xbb\xbf\"key\",\"value\"\n", "a=1|", {.skips_headers = true}},
      {"key,value\nYQ==,MQ==\n", "a=1|", {.cell_encoding = Encoding::kBase64}},
      {R"(key,value
a,"say \"x, y\"\n"
b,{\"n\": 1})",
       "a=say \"x, y\"\n|b={\"n\": 1}|",
       {.format = "cqlsh"}},
      {R"(key,value
a,"C:\dir\"
b,"{""q"":""\""""}")",
       R"(a=C:\dir\|b={"q":"\""}|)"},
      {"sep=;\nkey;value\na;1\n", "a=1|"},
      {"key\tvalue\ra\t1\r", "a=1|"},
      {"A report\n\nkey,value\na,1\n", "a=1|"},
      {"id,name,age\n7,Anna,030\n",
       R"(7={"id":"7","name":"Anna","age":"030"}|)",
       {.key_column = "id"}},
      {"id,name,age\n7,Anna,30\n", "7=30|", {.key_column = "id", .value_column = "age"}},
      {"key,value\na,1\n", "key=value|a=1|", {.has_head = false}},
      {"x,a,1\n", "a=1|", {.key_column = "2", .value_column = "3", .has_head = false}},
      {R"("a","1\n\xff","b","\"")"
       "\n",
       "a=1\n\xff|b=\"|",
       {.format = "redis"}},
      {"\xef\xbb\xbfkey,value\nä,1\n", "ä=1|"},
      {"\xff\xfek\0e\0y\0,\0v\0\n\0\xe4\0,\0"
       "1\0"s,
       "ä=1|"},
      {"key,value\n\xe4,\x80\n", "ä=€|", {.encoding = "windows-1252"}}};
  for (const auto& [text, expected, form] : cases) {
    EXPECT_EQ(Imported(text, form), expected) << text;
  }
}

TEST(ImportInputTest, ReadsEnvFiles) {
  const FormCase cases[] = {
      {"# a comment\r\nexport A = 1 \r\n\r\nB=YQ==\nC=\n", "A=1|B=YQ==|C=|", {.format = "env"}},
      {"A=a#b # why\nB='x\\n\n#y' # why\n", "A=a#b|B=x\\n\n#y|", {.is_named_env = true}},
      {R"(A="1\n\"2\"\d")", "A=1\n\"2\"\\d|", {.format = "env"}},
      {"A=\"1\" # 2\n", "A=\"1\" # 2|", {.format = "env", .no_quotes = true}},
      {R"({"key":"a","value":"1"})", "a=1|", {.is_named_env = true}}};
  for (const auto& [text, expected, form] : cases) {
    EXPECT_EQ(Imported(text, form), expected) << text;
  }
}

TEST(ImportInputTest, SaysWhatMayHaveBeenMeantOtherwise) {
  const FormCase cases[] = {
      {"key,value\na,1\nkey,value\n", "line 3: a row repeats the header"},
      {"key,value\na,1,,\n", "line 2: delimiters at the end of a row are dropped"},
      {"key,value\na,x\\\\y\n", "--format cqlsh"},
      {"key,value\na,'=1\n", "--raw-csv"},
      {"key | value\na   | 1\n", "the columns are aligned", {.delimiter = "|"}},
      {R"([{"key":"a","flags":7,"value":"MQ=="}])", "flags are left out"},
      {R"({"key":"a","value":"MQ=="})", "only tables", {.cell_encoding = Encoding::kBase64}},
      {"A=${B}\n", "variables are not expanded", {.format = "env"}}};
  for (const auto& [text, expected, form] : cases) {
    PiecesSource source(text, 4096);
    ImportInput input(&source, form, client::kValueBytesMax);
    while (input.Next().value().has_value()) {
    }
    EXPECT_THAT(input.left_out(), Contains(testing::HasSubstr(expected))) << text;
  }
}

TEST(ImportInputTest, RefusesWhatCouldBeMisreadAndSaysWhy) {
  const std::string good = "{\"key\":\"a\",\"value\":\"1\"}\n";
  const FormCase cases[] = {
      {good + "\n7", "line 3: not a JSON object"},
      {"{\"key\":1,\"value\":[\n1]}\r \n7", "line 4: not a JSON object"},
      {good + R"({"key":"","value":""})", "line 2: the key has 0 bytes; 1 to 4096 are allowed"},
      {good + R"({"key_b64":"YQ==","value":"2"})", "line 2: key a was given on line 1 already"},
      {"[" + good, "it ends where a comma"},
      {R"({"key":"a","value":null})", "is null"},
      {R"({"key":"a","value":"1","value":"2"})", "given twice"},
      {R"({"a":"1"})", "--format map"},
      {"{\0\"\0k\0"s, "UTF-16 without a byte order mark"},
      {"PK\3\4xxxxxxxx", "zip archive"},
      {"a,1\nb,2\n", "--no-header"},
      {"a,1\nb,2\n", "--header", {.key_column = "1"}},
      {"a,b;c\n", "--delimiter", {.has_head = false}},
      {"key,value\na,1,5\n", "line 2: it has 3 cells"},
      {"key,value\na,\"1\n", "quote"},
      {"key,value\n\xe4,1\n", "line 2: it is not UTF-8"},
      {"key,value,value\na,1,2\n", "two columns are named"},
      {"a,1\nkey,value\nc,3\n", "--no-header"},
      {"name,kind\nz,id\nq,r\n", "no column is named 'id'", {.key_column = "id"}},
      {"key\tvalue\nb\t\"open\nc\tclose\"\n", "--no-quotes"},
      {R"({"key":"a","value":"","siblings":)" + std::string(100'000, '[') +
           std::string(100'000, ']') + R"(,"ttl_ms":1})",
       "nested too deeply"},
      {good + R"({"export_failed":"why"})", "line 2: this export failed"},
      {"key,value\na,1\n"s + kFailedExportText, "line 3: this export failed"},
      {"key,value\na,{\\\"n\\\": 1}\n", "--format cqlsh"},
      {"A=1\nB=YQ==\n", "--format env", {.delimiter = "=", .has_head = false}},
      {"A=1\nB\n", "line 2: it is neither NAME=VALUE", {.format = "env"}},
      {"A=\"1\n", "never closed", {.format = "env"}},
      {R"({"_id":{"$oid":"5"}})", "--key-column '_id.FIELD'", {.key_column = "_id"}},
      {R"({"key":"","value":""})", "the key has 0 bytes", {.prefix = "p/"}},
      {"just some prose\n", "nor a row of a table"},
      {"\"a\",\"1\",\"b\"\n", "value", {.format = "redis"}}};
  for (const auto& [text, expected, form] : cases) {
    EXPECT_THAT(Imported(text, form), testing::HasSubstr(expected)) << text;
  }
}

// Each holds "key,value\na,1\n", as the programs of these names pack it.
TEST(ImportInputTest, UnpacksFilesAndNoticesWhereTheyAreCutOff) {
  const std::pair<const char*, const char*> files[] = {
      {"gzip", "H4sIAAAAAAAAA8tOrdQpS8wpTeVK1DHkAgB9b3A7DgAAAA=="},
      {"bzip2", "QlpoOTFBWSZTWUJ2hbIAAATZgAAQAAQgACIMAyAgADEAMCAaHqXViQdWGHi7kinChIITtC2Q"},
      {"xz",
       "/Td6WFoAAATm1rRGAgAhARYAAAB0L+WjAQANa2V5LHZhbHVlCmEsMQoAAADRH6WlS+JVMAABJg4IG+"
       "AEH7bzfQEAAAAABFla"},
      {"zstd", "KLUv/QRYcQAAa2V5LHZhbHVlCmEsMQq7Puev"},
  };
  for (const auto& [name, base64] : files) {
    const std::string bytes = *FromBase64(base64);
    EXPECT_EQ(Imported(bytes), "a=1|") << name;
    EXPECT_THAT(Imported(bytes + bytes), testing::HasSubstr("given on line 2 already")) << name;
    for (size_t size = 8; size < bytes.size(); ++size) {
      EXPECT_FALSE(RecordsOf(bytes.substr(0, size), {}, 4096).ok()) << name << " " << size;
    }
  }
}

TEST(ImportMarkTest, TellsRecordsApartWhereverTheirBytesAreDivided) {
  Checkpoint one;
  Checkpoint other;
  one.Add({.key = "ab", .value = "c"});
  other.Add({.key = "a", .value = "bc"});
  EXPECT_EQ(one.records, other.records);
  EXPECT_NE(one, other);
}

// Bytes are looked at eight at a time, so each kind has to stand at each place.
TEST(RecordTest, StringsAreReadAsTheJsonLibraryReadsThem) {
  const std::vector<std::string> odd = {"\\n", "\\\\", "\\\"", "\\/",  "\\u00e9",  "\\x",  "\t",
                                        "\0"s, "\x1f", " ",    "\x7f", "\xc3\x9c", "\xdc", "]"};
  std::mt19937 random(1);
  for (int i = 0; i < 5000; ++i) {
    std::string quoted = "\"";
    for (size_t parts = random() % 4; parts > 0; --parts) {
      quoted += std::string(random() % 11, 'a') + odd[random() % odd.size()];
    }
    quoted += std::string(random() % 11, 'z') + "\"";
    const auto expected = nlohmann::json::parse(quoted, nullptr, /*allow_exceptions=*/false);
    const auto record = ParseRecord(R"({"key":"k","value":)" + quoted + "}");
    ASSERT_EQ(record.ok(), expected.is_string()) << Printable(quoted);
    if (record.ok()) {
      ASSERT_EQ(record->value, expected.get<std::string>());
    }
  }
}

}  // namespace
}  // namespace quorate::kvctl
