#include <algorithm>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/import/json_splitter.h"
#include "tools/kvctl/import/record_reader.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

struct JsonMember {
  std::string name;
  JsonPiece value;
};
using JsonMembers = std::vector<JsonMember>;

constexpr size_t kMembersMax = 10'000;

JsonPiece* MemberNamed(JsonMembers& members, std::string_view name) {
  const auto found = std::find_if(members.begin(), members.end(),
                                  [name](const JsonMember& each) { return each.name == name; });
  return found == members.end() ? nullptr : &found->value;
}

absl::StatusOr<std::string> KeyOfPiece(JsonPiece* piece, std::string_view name) {
  if (!piece->is_string && piece->text.starts_with('{')) {
    return absl::InvalidArgumentError(fmt::format(
        "\"{0}\" is an object; name a field of it, as in --key-column '{0}.FIELD'", name));
  }
  // 1.0 and 1e3 have no one spelling.
  if (!piece->is_string && piece->text.find_first_not_of("-0123456789") != std::string::npos) {
    return absl::InvalidArgumentError(
        fmt::format("\"{}\" is not a string or a whole number", name));
  }
  return std::move(piece->text);
}

absl::StatusOr<std::string> ValueOfPiece(JsonPiece* piece, std::string_view name) {
  if (!piece->is_string && piece->text == "null") {
    return absl::InvalidArgumentError(
        fmt::format("\"{}\" is null, which may mean no record, an empty value or that word: leave "
                    "it out, or write \"\" or \"null\"",
                    name));
  }
  return std::move(piece->text);
}

absl::StatusOr<std::string> Base64OfPiece(const JsonPiece& piece, std::string_view name) {
  auto bytes =
      piece.is_string ? FromBase64(piece.text) : absl::InvalidArgumentError("not a string");
  if (!bytes.ok()) {
    return absl::InvalidArgumentError(
        fmt::format("\"{}\" is {}", name, std::string(bytes.status().message())));
  }
  return bytes;
}

// Of "key" or "value", or of the same with _b64.
absl::Status TakeBytesOfMembers(JsonMembers& members, const std::string& name, std::string* bytes) {
  const std::string name_b64 = name + "_b64";
  JsonPiece* const text = MemberNamed(members, name);
  const JsonPiece* const base64 = MemberNamed(members, name_b64);
  if ((text == nullptr) == (base64 == nullptr)) {
    return absl::InvalidArgumentError(
        text == nullptr ? fmt::format(R"(neither "{}" nor "{}" is given)", name, name_b64)
                        : fmt::format(R"(both "{}" and "{}" are given)", name, name_b64));
  }
  ASSIGN_OR_RETURN(*bytes, text == nullptr ? Base64OfPiece(*base64, name_b64)
                           : name == "key" ? KeyOfPiece(text, name)
                                           : ValueOfPiece(text, name));
  return absl::OkStatus();
}

// Siblings and ttl, which few records have.
absl::Status TakeRareMembers(const JsonMembers& members, Record* record) {
  Json json;
  for (const auto& [name, value] : members) {
    if (name == "siblings" || name.starts_with("ttl")) {
      if (!value.is_string && !IsJsonWithin(value.text)) {
        return absl::InvalidArgumentError(
            fmt::format("\"{}\" is nested too deeply, or has too many values", name));
      }
      json[name] = value.is_string ? Json(value.text) : Json::parse(value.text, nullptr, false);
    }
  }
  if (json.is_null()) {
    return absl::OkStatus();
  }
  const auto ttl = TakeTtl(json);
  record->ttl = ttl.value_or(Ttl());
  if (!ttl.ok() || !json.contains("siblings")) {
    return ttl.status();
  }
  if (!json["siblings"].is_array()) {
    return absl::InvalidArgumentError("\"siblings\" is not an array");
  }
  for (Json& each : json["siblings"]) {
    ASSIGN_OR_RETURN(auto value, each.is_object()
                                     ? TakeBytes(each, "value")
                                     : absl::InvalidArgumentError("a sibling is not an object"));
    record->siblings.push_back(std::move(value));
  }
  return absl::OkStatus();
}

bool IsMemberOfRecord(std::string_view name) {
  return name == "key" || name == "value" || name == "key_b64" || name == "value_b64" ||
         name == "version" || name == "siblings" || name == "ttl" || name == "ttl_ms" ||
         name == "expires_at" || name == "flags" || name == kFailedExportField;
}

class JsonReader final : public RecordReader {
 public:
  JsonReader(TextStream* text, InputFormat form) : RecordReader(text), form_(std::move(form)) {}

  absl::StatusOr<std::optional<Record>> Next() override {
    while (true) {
      const auto has_element = TakeUpToElement();
      line_ = text_->line();
      if (!has_element.ok()) {
        return has_element.status();
      }
      if (!*has_element) {
        return std::nullopt;
      }
      std::optional<Record> record;
      RETURN_IF_ERROR(TakeElement(&record));
      if (record) {
        return record;
      }
    }
  }

 private:
  // What has been opened and not closed.
  enum class Within : uint8_t { kNothing, kArray, kMap, kEtcdAnswer, kEtcdKeys };

  void Open(Within within) {
    within_ = within;
    is_first_ = true;
    text_->Take(1);
  }

  // False: the text ends.
  absl::StatusOr<bool> TakeUpToElement() {
    while (within_ != Within::kNothing) {
      const bool is_list = within_ == Within::kArray || within_ == Within::kEtcdKeys;
      auto goes_on = TakeJsonComma(text_, is_list ? ']' : '}', std::exchange(is_first_, false));
      if (!goes_on.ok() || *goes_on) {
        text_->SkipSpace();
        return goes_on;
      }
      within_ = within_ == Within::kEtcdKeys ? Within::kEtcdAnswer : Within::kNothing;
    }
    // Files that were joined have a byte order mark each.
    while (text_->SkipSpace() == 0xef && text_->Has(3) &&
           text_->held().starts_with("\xef\xbb\xbf")) {
      text_->Take(3);
    }
    return text_->SkipSpace() >= 0;
  }

  // Leaves *record unset where the element is none.
  absl::Status TakeElement(std::optional<Record>* record) {
    if (within_ == Within::kMap || within_ == Within::kEtcdAnswer) {
      ASSIGN_OR_RETURN(auto name, TakeJsonName(text_));
      return within_ == Within::kMap ? TakeEntryOfMap(std::move(name), record)
                                     : TakePartOfEtcd(name);
    }
    const int next = text_->Peek();
    const bool is_outermost = within_ == Within::kNothing;
    if (is_outermost && next == '[' && form_.format != "map" && form_.format != "etcd") {
      Open(Within::kArray);
    } else if (next != '{') {
      return absl::InvalidArgumentError(
          next == ']' && !is_outermost ? "not JSON: a comma comes before ]" : "not a JSON object");
    } else if (is_outermost && form_.format == "map") {
      Open(Within::kMap);
    } else if (is_outermost &&
               (form_.format == "etcd" || BeginsWith(R"({"header":{"cluster_id")"))) {
      Open(Within::kEtcdAnswer);
    } else if (within_ == Within::kEtcdKeys) {
      return TakeKeyOfEtcd(&record->emplace());
    } else if (form_.format == "consul") {
      members_.clear();
      const absl::Status status = TakeMembers(text_, /*of_record=*/false, &members_);
      return status.ok() ? TakeConsulMembers(&record->emplace()) : status;
    } else {
      return TakeObject(&record->emplace());
    }
    return absl::OkStatus();
  }

  absl::Status TakeObject(Record* record) {
    const bool is_dynamodb_scan = BeginsWith(R"({"Items":[)");
    absl::Status status = form_.key_column.empty() && form_.value_column.empty()
                              ? TakeRecord(record)
                              : TakeColumns(record);
    if (status.ok() || !is_dynamodb_scan) {
      return status;
    }
    return absl::InvalidArgumentError(
        fmt::format("{}. If this is the output of aws dynamodb scan, pipe it through jq -c "
                    "'.Items[]' and name the key, as in --key-column id.S",
                    std::string(status.message())));
  }

  // Ignores white space, and consumes nothing.
  bool BeginsWith(std::string_view beginning) {
    size_t matched = 0;
    for (size_t at = 0; matched < beginning.size() && text_->Has(at + 1); ++at) {
      const char byte = text_->held()[at];
      if (byte == beginning[matched]) {
        ++matched;
      } else if (static_cast<uint8_t>(byte) > ' ') {
        return false;
      }
    }
    return matched == beginning.size();
  }

  // Consumes the next object. With `of_record`, only a record's fields are allowed.
  static absl::Status TakeMembers(TextStream* text, bool of_record, JsonMembers* members) {
    text->Take(1);
    while (true) {
      const auto goes_on = TakeJsonComma(text, '}', members->empty());
      if (!goes_on.ok() || !*goes_on) {
        return goes_on.status();
      }
      ASSIGN_OR_RETURN(auto name, TakeJsonName(text));
      if (of_record && !IsMemberOfRecord(name)) {
        return absl::InvalidArgumentError(fmt::format(
            "unknown field \"{}\": a record is {{\"key\":…,\"value\":…}}. Say --format map for "
            "{{KEY: VALUE, …}}, or --key-column NAME for objects of your own",
            Cut(Printable(name), 40)));
      }
      if (MemberNamed(*members, name) != nullptr || members->size() == kMembersMax) {
        return absl::InvalidArgumentError(
            members->size() == kMembersMax
                ? fmt::format("an object has more than {} members", kMembersMax)
                : fmt::format("\"{}\" is given twice", Printable(name)));
      }
      ASSIGN_OR_RETURN(auto value, TakeJsonValue(text));
      members->push_back({.name = std::move(name), .value = std::move(value)});
    }
  }

  absl::Status TakeRecord(Record* record) {
    members_.clear();
    RETURN_IF_ERROR(TakeMembers(text_, /*of_record=*/true, &members_));
    if (MemberNamed(members_, kFailedExportField) != nullptr) {
      return absl::InvalidArgumentError(kFailedExportText);
    }
    if (MemberNamed(members_, "flags") != nullptr) {
      return form_.format.empty() && members_.size() == 3 && within_ == Within::kArray
                 ? TakeConsulMembers(record)
                 : absl::InvalidArgumentError(
                       "unknown field \"flags\": say --format consul if values are base64, as "
                       "Consul exports them");
    }
    absl::Status status = TakeBytesOfMembers(members_, "key", &record->key);
    status.Update(TakeBytesOfMembers(members_, "value", &record->value));
    status.Update(TakeRareMembers(members_, record));
    if (const JsonPiece* const expires_at = MemberNamed(members_, "expires_at")) {
      status.Update(TakeExpiry(expires_at->text, record));
    }
    return status;
  }

  // What `consul kv export` prints; Consul's HTTP API capitalises the names and has null for an
  // empty value.
  absl::Status TakeConsulMembers(Record* record) {
    const auto member = [this](std::string_view name, std::string_view in_api) {
      JsonPiece* const piece = MemberNamed(members_, name);
      return piece != nullptr ? piece : MemberNamed(members_, in_api);
    };
    JsonPiece* const key = member("key", "Key");
    const JsonPiece* const value = member("value", "Value");
    if (key == nullptr || !key->is_string || value == nullptr) {
      return absl::InvalidArgumentError(R"(an entry of Consul has the strings "key" and "value")");
    }
    auto bytes =
        !value->is_string && value->text == "null" ? std::string() : Base64OfPiece(*value, "value");
    if (!bytes.ok()) {
      return absl::InvalidArgumentError(
          fmt::format("{}; unless the file is Consul's, say --key-column key --value-column value",
                      std::string(bytes.status().message())));
    }
    if (form_.format.empty()) {
      NoteOnce(
          "the file looks like Consul's export, so its values are decoded from base64; "
          "--key-column key --value-column value keeps them");
    }
    if (const JsonPiece* flags = member("flags", "Flags"); flags != nullptr && flags->text != "0") {
      NoteFirstLine("Consul's flags are left out");
    }
    *record = {.key = std::move(key->text), .value = *std::move(bytes)};
    return absl::OkStatus();
  }

  // The member of this name, or else the one that its parts between dots lead to.
  static absl::StatusOr<JsonPiece> MemberAtPath(JsonMembers& outermost, std::string_view path) {
    JsonMembers* members = &outermost;
    JsonMembers inner;
    std::string_view rest = path;
    while (true) {
      if (const JsonPiece* const piece = MemberNamed(*members, rest)) {
        return *piece;
      }
      const size_t dot = rest.find('.');
      const JsonPiece* const parent = MemberNamed(*members, rest.substr(0, dot));
      if (parent == nullptr || parent->is_string || !parent->text.starts_with('{')) {
        break;
      }
      TextStream object(parent->text);  // a copy
      inner.clear();
      RETURN_IF_ERROR(TakeMembers(&object, /*of_record=*/false, &inner));
      members = &inner;
      rest.remove_prefix(dot + 1);
    }
    std::vector<std::string> names;
    for (const JsonMember& member : *members) {
      names.push_back(
          Printable(std::string(path.substr(0, path.size() - rest.size())) + member.name));
    }
    return absl::InvalidArgumentError(
        fmt::format("it has no \"{}\", but {}", path,
                    names.empty() ? "is empty" : FirstOf(names, 8, names.size())));
  }

  // Without --value-column the whole object is the value.
  absl::Status TakeColumns(Record* record) {
    auto whole = TakeJsonValue(text_);
    if (!whole.ok()) {
      return whole.status();
    }
    TextStream object(whole->text);
    members_.clear();
    RETURN_IF_ERROR(TakeMembers(&object, /*of_record=*/false, &members_));
    if (members_.size() == 1 && members_[0].name == kFailedExportField) {
      return absl::InvalidArgumentError(kFailedExportText);
    }
    const std::string key_name = form_.key_column.empty() ? "key" : form_.key_column;
    auto key_piece = MemberAtPath(members_, key_name);
    auto value_piece =
        form_.value_column.empty() ? std::move(whole) : MemberAtPath(members_, form_.value_column);
    if (!key_piece.ok() || !value_piece.ok()) {
      return key_piece.ok() ? value_piece.status() : key_piece.status();
    }
    auto key = KeyOfPiece(&*key_piece, key_name);
    auto value = ValueOfPiece(&*value_piece, form_.value_column);
    if (!key.ok() || !value.ok()) {
      return key.ok() ? value.status() : key.status();
    }
    *record = {.key = *std::move(key), .value = *std::move(value)};
    if (!form_.value_column.empty() &&
        (members_.size() > 2 || MemberNamed(members_, form_.value_column) == nullptr)) {
      NoteOnce(fmt::format("members other than \"{}\" and \"{}\" are left out", key_name,
                           form_.value_column));
    }
    if (MemberNamed(members_, key_name == "Key" ? "Flags" : "flags") != nullptr &&
        (key_name == "key" || key_name == "Key")) {
      NoteOnce("values are stored as they stand; --format consul decodes Consul's base64");
    }
    return absl::OkStatus();
  }

  absl::Status TakeEntryOfMap(std::string key, std::optional<Record>* record) {
    auto piece = TakeJsonValue(text_);
    ASSIGN_OR_RETURN(auto value,
                     piece.ok() ? ValueOfPiece(&*piece, Printable(key)) : piece.status());
    *record = Record{.key = std::move(key), .value = std::move(value)};
    return absl::OkStatus();
  }

  absl::Status TakePartOfEtcd(const std::string& name) {
    if (name == "kvs" && text_->SkipSpace() == '[') {
      Open(Within::kEtcdKeys);
      return absl::OkStatus();
    }
    if (name != "header" && name != "count" && name != "more") {
      return absl::InvalidArgumentError(
          fmt::format("etcdctl get -w json prints no such \"{}\"", Printable(name)));
    }
    const auto value = TakeJsonValue(text_);
    if (value.ok() && name == "more" && value->text == "true") {
      NoteOnce("etcd has more keys than the file: etcdctl was run with --limit");
    }
    return value.status();
  }

  absl::Status TakeKeyOfEtcd(Record* record) {
    members_.clear();
    RETURN_IF_ERROR(TakeMembers(text_, /*of_record=*/false, &members_));
    // An empty value is left out.
    for (const auto& [name, bytes] :
         {std::pair("key", &record->key), std::pair("value", &record->value)}) {
      const JsonPiece* const piece = MemberNamed(members_, name);
      ASSIGN_OR_RETURN(*bytes, piece == nullptr ? std::string() : Base64OfPiece(*piece, name));
    }
    if (const JsonPiece* lease = MemberNamed(members_, "lease");
        lease != nullptr && lease->text != "0") {
      NoteOnce(
          "some keys have a lease in etcd; the file does not give its time, so they get the "
          "keyspace's ttl");
    }
    return absl::OkStatus();
  }

  const InputFormat form_;
  Within within_ = Within::kNothing;
  bool is_first_ = false;  // no element of that was taken yet
  JsonMembers members_;    // reused to avoid allocations
};

}  // namespace

std::unique_ptr<RecordReader> JsonRecordReader(TextStream* text, const InputFormat& form) {
  return std::make_unique<JsonReader>(text, form);
}

}  // namespace quorate::kvctl
