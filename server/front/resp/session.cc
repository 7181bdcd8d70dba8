#include "server/front/resp/session.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>

#include "proto/error_detail.h"
#include "proto/keyspace_settings.h"
#include "server/cluster/state/access.h"
#include "server/front/resp/error_replies.h"
#include "server/front/resp/native_call.h"
#include "server/front/resp/session_call.h"
#include "server/front/resp/session_commands.h"

namespace quorate::resp {
namespace {

using internal::v1::ExecuteRequest;
using internal::v1::ExecuteResponse;
using internal::v1::REDIS_ACCESS_READ;
using redis::CommandSpec;

// No command starts while this much is unsent.
constexpr size_t kUnsentBytesMax = size_t{256} << 10;
// Input beyond this waits in the kernel, as long as the client reads its replies.
constexpr size_t kReadAheadBytes = size_t{256} << 10;
constexpr size_t kWindowMin = 16;
constexpr size_t kCommandOverheadBytes = 128;
constexpr size_t kWatchedKeyBytes = 64;
constexpr std::string_view kStoppingError = "TRYAGAIN not done: the connection is being closed";
constexpr std::string_view kPipelineFailedError =
    "TRYAGAIN not done: another command of this pipeline failed";

bool IsOneOf(std::string_view name, std::initializer_list<std::string_view> names) {
  return std::ranges::find(names, name) != names.end();
}

void Recount(Gauge& total, size_t* counted, size_t bytes) {
  if (bytes != *counted) {
    total.Add(static_cast<int64_t>(bytes) - static_cast<int64_t>(std::exchange(*counted, bytes)));
  }
}

}  // namespace

Session::Session(Port* port, Executor* loop, Credentials credentials, std::function<void()> changed)
    : port_(port),
      changed_(std::move(changed)),
      first_caller_(CallerOf(std::move(credentials))),
      client_{.id = port->NewClientId(),
              .since = port->clock().Now(),
              .caller = first_caller_,
              .keyspace = port->options().keyspace},
      requester_(port, loop, &client_) {
  client_.kill = requester_.Remote([this] {
    Stop();
    changed_();
  });
  port_->Publish(client_);
  ReadView(port_->options().view().get());
}

Session::~Session() {
  port_->Forget(client_.id);
  Recount(port_->metrics().input_bytes, &counted_input_, 0);
  Recount(port_->metrics().output_bytes, &counted_output_, 0);
}

void Session::Receive(std::string_view bytes) {
  if (!closing_) {
    received_ += bytes.size();
    input_.Append(bytes);
    Pump();
  }
}

void Session::EndInput() { closing_ = true; }

void Session::Stop() {
  closing_ = true;
  requester_.StopRetrying();
  RefuseReceived(kStoppingError);
  if (!in_flight_ && !pending_.empty()) {
    Fail(NodeStoppingError(/*maybe_done=*/false), !request_.cursor().empty());
  }
  Pump();
}

void Session::Abort(std::string_view error) {
  Answer(EncodeError(error));
  DropInput();
  Account();
}

void Session::Sent(size_t bytes) {
  output_.Remove(bytes);
  Pump();
}

bool Session::wants_input() const {
  if (closing_ || counted_input_ < kSmallBufferBytes) {
    return true;
  }
  // Many clients write a whole pipeline before they read, and would otherwise wait for ever.
  const size_t most = !authenticated_   ? 0
                      : output_.empty() ? kReadAheadBytes
                                        : port_->options().buffer_bytes_max / 2;
  return input_.size() <= most && !port_->IsInputFull();
}

bool Session::IsOutputBlocked() const {
  return output_.size() >= kUnsentBytesMax ||
         (output_.size() >= kSmallBufferBytes && (!authenticated_ || port_->IsOutputHalfFull()));
}

void Session::Pump() {
  if (!in_flight_ && (parsed_ || !input_.empty())) {
    if (const auto view = port_->options().view();
        view != nullptr && view->epoch() != target_.epoch) {
      ReadView(view.get());
    }
  }
  while (!sealed_ && !IsOutputBlocked() && (parsed_ || ParseNext())) {
    if (parsed_ && Take(parser_.command())) {
      parsed_ = false;
      parser_.Release();
      command_offset_ = received_ - input_.size();
    } else if (parsed_) {
      break;
    }
  }
  if (!in_flight_ && !pending_.empty() && !IsOutputBlocked()) {
    SendRequest();
  }
  Account();
}

void Session::ReadView(const ClusterView* view) {
  authenticated_ = port_->Allows(view, client_, kv::v1::RIGHT_UNSPECIFIED);
  target_ = {.epoch = view == nullptr ? 0 : view->epoch()};
  const kv::v1::Keyspace* const keyspace =
      view == nullptr ? nullptr : view->keyspace(client_.keyspace);
  if (keyspace == nullptr) {
    return;
  }
  target_.native = !IsRedis(keyspace->policy());
  target_.siblings = keyspace->policy().conflict() == kv::v1::CONFLICT_SIBLINGS;
  target_.session_reads = keyspace->policy().read() == kv::v1::READ_MODE_SESSION;
  // A request that used many seconds of a rate quota would make the next ones time out.
  const kv::v1::KeyspaceRule rule = RuleFor(view->access(), client_.keyspace);
  const auto limit = [](uint64_t per_second, size_t* most) {
    *most = per_second == 0 ? *most : std::clamp<size_t>(per_second / 10, 1, *most);
  };
  limit(rule.operations_per_second(), &target_.request_commands_max);
  limit(rule.bytes_per_second(), &target_.request_bytes_max);
}

void Session::Account() {
  Recount(port_->metrics().input_bytes, &counted_input_,
          input_.size() + parser_.bytes() + request_bytes_ +
              (transaction_ == nullptr ? 0 : transaction_->bytes) +
              static_cast<size_t>(watched_.size()) * kWatchedKeyBytes);
  Recount(port_->metrics().output_bytes, &counted_output_, output_.size());
}

bool Session::ParseNext() {
  std::string_view rest = input_.front();
  if (rest.empty()) {
    return false;
  }
  const Parser::Result result = parser_.Parse(&rest, authenticated_);
  input_.Remove(input_.front().size() - rest.size());
  if (result == Parser::Result::kCommand) {
    parsed_ = true;
    port_->metrics().commands.Add();
  } else if (result == Parser::Result::kTooLarge) {
    const auto& arguments = parser_.command().arguments();
    Reject(parser_.error(), arguments.empty() ? "" : arguments[0]);
    parser_.Release();
  } else if (result == Parser::Result::kBroken) {
    Abort(parser_.error());
  } else if (parser_.bytes() == 0) {
    command_offset_ = received_ - input_.size();
  }
  return true;
}

void Session::DropInput() {
  closing_ = true;
  input_ = {};
  parser_ = {};
  parsed_ = false;
  transaction_ = nullptr;
  Unwatch();
}

bool Session::Take(Command& command) {
  const redis::ArgumentList arguments = redis::ArgumentsOf(command);
  const absl::StatusOr<const CommandSpec*> checked = redis::CheckCommand(arguments);
  if (!checked.ok()) {
    // A web page can make a browser send commands in the body of a request.
    redis::IsKeyword(arguments[0], "post") || redis::IsKeyword(arguments[0], "host:")
        ? Abort("ERR this port speaks the Redis protocol, not HTTP")
        : Reject(std::string(checked.status().message()), arguments[0]);
    return true;
  }
  const CommandSpec& spec = **checked;
  if (!pending_.empty() && !MayJoinRequest(spec)) {
    return false;
  }
  if (!authenticated_ && !spec.Has(CommandSpec::kBeforeAuth)) {
    // This writes the audit log.
    const absl::Status why = port_->options().service->Authenticate(client_.caller, "Execute");
    const bool tried = client_.caller->has_token() || !client_.caller->certificate_name().empty();
    Reject(tried && !why.ok() ? NotDoneError(why, "") : "NOAUTH Authentication required.",
           spec.name);
  } else if (TakeControl(spec)) {
    return true;
  } else if (transaction_ != nullptr) {
    Queue(spec, command);
  } else if (spec.Has(CommandSpec::kSession)) {
    RunOwn(spec, arguments);
  } else if (const std::string refusal = RefusalOf(spec, arguments.size()); !refusal.empty()) {
    Reject(refusal, spec.name);
  } else if (target_.native) {
    CallNatively(spec, arguments);
  } else {
    const bool watches = spec.name == "watch";
    sealed_ = watches || spec.Has(CommandSpec::kScans);
    AddToRequest(command, {.access = spec.access, .watches = watches}, parser_.bytes());
  }
  return true;
}

bool Session::MayJoinRequest(const CommandSpec& spec) const {
  const bool executes = transaction_ != nullptr && spec.name == "exec";
  if (target_.native || pending_.size() >= target_.request_commands_max ||
      request_bytes_ + (executes ? transaction_->bytes : parser_.bytes()) >
          target_.request_bytes_max) {
    return false;
  }
  if (executes) {
    return !transaction_->scans;
  }
  // The other commands of the session may change what the whole request has in common.
  return spec.Has(CommandSpec::kSession)
             ? IsOneOf(spec.name, {"multi", "discard", "unwatch", "select", "ping", "echo"})
             : !spec.Has(CommandSpec::kScans);
}

std::string Session::RefusalOf(const CommandSpec& spec, size_t arguments) const {
  if (command_offset_ < refused_offset_) {
    return std::string(refusal_);
  }
  if (target_.siblings) {
    return "ERR Redis clients cannot use a keyspace with --conflict siblings";
  }
  if (target_.native && (client_.database != 0 || spec.name == "exec")) {
    return std::string(NeedsRedisKeyspace(spec.name == "exec" ? "MULTI" : "SELECT").message());
  }
  if (spec.name == "watch" && watched_.size() + static_cast<int>(arguments) - 1 > kWatchedKeysMax) {
    return fmt::format("ERR a connection may watch at most {} keys", kWatchedKeysMax);
  }
  return "";
}

bool Session::TakeControl(const CommandSpec& spec) {
  const std::string_view name = spec.name;
  const bool in_multi = transaction_ != nullptr;
  if (name == "quit") {
    Answer(kOkReply);
    DropInput();
  } else if (name == "reset") {
    transaction_ = nullptr;
    Unwatch();
    client_ = {.id = client_.id,
               .since = client_.since,
               .caller = first_caller_,
               .keyspace = port_->options().keyspace,
               .kill = client_.kill};
    port_->Publish(client_);
    ReadView(port_->options().view().get());
    Answer("+RESET\r\n");
  } else if (in_multi && (name == "multi" || name == "watch")) {
    Answer(name == "multi" ? "-ERR MULTI calls can not be nested\r\n"
                           : "-ERR WATCH inside MULTI is not allowed\r\n");
  } else if (!in_multi && (name == "exec" || name == "discard")) {
    Answer(fmt::format("-ERR {} without MULTI\r\n", redis::UpperCase(name)));
  } else if (name == "multi") {
    // Only EXEC may fail. If MULTI did, the commands behind it would run one by one.
    transaction_ = std::make_unique<Transaction>();
    Answer(kOkReply);
  } else if (name == "exec") {
    const std::string refusal = RefusalOf(spec, 1);
    refusal.empty() ? Exec() : Answer(EncodeError(refusal));
    transaction_ = nullptr;
    Unwatch();
  } else if (name == "discard" || (name == "unwatch" && !in_multi)) {
    transaction_ = nullptr;
    Unwatch();
    Answer(kOkReply);
  } else {
    return false;
  }
  return true;
}

void Session::Queue(const CommandSpec& spec, Command& command) {
  Transaction& transaction = *transaction_;
  std::unique_ptr<ClientState>& client = transaction.pending.client;
  if (transaction.failed) {
    Answer("+QUEUED\r\n");
    return;
  }
  Command* const queued = transaction.exec.add_queued();
  if (spec.Has(CommandSpec::kSession)) {
    const redis::ArgumentList arguments = redis::ArgumentsOf(command);
    if (IsOneOf(spec.name, {"auth", "hello"}) ||
        (spec.name == "client" && redis::IsKeyword(arguments[1], "kill"))) {
      Reject("ERR Command not allowed inside a transaction");
      return;
    }
    if (client == nullptr) {
      client = std::make_unique<ClientState>(client_);
    }
    queued->set_reply(RunSessionCommand(spec, arguments, port_, client.get()));
  } else {
    queued->Swap(&command);
    queued->set_database(client == nullptr ? client_.database : client->database);
    transaction.pending.access = std::max(transaction.pending.access, spec.access);
    transaction.scans |= spec.Has(CommandSpec::kScans);
  }
  transaction.bytes += kCommandOverheadBytes + parser_.bytes() + queued->reply().size();
  transaction.bytes > kCommandBytesMax
      ? Reject(fmt::format("ERR the commands since MULTI exceed {} bytes", kCommandBytesMax))
      : Answer("+QUEUED\r\n");
}

void Session::Exec() {
  if (transaction_->failed) {
    Answer("-EXECABORT Transaction discarded because of previous errors.\r\n");
  } else if (watch_failed_) {
    Answer(client_.resp3 ? "_\r\n" : "*-1\r\n");
  } else {
    transaction_->exec.add_arguments("EXEC");
    *transaction_->exec.mutable_watched() = watched_;
    sealed_ = transaction_->scans || transaction_->pending.client != nullptr;
    AddToRequest(transaction_->exec, std::move(transaction_->pending), transaction_->bytes);
  }
}

void Session::Unwatch() {
  WatchedKeys().Swap(&watched_);
  watch_failed_ = false;
}

void Session::RunOwn(const CommandSpec& spec, redis::Arguments arguments) {
  const std::string keyspace = client_.keyspace;
  Answer(RunSessionCommand(spec, arguments, port_, &client_));
  if (IsOneOf(spec.name, {"auth", "hello", "select", "client"})) {
    watch_failed_ |= client_.keyspace != keyspace && !watched_.empty();
    port_->Publish(client_);
    ReadView(port_->options().view().get());
  }
}

void Session::AddToRequest(Command& command, Pending pending, size_t bytes) {
  // EXEC checks only for writes after WATCH, so the client must have seen all earlier ones.
  if (!watched_.empty()) {
    request_.mutable_header()->set_read_mode(kv::v1::READ_MODE_LINEARIZABLE);
  }
  command.set_database(client_.database);
  request_.add_commands()->Swap(&command);
  pending_.push_back(std::move(pending));
  request_bytes_ += bytes;
}

void Session::Answer(std::string_view encoded) {
  if (pending_.empty()) {
    output_.Append(encoded);
    return;
  }
  pending_.back().later_replies += encoded;
  request_bytes_ += encoded.size();
  sealed_ |= request_bytes_ > target_.request_bytes_max;
}

void Session::Reject(std::string_view error, std::string_view name) {
  if (redis::IsKeyword(name, "exec")) {
    error.remove_prefix(error.starts_with("ERR ") ? 4 : 0);
    Answer(EncodeError(fmt::format("EXECABORT Transaction discarded because of: {}", error)));
    transaction_ = nullptr;
    Unwatch();
    return;
  }
  Answer(EncodeError(error));
  // A WATCH without keys protects nothing.
  watch_failed_ |= redis::IsKeyword(name, "watch") && !error.starts_with("ERR wrong number");
  if (transaction_ != nullptr) {
    transaction_ = std::make_unique<Transaction>();
    transaction_->failed = true;
  }
}

void Session::RefuseReceived(std::string_view error) {
  refusal_ = error;
  refused_offset_ = received_;
}

void Session::CallNatively(const CommandSpec& spec, redis::Arguments arguments) {
  absl::StatusOr<NativeCommand> command = ToNativeCommand(arguments, port_->clock().WallNow());
  if (!command.ok()) {
    Reject(std::string(command.status().message()));
    return;
  }
  pending_.push_back({.access = spec.access});
  request_bytes_ = parser_.bytes();
  sealed_ = in_flight_ = true;
  native_call_ = std::make_unique<NativeCall>(
      NativeCall::Parts{.port = port_,
                        .requester = &requester_,
                        .client = &client_,
                        .token = target_.session_reads ? &session_token_ : nullptr},
      *std::move(command), [this](const absl::StatusOr<std::string>& reply) {
        native_call_ = nullptr;
        reply.ok() ? Complete(*reply, 1) : Fail(reply.status(), /*half_done=*/false);
        Resume();
      });
}

std::span<const Session::Pending> Session::PendingInWindow() const {
  return std::span(pending_).first(std::min(window_, pending_.size()));
}

void Session::SendRequest() {
  sealed_ = in_flight_ = true;
  request_.set_resp3(client_.resp3);
  const std::span<const Pending> sent = PendingInWindow();
  request_.set_access(std::ranges::max_element(sent, {}, &Pending::access)->access);
  ExecuteRequest request = std::exchange(request_, {});
  auto& rest = *request_.mutable_commands();
  while (request.commands_size() > std::ssize(sent)) {
    rest.AddAllocated(request.mutable_commands()->ReleaseLast());
  }
  std::reverse(rest.pointer_begin(), rest.pointer_end());
  requester_.StartTimeout();
  Execute(std::move(request));
}

void Session::PutBack(const ExecuteRequest& request, uint32_t first) {
  *request_.mutable_header() = request.header();
  auto& waiting = *request_.mutable_commands();
  const int unsent = waiting.size();
  waiting.Add(request.commands().begin() + first, request.commands().end());
  std::rotate(waiting.pointer_begin(), waiting.pointer_begin() + unsent, waiting.pointer_end());
}

void Session::Execute(ExecuteRequest request) {
  const bool writes = request.access() != REDIS_ACCESS_READ;
  requester_.Send(std::move(request), writes, std::bind_front(&Session::OnExecuted, this));
}

// The service may still read `request`, so what is sent again is a copy.
void Session::OnExecuted(const ExecuteRequest& request, absl::StatusOr<ExecuteResponse> response) {
  if (response.ok() && (response->answered() > std::min(window_, pending_.size()) ||
                        (response->answered() == 0 && response->cursor().empty()))) {
    response = absl::InternalError("the leader's response does not match the request");
  }
  const absl::Status& error = response.status();
  const bool reads = request.access() == REDIS_ACCESS_READ;
  if (response.ok()) {
    watched_.MergeFrom(response->watched());
    Complete(response->replies(), response->answered());
    if (!pending_.empty()) {
      PutBack(request, response->answered());
      window_ = std::max<size_t>(size_t{2} * response->answered(), kWindowMin);
      request_.set_cursor(response->cursor());
    }
  } else if (!reads && OutcomeOf(error) != kv::v1::OUTCOME_NOT_DONE) {
    Fail(error, /*half_done=*/false);  // the node has retried as long as that was safe
  } else if (requester_.MayRetry(error)) {
    requester_.RetryLater(error, [this, again = request]() mutable { Execute(std::move(again)); });
    return;
  } else if (IsOutOfSpace(error) && request.access() == internal::v1::REDIS_ACCESS_WRITE &&
             request.commands_size() > 1) {
    // A DEL must not fail because an EXPIRE beside it does not fit.
    PutBack(request, 0);
    window_ = static_cast<size_t>(request.commands_size()) / 2;
  } else if (!reads && request.cursor().empty() &&
             (IsOutOfSpace(error) || ReasonOf(error) == kv::v1::REASON_NO_GRANT)) {
    ExecuteRequest lesser = request;
    const bool may_delete =
        IsOutOfSpace(error) && request.access() == internal::v1::REDIS_ACCESS_STORE;
    lesser.set_access(may_delete ? internal::v1::REDIS_ACCESS_WRITE : REDIS_ACCESS_READ);
    lesser.set_refusal(NotDoneError(error, client_.keyspace));
    requester_.StartTimeout();
    Execute(std::move(lesser));
    return;
  } else {
    Fail(error, /*half_done=*/!request.cursor().empty());
  }
  Resume();
}

void Session::Complete(std::string_view replies, size_t count) {
  for (size_t i = 0; i < count; ++i) {
    const Pending& pending = pending_[i];
    const std::string_view reply = i + 1 == count ? replies : TakeReply(&replies);
    // A client that pipelines WATCH and EXEC learns too late that it had no protection.
    watch_failed_ |= pending.watches && reply.starts_with('-');
    if (pending.client != nullptr && reply.starts_with('*') && !reply.starts_with("*-")) {
      client_ = *pending.client;
      port_->Publish(client_);
    }
    output_.Append(reply);
    output_.Append(pending.later_replies);
  }
  pending_.erase(pending_.begin(), pending_.begin() + static_cast<ptrdiff_t>(count));
  if (pending_.empty()) {
    pending_.shrink_to_fit();
    request_bytes_ = 0;
    window_ = SIZE_MAX;
    sealed_ = false;
  }
}

void Session::Fail(const absl::Status& error, bool half_done) {
  const bool maybe_done = half_done || OutcomeOf(error) != kv::v1::OUTCOME_NOT_DONE;
  const std::span<const Pending> sent = PendingInWindow();
  const auto writes = [](const Pending& pending) { return pending.access != REDIS_ACCESS_READ; };
  const bool any_unknown = maybe_done && std::ranges::any_of(sent, writes);
  const std::string not_done =
      any_unknown ? std::string(kPipelineFailedError) : NotDoneError(error, client_.keyspace);
  std::string replies;
  for (size_t i = 0; i < pending_.size(); ++i) {
    const bool unknown = maybe_done && i < sent.size() && writes(pending_[i]);
    replies += EncodeError(unknown ? UnknownOutcomeError(error) : not_done);
  }
  ExecuteRequest().Swap(&request_);
  Complete(replies, pending_.size());
  closing_ |= any_unknown;
  if (not_done.starts_with("TRYAGAIN")) {
    RefuseReceived(kPipelineFailedError);
  }
}

void Session::Resume() {
  in_flight_ = false;
  // The leader may have answered only a part. A FLUSHDB that has begun may finish.
  requester_.stopped() && request_.cursor().empty() ? Stop() : Pump();
  changed_();
}

}  // namespace quorate::resp
