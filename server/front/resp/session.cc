#include "server/front/resp/session.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <tuple>
#include <utility>

#include "proto/error_detail.h"
#include "proto/keyspace_settings.h"
#include "server/cluster/state/access.h"
#include "server/cluster/state/authorize.h"
#include "server/front/resp/error_replies.h"
#include "server/front/resp/message_hub.h"
#include "server/front/resp/native_call.h"
#include "server/front/resp/session_call.h"
#include "server/front/resp/session_commands.h"
#include "server/front/resp/slot_routing.h"

namespace quorate::resp {
namespace {

using redis::CommandSpec;

// No command starts while this much is unsent.
constexpr size_t kUnsentBytesMax = size_t{256} << 10;
// Input beyond this waits in the kernel, as long as the client reads its replies.
constexpr size_t kReadAheadBytes = size_t{256} << 10;
constexpr size_t kWatchedKeyBytes = 64;
constexpr std::string_view kStoppingError = "TRYAGAIN not done: the connection is being closed";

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
      requester_(port, loop, &client_),
      pipeline_(
          {.port = port, .loop = loop, .client = &client_, .output = &output_, .owner = this}),
      subscriber_(port, loop, &client_, requester_.Remote([this] { OnProgress(); })) {
  const auto unblock = [this](bool with_error) {
    return requester_.Remote([this, with_error] {
      pipeline_.Unblock(with_error);
      OnProgress();
    });
  };
  client_.unblock = [fail = unblock(true), time_out = unblock(false)](bool with_error) {
    with_error ? fail() : time_out();
  };
  client_.kill = requester_.Remote([this] {
    Stop();
    changed_();
  });
  port_->Publish(client_);
  ReadView(port_->options().view().get());
}

Session::~Session() {
  pipeline_.Drop();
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

void Session::EndInput() {
  closing_ = true;
  pipeline_.EndInput();
  Pump();
}

void Session::Stop() {
  closing_ = true;
  requester_.StopRetrying();
  RefuseReceived(kStoppingError);
  pipeline_.Stop();
  Pump();
}

void Session::Abort(std::string_view error) {
  Answer(EncodeError(error));
  DropInput();
  Pump();
}

void Session::Sent(size_t bytes) {
  subscriber_.output().empty() ? output_.Remove(bytes) : subscriber_.Sent(bytes);
  Pump();
}

bool Session::wants_input() const {
  if (closing_ || counted_input_ < kSmallBufferBytes) {
    return true;
  }
  // Many clients write a whole pipeline before they read, and would otherwise wait for ever.
  const size_t most = !authenticated_ ? 0
                      : output().empty() && !client_.blocked
                          ? kReadAheadBytes
                          : port_->options().buffer_bytes_max / 2;
  return input_.size() <= most && !port_->IsInputFull();
}

bool Session::IsOutputBlocked() const {
  return output_.size() >= kUnsentBytesMax ||
         (output_.size() >= kSmallBufferBytes && (!authenticated_ || port_->IsOutputHalfFull()));
}

void Session::Pump() {
  AdvanceSubscriber();
  // An element that it popped now would be lost.
  if (closing_ && client_.blocked && !in_flight()) {
    pipeline_.Drop();
    DropInput();
  }
  if (pipeline_.sealed() && !IsOutputBlocked()) {
    pipeline_.Advance();
  }
  if (!pipeline_.sealed()) {
    TakeCommands();
  }
  AdvanceSubscriber();
  Account();
}

void Session::AdvanceSubscriber() {
  if (closing_ && input_.empty() && !parsed_) {
    subscriber_.Leave();
  }
  subscriber_.Advance(output_.empty());
  // It gets no error, since clients subscribe again only after a lost connection.
  if (subscriber_.closed()) {
    DropInput();
  }
  if (subscriber_.cut()) {
    pipeline_.Drop();
    output_ = {};
  }
}

void Session::TakeCommands() {
  if (native_call_ == nullptr && (parsed_ || !input_.empty())) {
    if (const auto view = port_->options().view();
        view != nullptr && view->epoch() != target_.epoch) {
      ReadView(view.get());
    }
  }
  while (!pipeline_.sealed() && native_call_ == nullptr && !IsOutputBlocked() &&
         (parsed_ || ParseNext())) {
    if (parsed_ && Take(parser_.command())) {
      parsed_ = false;
      parser_.Release();
      command_offset_ = received_ - input_.size();
    } else if (parsed_) {
      break;
    }
  }
  if (!IsOutputBlocked()) {
    pipeline_.Advance();
  }
}

void Session::ReadView(const ClusterView* view) {
  authenticated_ = port_->Allows(view, client_, kv::v1::RIGHT_UNSPECIFIED);
  target_ = {.epoch = view == nullptr ? 0 : view->epoch()};
  const kv::v1::Keyspace* const keyspace =
      view == nullptr ? nullptr : view->keyspace(client_.keyspace);
  if (keyspace == nullptr) {
    return;
  }
  target_.exists = true;
  target_.native = !IsRedis(keyspace->policy());
  target_.cluster = IsRedisCluster(keyspace->policy());
  target_.partitions = keyspace->policy().partitions();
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
          input_.size() + parser_.bytes() + pipeline_.command_bytes() + native_bytes_ +
              (transaction_ == nullptr ? 0 : transaction_->bytes) +
              static_cast<size_t>(watched_.size()) * kWatchedKeyBytes);
  Recount(port_->metrics().output_bytes, &counted_output_,
          output_.size() + pipeline_.ReplyBytes() + subscriber_.output().size());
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
  if ((!pipeline_.empty() && !MayJoinRequest(spec)) ||
      (subscriber_.holds_replies() && !spec.Has(CommandSpec::kSubscribes))) {
    return false;
  }
  // Some libraries publish before a SUBSCRIBE on their other connection is confirmed.
  if (spec.Has(CommandSpec::kPublishes) && port_->hub().IsStarting(client_.keyspace)) {
    if (!std::exchange(is_paused_, true)) {
      requester_.PostAt(port_->clock().Now() + std::chrono::milliseconds(2), [this] {
        is_paused_ = false;
        OnProgress();
      });
    }
    return false;
  }
  if (!authenticated_ && !spec.Has(CommandSpec::kBeforeAuth)) {
    // This writes the audit log.
    const absl::Status why = port_->options().service->Authenticate(client_.caller, "Execute");
    const bool tried = client_.caller->has_token() || IsAlwaysChecked(*client_.caller);
    Reject(tried && !why.ok() ? NotDoneError(why, "") : "NOAUTH Authentication required.",
           spec.name);
  } else if (const std::string reply = subscriber_.Intercept(spec, arguments); !reply.empty()) {
    Answer(reply);
  } else if (TakeControl(spec)) {
    return true;
  } else if (transaction_ != nullptr) {
    Queue(spec, command);
  } else if (spec.Has(CommandSpec::kSubscribes)) {
    return Subscribe(spec, arguments);
  } else if (spec.Has(CommandSpec::kSession)) {
    RunOwn(spec, arguments);
  } else if (const std::string refusal = RefusalOf(spec, arguments.size()); !refusal.empty()) {
    Reject(refusal, spec.name);
  } else if (target_.native) {
    CallNatively(spec, arguments);
  } else {
    Submit(spec, command,
           {.access = spec.access,
            .watches = spec.name == "watch",
            .may_block = redis::MayBlock(spec, arguments)},
           parser_.bytes());
  }
  return true;
}

bool Session::MayJoinRequest(const CommandSpec& spec) const {
  const bool executes = transaction_ != nullptr && spec.name == "exec";
  if (target_.native || pipeline_.size() >= target_.request_commands_max ||
      pipeline_.command_bytes() + (executes ? transaction_->bytes : parser_.bytes()) >
          target_.request_bytes_max) {
    return false;
  }
  // The other commands of the session may change what the whole request has in common.
  return spec.Has(CommandSpec::kSession)
             ? IsOneOf(spec.name, {"multi", "discard", "unwatch", "select", "ping", "echo"})
             : !RunsAlone(spec);
}

bool Session::RunsAlone(const CommandSpec& spec) const {
  if (transaction_ != nullptr && spec.name == "exec") {
    return transaction_->runs_alone;
  }
  // Partitions run a pipeline at the same time, so a message could overtake the write it announces.
  return spec.Has(CommandSpec::kScans) || (target_.cluster && (spec.Has(CommandSpec::kMayBlock) ||
                                                               spec.Has(CommandSpec::kPublishes)));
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
  if (target_.cluster && client_.database != 0) {
    return "ERR SELECT is not allowed in cluster mode";
  }
  if (spec.name == "watch" && watched_.size() + static_cast<int>(arguments) - 1 > kWatchedKeysMax) {
    return fmt::format("ERR a connection may watch at most {} keys", kWatchedKeysMax);
  }
  return "";
}

bool Session::Subscribe(const CommandSpec& spec, redis::Arguments arguments) {
  if (requester_.stopped()) {
    DropInput();  // so the client subscribes elsewhere
  } else if (const absl::Status status = subscriber_.Run(spec.name, arguments.subspan(1));
             !status.ok()) {
    const std::string error(status.message());
    Reject(error);
    // Many clients would not notice the error, and wait for ever.
    if (error.starts_with("TRYAGAIN")) {
      DropInput();
    }
  }
  return !subscriber_.waiting();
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

std::string Session::Prepare(const CommandSpec& spec, Command& command, size_t* bytes) {
  if (spec.Has(CommandSpec::kPublishes)) {
    command.set_receivers(CountReceivers(port_, client_, spec.name, command.arguments(1)));
  }
  if (!target_.cluster || spec.run != redis::PassToScripts) {
    return "";
  }
  const auto view = port_->options().view();
  if (!port_->Allows(view.get(), client_, kv::v1::RIGHT_READ)) {
    return "";
  }
  *bytes -= command.arguments(1).size();
  std::string reply =
      port_->scripts().Resolve(client_.keyspace, spec.name,
                               port_->Allows(view.get(), client_, kv::v1::RIGHT_WRITE), &command);
  *bytes += command.arguments(1).size();
  return reply;
}

void Session::Submit(const CommandSpec& spec, Command& command, Pending pending, size_t bytes) {
  SlotRoute route{.reply = Prepare(spec, command, &bytes)};
  if (target_.cluster && route.reply.empty()) {
    const bool shares_slot = pending.watches || spec.name == "exec";
    route =
        RouteBySlot(*port_, client_, spec, shares_slot ? watched_slot_ : std::nullopt, &command);
  } else if (!target_.exists) {
    // It may be a new cluster. Other keyspaces ignore the slot.
    std::ignore = RouteBySlot(*port_, client_, spec, std::nullopt, &command);
  }
  if (!route.reply.empty()) {
    OnReply(pending, route.reply);
    Answer(route.reply);
    return;
  }
  const bool seals = pending.watches || pending.client != nullptr || RunsAlone(spec);
  watched_slot_ = pending.watches ? command.slot() : watched_slot_;
  // EXEC checks only for writes after WATCH, so the client must have seen all earlier ones.
  const bool linearizable = !watched_.empty();
  pipeline_.SetPartitions(target_.partitions);
  for (Command& part : route.parts) {
    pipeline_.Add(part, {.access = pending.access, .continues = &part != &route.parts.back()},
                  2 * kCommandOverheadBytes + part.ByteSizeLong(), linearizable);
  }
  if (route.parts.empty()) {
    command.set_database(client_.database);
    pipeline_.Add(command, std::move(pending), bytes, linearizable);
  }
  if (seals) {
    pipeline_.Seal();
  }
}

void Session::Answer(std::string_view encoded) {
  if (native_call_ != nullptr) {
    native_later_replies_ += encoded;
    return;
  }
  if (!pipeline_.empty() || !subscriber_.QueueReply(encoded)) {
    pipeline_.Answer(encoded);
  }
  if (pipeline_.command_bytes() > target_.request_bytes_max) {
    pipeline_.Seal();
  }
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
  absl::StatusOr<NativeCommand> command = ToNativeCommand(arguments, port_->AgreedWallNow());
  if (!command.ok()) {
    Reject(std::string(command.status().message()));
    return;
  }
  native_bytes_ = parser_.bytes();
  native_call_ = std::make_unique<NativeCall>(
      NativeCall::Parts{.port = port_,
                        .requester = &requester_,
                        .client = &client_,
                        .token = target_.session_reads ? &session_token_ : nullptr},
      *std::move(command), [this, access = spec.access](const absl::StatusOr<std::string>& reply) {
        native_call_ = nullptr;
        native_bytes_ = 0;
        if (const absl::Status& error = reply.status(); error.ok()) {
          Answer(*reply);
        } else {
          const bool unknown = access != internal::v1::REDIS_ACCESS_READ &&
                               OutcomeOf(error) != kv::v1::OUTCOME_NOT_DONE;
          const std::string not_done = NotDoneError(error, client_.keyspace);
          Answer(EncodeError(unknown ? UnknownOutcomeError(error) : not_done));
          OnFailure(unknown, not_done);
        }
        Answer(std::exchange(native_later_replies_, {}));
        OnProgress();
      });
}

void Session::OnReply(const Pending& pending, std::string_view reply) {
  // A client that pipelines WATCH and EXEC learns too late that it had no protection.
  watch_failed_ |= pending.watches && reply.starts_with('-');
  if (pending.client != nullptr && reply.starts_with('*') && !reply.starts_with("*-")) {
    client_ = *pending.client;
    port_->Publish(client_);
  }
}

void Session::OnFailure(bool any_unknown, std::string_view not_done) {
  closing_ |= any_unknown;
  if (!requester_.stopped() && (any_unknown || not_done.starts_with("TRYAGAIN"))) {
    RefuseReceived(kPipelineFailedError);
  }
}

void Session::OnProgress() {
  Pump();
  changed_();
}

}  // namespace quorate::resp
