#include "server/front/http/http_request.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <type_traits>
#include <utility>

#include "common/status_macros.h"
#include "common/text_parsing.h"
#include "proto/error_detail.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/front/http/http_query.h"
#include "server/front/http/http_text.h"
#include "server/front/http/http_transact.h"
#include "server/service/validate.h"

namespace quorate {
namespace {

constexpr size_t kTagBytes = 16;

// Of /v1/keyspaces/NAME/keys[/KEY][?QUERY] or /v1/keyspaces/NAME/watch[?QUERY], not decoded.
struct TargetParts {
  std::string_view keyspace;
  std::optional<std::string_view> key;
  std::string_view query;
  bool watches = false;
};

std::optional<TargetParts> SplitTarget(std::string_view target) {
  constexpr std::string_view kKeyspaces = "/v1/keyspaces/";
  constexpr std::string_view kKeys = "/keys";
  TargetParts parts;
  std::string_view path = target.substr(0, target.find('?'));
  parts.query = target.substr(std::min(path.size() + 1, target.size()));
  if (!path.starts_with(kKeyspaces)) {
    return std::nullopt;
  }
  path.remove_prefix(kKeyspaces.size());
  parts.keyspace = path.substr(0, path.find('/'));
  path.remove_prefix(parts.keyspace.size());
  parts.watches = path == "/watch";
  if (path == kKeys || parts.watches) {
    return parts;
  }
  if (!path.starts_with(kKeys) || path[kKeys.size()] != '/') {
    return std::nullopt;
  }
  // Also an empty one: a script whose variable is not set must not get all keys for it.
  parts.key = path.substr(kKeys.size() + 1);
  return parts;
}

// RFC 9110, sections 8.8.3 and 13.1. Nothing: malformed, or empty.
std::optional<HttpTags> ParseTags(std::string_view list, bool weak_ones_match) {
  HttpTags tags;
  tags.any = list == "*";
  bool some = tags.any;
  while (!tags.any && !(list = TrimBlanks(list)).empty()) {
    if (list.front() == ',') {
      list.remove_prefix(1);
      continue;
    }
    const bool weak = list.starts_with("W/");
    list.remove_prefix(weak ? 2 : 0);
    const size_t end = list.find('"', 1);
    if (!list.starts_with('"') || end == std::string_view::npos) {
      return std::nullopt;
    }
    const auto version = BytesOfHexText(list.substr(1, end - 1));
    if (version && version->size() == kTagBytes && (!weak || weak_ones_match) &&
        !tags.Names(*version)) {
      tags.versions.push_back(*version);
    }
    some = true;
    list = TrimBlanks(list.substr(end + 1));
    if (!list.empty() && list.front() != ',') {
      return std::nullopt;
    }
  }
  return some ? std::optional(tags) : std::nullopt;
}

absl::Status ReadTags(const HttpHead& head, const std::string& name,
                      std::optional<HttpTags>* tags) {
  const std::string* const list = head.Header(LowerCase(name));
  if (list == nullptr) {
    return absl::OkStatus();
  }
  *tags = ParseTags(*list, /*weak_ones_match=*/name == "If-None-Match");
  return *tags ? absl::OkStatus()
               : InvalidField(name, "must be * or a version from an ETag header, with its quotes");
}

// Sets the write's condition. The log supports only one.
template <class Write>
absl::Status SetCondition(const HttpConditions& conditions, Write* write) {
  const auto& [if_match, if_none_match] = conditions;
  if (if_match && if_none_match) {
    return NotAvailableYet("If-None-Match", "combining it with If-Match on a write");
  }
  if (if_none_match) {
    if (!if_none_match->any || !std::is_same_v<Write, kv::v1::PutRequest>) {
      return NotAvailableYet(
          "If-None-Match",
          "on a write, only PUT with If-None-Match: * is supported; any other use");
    }
    write->mutable_condition()->set_if_absent(true);
  } else if (if_match && if_match->any) {
    write->mutable_condition()->set_if_present(true);
  } else if (if_match) {
    if (if_match->versions.size() > 1) {
      return NotAvailableYet("If-Match", "a write with more than one version");
    }
    // A tag that is no version becomes one that never matches, so the answer shows the current one.
    write->mutable_condition()->set_if_version(
        if_match->versions.empty() ? std::string(kTagBytes, '\xff') : if_match->versions.front());
  }
  return absl::OkStatus();
}

// Headers that would change what a request does, if they were understood.
absl::Status CheckHeaders(const HttpHead& head, bool of_key) {
  const bool writes = head.method == "PUT" || head.method == "DELETE";
  if (head.has_body() && head.method == "PATCH") {
    return InvalidField("body",
                        "is not allowed in a PATCH, which only sets ?ttl=TIME and keeps the value");
  }
  if (head.has_body() && head.method != "PUT" && head.method != "POST") {
    return InvalidField(
        "body", "is not allowed with this method; with curl, -G puts parameters into the URL");
  }
  for (const auto& [name, value] : head.headers) {
    if (name == "if-unmodified-since") {
      return InvalidField("If-Unmodified-Since", "keys have versions, not dates; use If-Match");
    }
    if (name == "content-range" && writes) {
      return InvalidField("Content-Range",
                          "partial writes are not supported; send the whole value");
    }
    if (name == "content-encoding" && head.has_body() && LowerCase(value) != "identity") {
      return InvalidField("Content-Encoding", "a value is stored as it is sent; leave it out");
    }
    if (name.starts_with("quorate-ttl")) {
      return InvalidField(name, "is not a request header; a PUT or PATCH takes ?ttl=30m");
    }
    const bool is_condition = name == "if-match" || name == "if-none-match";
    const bool is_known = name == "quorate-session" || (name == "quorate-context" && writes);
    if ((is_condition && !of_key) || (name.starts_with("quorate-") && !(is_known && of_key))) {
      return InvalidField(name, "is not a header of this request");
    }
  }
  return CheckHttpBodyBytes(head.content_length);
}

absl::Status ReadSession(const HttpHead& head, kv::v1::RequestHeader* header) {
  const std::string* const text = head.Header("quorate-session");
  if (text == nullptr || *text == kHttpLinearizableSession) {
    return absl::OkStatus();
  }
  const auto bytes = BytesOfHexText(*text == "new" ? "" : *text);
  return !text->empty() && bytes && header->mutable_session_token()->ParseFromString(*bytes)
             ? absl::OkStatus()
             : InvalidField("Quorate-Session",
                            "must be 'new', or the session token from the last response");
}

absl::Status SettleSessionMode(const HttpHead& head, bool reads, kv::v1::RequestHeader* header) {
  const std::string* const session = head.Header("quorate-session");
  const bool by_session = header->read_mode() == kv::v1::READ_MODE_SESSION;
  // curl omits a header whose variable is empty. That must not start a new session.
  if (session == nullptr) {
    return by_session ? InvalidField("Quorate-Session",
                                     "is needed with read=session: send 'new', or the session "
                                     "token from the last response")
                      : absl::OkStatus();
  }
  const bool by_default =
      header->read_mode() == kv::v1::READ_MODE_UNSPECIFIED && header->staleness_bound_ms() == 0;
  if (reads && *session == kHttpLinearizableSession && (by_session || by_default)) {
    header->set_read_mode(kv::v1::READ_MODE_LINEARIZABLE);
  }
  return absl::OkStatus();
}

void TakeHeaderParameters(bool reads, QueryParameters* query, kv::v1::RequestHeader* header) {
  std::vector<std::pair<std::string, kv::v1::QuorumSize>> sizes = {
      {"one", kv::v1::QUORUM_SIZE_ONE},
      {"quorum", kv::v1::QUORUM_SIZE_QUORUM},
      {"all", kv::v1::QUORUM_SIZE_ALL},
      {"local", kv::v1::QUORUM_SIZE_LOCAL},
      {"each", kv::v1::QUORUM_SIZE_EACH}};
  for (int owners = kv::v1::QUORUM_SIZE_ONE; owners <= kv::v1::QUORUM_SIZE_SEVEN; ++owners) {
    sizes.emplace_back(std::to_string(owners), static_cast<kv::v1::QuorumSize>(owners));
  }
  header->set_quorum(query->Choice("quorum", sizes));
  if (reads) {
    header->set_read_mode(
        query->Choice<kv::v1::ReadMode>("read", {{"linearizable", kv::v1::READ_MODE_LINEARIZABLE},
                                                 {"bounded", kv::v1::READ_MODE_BOUNDED},
                                                 {"session", kv::v1::READ_MODE_SESSION},
                                                 {"any", kv::v1::READ_MODE_ANY}}));
    header->set_staleness_bound_ms(query->Milliseconds("staleness_bound"));
  }
}

// Returns the first byte string after all with this prefix, or an empty one if there is none.
std::string PrefixSuccessor(std::string prefix) {
  prefix.erase(prefix.find_last_not_of('\xff') + 1);
  if (!prefix.empty()) {
    ++prefix.back();
  }
  return prefix;
}

// A key instead of a page token: it is what a reader has in hand wherever its stream broke off.
// A hash tag in the prefix cannot become the routing key here: a keyspace may route by whole keys.
void ResumeAfter(const std::string& key, kv::v1::ScanRequest* scan) {
  if (!scan->prefix().empty()) {
    scan->set_begin(scan->prefix());
    scan->set_end(PrefixSuccessor(scan->prefix()));
    scan->clear_prefix();
  }
  if (scan->reverse()) {
    scan->set_end(std::max(scan->begin(), scan->end().empty() ? key : std::min(key, scan->end())));
    return;
  }
  const std::string next = key.size() < kKeyBytesMax ? key + '\0' : PrefixSuccessor(key);
  if (next.empty()) {  // it is the last key that there can be
    scan->set_end(key);
    scan->set_begin(key);
    return;
  }
  scan->set_begin(
      std::max(scan->begin(), scan->end().empty() ? next : std::min(next, scan->end())));
}

absl::Status TakeScanParameters(QueryParameters* query, kv::v1::ScanRequest* scan) {
  scan->set_prefix(query->Bytes("prefix").value_or(""));
  scan->set_begin(query->Bytes("begin").value_or(""));
  scan->set_end(query->Bytes("end").value_or(""));
  scan->set_routing_key(query->Bytes("routing_key").value_or(""));
  scan->set_limit(query->Count("limit"));
  scan->set_keys_only(query->Flag("keys_only"));
  scan->set_reverse(query->Flag("reverse"));
  const std::string after = query->Bytes("after").value_or("");
  if (after.size() > kKeyBytesMax) {
    return InvalidField(
        "after", fmt::format("must be at most {} bytes, not {}", kKeyBytesMax, after.size()));
  }
  // Validate the bounds as given, before they are adjusted.
  absl::Status status = CheckScan(*scan);
  if (status.ok() && !after.empty()) {
    ResumeAfter(after, scan);
  }
  return status;
}

// Rejects an empty key or token. A script with an unset variable must not watch all keys, or
// restart with a gap.
absl::Status FillWatch(const HttpHead& head, QueryParameters* query, kv::v1::WatchRequest* watch) {
  const std::optional<std::string> key = query->Bytes("key");
  watch->set_key(key.value_or(""));
  watch->set_prefix(query->Bytes("prefix").value_or(""));
  watch->set_begin(query->Bytes("begin").value_or(""));
  watch->set_end(query->Bytes("end").value_or(""));
  watch->set_routing_key(query->Bytes("routing_key").value_or(""));
  watch->set_from_now(query->Choice<bool>("from", {{"now", true}}));
  watch->set_fail_on_gap(query->Flag("fail_on_gap"));
  watch->set_keys_only(query->Flag("keys_only"));
  std::optional<std::string> id = query->Bytes("resume");
  // A browser that connects again sends the URL that it began with, and the newer token here.
  const std::string* const last_id = head.Header("last-event-id");
  if (last_id != nullptr) {
    id = *last_id;
  }
  watch->set_resume_token(BytesOfHexText(id.value_or("")).value_or(""));
  if (id && watch->resume_token().empty()) {
    return InvalidField(last_id != nullptr ? "Last-Event-ID" : "resume",
                        "must be the id of an event");
  }
  return key && key->empty() ? InvalidField("key", "must not be empty") : absl::OkStatus();
}

template <class Write>
absl::Status FillWrite(const HttpHead& head, const HttpConditions& conditions, Write* write) {
  if (const std::string* const text = head.Header("quorate-context")) {
    const auto context = BytesOfHexText(*text);
    if (!context || context->empty()) {
      return InvalidField("Quorate-Context",
                          "must be the context from a GET of this key, unchanged");
    }
    write->set_context(*context);
  }
  return SetCondition(conditions, write);
}

template <class Write>
void TakeTtl(QueryParameters* query, Write* write) {
  const std::optional<uint64_t> ttl_ms = query->Ttl();
  if (ttl_ms) {
    write->set_ttl_ms(*ttl_ms);
  }
}

absl::Status FillKeyCall(const HttpHead& head, const kv::v1::RequestHeader& header,
                         std::string_view encoded_key, QueryParameters* query,
                         HttpRequest* request) {
  const auto key = PercentDecoded(encoded_key);
  if (!key) {
    return BadPercent("key");
  }
  const auto addressed = [&](auto& call) {
    *call.mutable_header() = header;
    call.set_key(*key);
    return &call;
  };
  HttpConditions& conditions = request->conditions;
  absl::Status status = ReadTags(head, "If-Match", &conditions.if_match);
  status.Update(ReadTags(head, "If-None-Match", &conditions.if_none_match));
  if (head.method == "PUT") {
    auto* const put = addressed(request->call.emplace<kv::v1::PutRequest>());
    TakeTtl(query, put);
    status.Update(FillWrite(head, conditions, put));
  } else if (head.method == "PATCH") {
    auto* const touch = addressed(request->call.emplace<kv::v1::TouchRequest>());
    TakeTtl(query, touch);
    status.Update(SetCondition(conditions, touch));
  } else if (head.method == "DELETE") {
    status.Update(
        FillWrite(head, conditions, addressed(request->call.emplace<kv::v1::DeleteRequest>())));
  } else {
    addressed(request->call.emplace<kv::v1::GetRequest>());
  }
  return status;
}

bool IsTransactTarget(std::string_view target) {
  return target.substr(0, target.find('?')) == kHttpTransactPath;
}

void TakeTimeout(QueryParameters* query, HttpRequest* request) {
  if (const uint32_t timeout_ms = query->Milliseconds("timeout"); timeout_ms != 0) {
    request->timeout = std::chrono::milliseconds(timeout_ms);
  }
}

absl::StatusOr<HttpRequest> TranslateTransact(const HttpHead& head) {
  if (head.method != "POST") {
    return InvalidField("method", fmt::format("must be POST here, not {}", head.method));
  }
  HttpRequest request;
  auto& transact = request.call.emplace<kv::v1::TransactRequest>();
  absl::Status status = CheckHeaders(head, /*of_key=*/false);
  status.Update(CheckHttpTransactHead(head));
  QueryParameters query(std::string_view(head.target)
                            .substr(std::min(kHttpTransactPath.size() + 1, head.target.size())));
  TakeTimeout(&query, &request);
  if (const auto id = query.Bytes("request_id")) {
    status.Update(ParseHttpRequestId(*id, transact.mutable_header()->mutable_request_id()));
  }
  status.Update(query.Finish());
  return status.ok() ? absl::StatusOr<HttpRequest>(std::move(request)) : status;
}

// Of HOST or HOST:PORT, in small letters.
std::string HostWithoutPort(std::string_view address) {
  const size_t bracket = address.starts_with('[') ? address.find(']') : 0;
  return LowerCase(address.substr(0, address.find(':', bracket)));
}

}  // namespace

bool HttpTags::Names(const std::string& version) const {
  return any || std::ranges::contains(versions, version);
}

absl::Status CheckHttpFraming(const HttpHead& head) {
  const std::string* const host = head.Header("host");
  if (host == nullptr ? !head.is_http_1_0 : host->find(',') != std::string::npos) {
    return InvalidField("request", "must have exactly one Host header");
  }
  return head.method == "PUT" && head.is_http_1_0 && head.Header("content-length") == nullptr
             ? InvalidField("Content-Length", "is needed for a PUT in HTTP/1.0")
             : absl::OkStatus();
}

absl::Status CheckHttpHost(const HttpHead& head, std::string_view listen_address) {
  const std::string own = HostWithoutPort(listen_address);
  const std::string* const named = head.Header("host");  // a browser always sends it
  if (named == nullptr || !(own == "localhost" || own == "[::1]" || own.starts_with("127."))) {
    return absl::OkStatus();
  }
  const std::string host = HostWithoutPort(*named);
  const bool is_address =
      host.starts_with('[') || host.find_first_not_of("0123456789.") == std::string::npos;
  return is_address || host == "localhost" || host == own
             ? absl::OkStatus()
             : InvalidField("Host",
                            "must be localhost or an IP address when the node listens on loopback, "
                            "to block requests from web pages; have a proxy send Host: localhost");
}

std::string_view HttpMethodsOf(std::string_view target) {
  const std::optional<TargetParts> parts = SplitTarget(target);
  if (!parts) {
    return IsTransactTarget(target) ? "POST" : "";
  }
  if (parts->watches) {
    return "GET";
  }
  return parts->key ? "GET, HEAD, PUT, PATCH, DELETE" : "GET, HEAD";
}

absl::Status CheckHttpBodyBytes(uint64_t bytes) {
  return bytes <= kValueBytesMax
             ? absl::OkStatus()
             : InvalidField("value", fmt::format("has {} bytes or more; no keyspace takes over {}",
                                                 bytes, kValueBytesMax));
}

absl::StatusOr<HttpRequest> TranslateHttpRequest(const HttpHead& head) {
  const std::optional<TargetParts> parts = SplitTarget(head.target);
  if (!parts) {
    return IsTransactTarget(head.target)
               ? TranslateTransact(head)
               : InvalidField(
                     "path",
                     "must be /v1/keyspaces/NAME/keys/KEY, or /v1/keyspaces/NAME/keys to scan, "
                     "or /v1/keyspaces/NAME/watch, or /v1/transact");
  }
  const bool reads = head.method == "GET" || (head.method == "HEAD" && !parts->watches);
  const bool writes = head.method == "PUT" || head.method == "PATCH" || head.method == "DELETE";
  if (!reads && !(parts->key && writes)) {
    return InvalidField("method", fmt::format("must be one of {} here, not {}",
                                              HttpMethodsOf(head.target), head.method));
  }
  if (!parts->key && head.is_http_1_0) {
    return InvalidField(
        "protocol",
        "scans and watches need HTTP/1.1, because HTTP/1.0 cannot detect a truncated stream");
  }
  HttpRequest request;
  kv::v1::RequestHeader header;
  const std::string keyspace = PercentDecoded(parts->keyspace).value_or("%");
  RETURN_IF_ERROR(CheckKeyspaceName("keyspace", keyspace));
  header.set_keyspace(keyspace);
  absl::Status status = CheckHeaders(head, parts->key.has_value());
  status.Update(ReadSession(head, &header));
  QueryParameters query(parts->query);
  if (!parts->watches) {
    TakeTimeout(&query, &request);
    TakeHeaderParameters(reads, &query, &header);
    request.region = query.Bytes("region").value_or("");
  }
  if (parts->watches) {
    auto& watch = request.call.emplace<kv::v1::WatchRequest>();
    *watch.mutable_header() = header;
    status.Update(FillWatch(head, &query, &watch));
  } else if (parts->key) {
    status.Update(SettleSessionMode(head, reads, &header));
    status.Update(FillKeyCall(head, header, *parts->key, &query, &request));
  } else {
    auto& scan = request.call.emplace<kv::v1::ScanRequest>();
    *scan.mutable_header() = header;
    status.Update(TakeScanParameters(&query, &scan));
  }
  status.Update(query.Finish());
  if (!status.ok()) {
    return status;
  }
  return request;
}

}  // namespace quorate
