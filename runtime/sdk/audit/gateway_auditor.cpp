#include <troupe/sdk/gateway_auditor.hpp>

#include <map>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/sdk/recipe_schema.hpp>

#include "runtime/sdk/audit/request_outline.hpp"

namespace troupe::sdk {
namespace {

class wired_auditor final : public gateway_auditor {
public:
  wired_auditor(role::audit::actor log, const sdk::clock& clock)
      : log_(std::move(log)), clock_(clock) {}

  void record(audit_record record) override {
    record.path = audit::bounded_path(record.path);
    std::vector<audit_record> records;
    records.push_back(std::move(record));
    submit(std::move(records));
  }

  std::string method_name(const std::string& mount, std::uint64_t interface_id,
                          std::uint16_t method) override {
    const auto* const known = find_method(mount, interface_id, method);
    return known ? known->name : "method_" + std::to_string(method);
  }

  bool is_always_audited(const std::string& mount, std::uint64_t interface_id,
                         std::uint16_t method) override {
    const auto* const known = find_method(mount, interface_id, method);
    return known && known->is_audited;
  }

  void on_sending(const role::tree::read& reads, const role::broadcast::submit& writes,
                  const role::tree::watchers_gone& gone,
                  const protocol_lookup& protocol_of) override {
    for (const auto& read : reads.requests) {
      auto outline = audit::outline_of(read.op);
      if (outline.empty()) continue;
      reads_[{read.connection, read.sequence}] = {protocol_of(read.connection), read.who,
                                                  read.session, std::move(outline)};
    }
    for (const auto& write : writes.requests) {
      auto outline = audit::outline_of(write.op);
      // A write without identities is the gateway's own.
      if (outline.empty() || !write.who) continue;
      const auto sequence = write.origin.sequence;
      writes_[sequence] = {protocol_of(sequence), write.who, write.session, std::move(outline)};
    }
    // The tree drops the parked reads of these connections.
    for (const auto& watcher : gone.watchers) {
      reads_.erase(reads_.lower_bound({watcher.connection, 0}),
                   reads_.lower_bound({watcher.connection + 1, 0}));
    }
  }

  void on(const role::tree::output& message) override {
    std::vector<audit_record> records;
    for (const auto& item : message.items) {
      if (const auto* read = std::get_if<role::tree::read_reply>(&item)) {
        const auto entry = reads_.extract({read->connection, read->sequence});
        if (entry.empty()) continue;
        const auto& request = entry.mapped();
        audit::describe_read(request.outline, read->result, request.common(read->zxid), records);
      } else if (const auto* write = std::get_if<role::tree::write_reply>(&item)) {
        const auto entry = writes_.extract(write->sequence);
        if (entry.empty()) continue;
        const auto& request = entry.mapped();
        auto common = request.common(write->zxid);
        common.is_mandatory = write->needs_admin;
        audit::describe_write(request.outline, write->results, common, records);
      }
    }
    submit(std::move(records));
  }

  void on(const role::recipe::mounted& message) override {
    if (auto schema = recipe_schema::load(message.schema, message.interfaces))
      schemas_.insert_or_assign(message.mount, *std::move(schema));
  }

  void abandon_writes() override {
    std::vector<audit_record> records;
    for (const auto& [sequence, request] : std::exchange(writes_, {}))
      audit::describe_abandoned_write(request.outline, request.common({}), records);
    submit(std::move(records));
  }

private:
  struct pending_request {
    audit_protocol protocol = audit_protocol::zookeeper;
    identities caller;
    session_id session;
    audit::request_outline outline;

    [[nodiscard]] audit_record common(zxid state) const {
      return {.protocol = protocol, .caller = caller, .session = session, .zxid = state};
    }
  };

  [[nodiscard]] const json_method* find_method(const std::string& mount, std::uint64_t interface_id,
                                               std::uint16_t method) const {
    const auto schema = schemas_.find(mount);
    if (schema == schemas_.end()) return nullptr;
    for (const auto& known : schema->second.methods())
      if (known.interface_id == interface_id && known.ordinal == method) return &known;
    return nullptr;
  }

  void submit(std::vector<audit_record> records) {
    if (records.empty()) return;
    const auto now = clock_.wall();
    for (auto& record : records)
      record.time = now;
    log_.send(role::audit::append{std::move(records)});
  }

  const role::audit::actor log_;
  const sdk::clock& clock_;
  /// The key is the connection and the sequence number.
  std::map<std::pair<std::uint64_t, std::uint64_t>, pending_request> reads_;
  std::map<std::uint64_t, pending_request> writes_;  ///< The key is the sequence number.
  std::map<std::string, recipe_schema> schemas_;     ///< The key is the mount.
};

}  // namespace

std::shared_ptr<gateway_auditor> gateway_auditor::create(const component_context& context) {
  auto log = context.wire<role::audit::actor>(wire().wire);
  if (!log) return nullptr;
  return std::make_shared<wired_auditor>(std::move(log), context.ports.clock);
}

}  // namespace troupe::sdk
