/// A clang plugin that keeps clang-tidy out of the libraries' code, as clangd does for an editor.
///
/// Without it, most of a run goes into instantiating the libraries' templates, and into a map of
/// the parents of all their nodes. Neither can produce a finding.

#include <memory>
#include <string>
#include <vector>

#include <clang/AST/ASTConsumer.h>
#include <clang/AST/ASTContext.h>
#include <clang/Frontend/CompilerInstance.h>
#include <clang/Frontend/FrontendPluginRegistry.h>

namespace {

bool is_in_library(const clang::Decl* declaration) {
  const auto& sources = declaration->getASTContext().getSourceManager();
  return sources.isInSystemHeader(sources.getExpansionLoc(declaration->getLocation()));
}

class own_code_consumer final : public clang::ASTConsumer {
public:
  bool shouldSkipFunctionBody(clang::Decl* function) override { return is_in_library(function); }

  void HandleTranslationUnit(clang::ASTContext& context) override {
    std::vector<clang::Decl*> own;
    // This range leaves out the declarations of a precompiled header.
    for (auto* const declaration : context.getTranslationUnitDecl()->noload_decls())
      if (!is_in_library(declaration)) own.push_back(declaration);
    context.setTraversalScope(own);
  }
};

class own_code_action final : public clang::PluginASTAction {
public:
  ActionType getActionType() override { return AddBeforeMainAction; }

  bool ParseArgs(const clang::CompilerInstance&, const std::vector<std::string>&) override {
    return true;
  }

  std::unique_ptr<clang::ASTConsumer> CreateASTConsumer(clang::CompilerInstance& compiler,
                                                        llvm::StringRef) override {
    compiler.getFrontendOpts().SkipFunctionBodies = true;
    return std::make_unique<own_code_consumer>();
  }
};

const clang::FrontendPluginRegistry::Add<own_code_action> registration{
    "own-code", "skips the code of system headers"};

}  // namespace
