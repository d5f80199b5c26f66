// The released interface of a recipe's actor. The classes in leader/ do the work.
#include <troupe/sdk/recipe.hpp>

#include <utility>

#include "runtime/sdk/leader/recipe_driver.hpp"

namespace troupe::sdk {

recipe_actor::recipe_actor(caf::actor_config& config, reactor_unit& home,
                           component_context& context, blob schema, blob console_page)
    : pinned_actor(config, home, context.number, context.supervisor),
      driver_(std::make_unique<detail::recipe_driver>(
          *this, context,
          context.linked_schema.is_null() ? std::move(schema) : blob{context.linked_schema},
          context.linked_page.is_null() ? std::move(console_page) : blob{context.linked_page})) {}

recipe_actor::~recipe_actor() = default;

caf::behavior recipe_actor::make_behavior() { return driver_->behavior(); }

void recipe_actor::on_exit() { driver_->exit(); }

recipe_actor::resume_result recipe_actor::resume(adapter::run_context* unit,
                                                 std::size_t max_messages) {
  return driver_->resume(unit, max_messages);
}

// ---------------------------------------------------------------- declarations

void recipe_actor::serve(recipe_method what, handler how) {
  driver_->serve(std::move(what), std::move(how));
}

void recipe_actor::serve_page(handler how) {
  serve({role::recipe::page_interface, 0, "page"}, [how = std::move(how)](recipe_call call) {
    call.params = blob{role::recipe::page_request{call.params.view()}.path()};
    how(call);
  });
}

void recipe_actor::guard(std::shared_ptr<const mount_guard> how) { driver_->guard(std::move(how)); }

void recipe_actor::hold_bulk_data() noexcept { driver_->declared().holds_bulk_data = true; }

void recipe_actor::hide_child(std::string name) {
  driver_->declared().hidden_child = std::move(name);
}

void recipe_actor::use_retry_store() noexcept { driver_->declared().uses_retry_store = true; }

void recipe_actor::never_quarantine(std::set<std::string, std::less<>> names) {
  driver_->declared().essential = std::move(names);
}

void recipe_actor::repeat_stalled_calls() noexcept {
  driver_->declared().repeats_stalled_calls = true;
}

void recipe_actor::check_gate_in_decisions() noexcept {
  driver_->declared().decisions_check_gate = true;
}

void recipe_actor::check_permissions_in_handlers() noexcept {
  driver_->declared().handlers_check_permissions = true;
}

void recipe_actor::alias_grants(const std::string& parts, const std::string& objects) {
  driver_->declared().aliases.push_back({mount() + "/" + parts, mount() + "/" + objects});
}

void recipe_actor::declare_object_kinds(std::vector<std::string> kinds) {
  driver_->declared().object_parents = std::move(kinds);
}

void recipe_actor::support_quotas(std::vector<object_parts> parts) {
  driver_->declared().parts = std::move(parts);
}

void recipe_actor::on_restore(restore_step step) {
  driver_->restores().set_hook([body = std::move(step)](decision_tree& tree, txn&,
                                                        const restore_info& restore,
                                                        const std::string& position) {
    return body(tree, restore, position);
  });
}

// ---------------------------------------------------------------- calls

void recipe_actor::answer(std::uint64_t call, blob results,
                          std::vector<std::uint64_t> capabilities) {
  driver_->responder().answer(call, std::move(results), std::move(capabilities));
}

void recipe_actor::refuse(std::uint64_t call, error_code error, std::string why,
                          role::recipe::refusal_facts about) {
  driver_->responder().refuse(call, error, std::move(why), std::move(about));
}

bool recipe_actor::require_grants(std::uint64_t call, std::vector<required_grant> grants) {
  return driver_->responder().require_grants(call, std::move(grants));
}

void recipe_actor::audit_as(std::uint64_t call, std::string object, bool needs_admin) {
  driver_->responder().audit_as(call, std::move(object), needs_admin);
}

void recipe_actor::note_effect(std::uint64_t call) { driver_->responder().note_effect(call); }

void recipe_actor::go_on_with(std::uint64_t call, const std::function<void()>& rest) {
  driver_->go_on_with(call, rest);
}

std::shared_ptr<const void> recipe_actor::releasing() const noexcept {
  return driver_->releasing();
}

// ---------------------------------------------------------------- decisions, timers and watches

detail::decision_label recipe_actor::label_decision(std::string_view what) const {
  return driver_->label_decision(what);
}

void recipe_actor::submit(std::shared_ptr<const decision> what, finish_decision then) {
  driver_->submit(std::move(what), std::move(then));
}

void recipe_actor::note_failed_decision(error_code error, const refusal_facts& about) {
  driver_->responder().note_failed_decision(error, about);
}

timer recipe_actor::after(nanoseconds delay, std::function<void()> callback) {
  return driver_->after(delay, std::move(callback));
}

void recipe_actor::watch_subtrees(std::set<std::string> paths) {
  driver_->lead().watch_subtrees(std::move(paths));
}

const std::shared_ptr<const quarantine::recipe_gate>& recipe_actor::gate() const noexcept {
  return driver_->gate();
}

const std::string& recipe_actor::mount() const noexcept { return driver_->mount(); }

bool recipe_actor::leads() const noexcept { return driver_->lead().leads(); }

component_context& recipe_actor::context() noexcept { return driver_->context(); }

}  // namespace troupe::sdk
