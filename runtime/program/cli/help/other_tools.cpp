#include "runtime/program/cli/help/other_tools.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include <troupe/base/text.hpp>

namespace troupe::cli {
namespace {

/// A valid form, and the words for it, separated by commas.
constexpr std::pair<std::string_view, std::string_view> words_of_other_tools[] = {
    {"--server HOST:PORT", "--endpoints,--endpoint,-http-addr,--host,"
                           "--context,--cluster,--bootstrap-server,-s,-p,-u,connect"},
    {"--json", "-o,-ojson,-oyaml,--output,-w,--write-out,-format,--format,--csv,json"},
    {"--timeout DURATION", "--dial-timeout,--command-timeout,--request-timeout,-waitforconnection"},
    {"--auth SCHEME:SECRET", "--user,--username,--password,--pass,-a,login"},
    {"--token-file FILE", "--token,-token"},
    {"--tls-ca FILE", "--cacert,-ca-file,--certificate-authority"},
    {"--tls-certificate FILE", "--cert,-client-cert,--client-certificate"},
    {"--tls-key FILE", "--key,-client-key,--client-key"},
    {"run", "start,serve,server,start-foreground,agent"},
    {"run --temporary", "-dev,--dev"},
    {"check", "validate,lint"},
    {"get", "cat,read,mget,kv,kv get"},
    {"get --watch", "true,watch"},
    {"get --stat", "-detailed"},
    {"ls", "keys,scan,dir,children,get --keys-only,get -keys"},
    {"ls --stat", "ls2"},
    {"ls --watch", "true,watch"},
    {"ls --recursive", "find,get --prefix,get -recurse"},
    {"stat", "exists,type,ttl,strlen"},
    {"stat --watch", "true,watch"},
    {"count", "dbsize,get --count-only"},
    {"watch", "monitor"},
    {"watch --recursive", "--prefix"},
    {"watch --after ZXID", "--rev"},
    {"create", "put,kv,kv put,mkdir,touch,setnx"},
    {"create --ttl DURATION", "lease,expire,setex,--lease"},
    {"set", "put,kv,kv put,edit,patch,replace"},
    {"set --version N", "-cas,-modify-index"},
    {"delete", "unlink,kv delete"},
    {"deleteall", "rmdir,delete -r,delete -R,delete -rf,delete --recursive,"
                  "delete --prefix,delete -recurse,del --prefix"},
    {"multi", "txn,transaction,mset"},
    {"status", "ping,info,ruok,srvr,mntr,cluster-info,endpoint,endpoint status"},
    {"doctor", "health,healthz,alarm,debug,endpoint health"},
    {"top --paths", "--hotkeys"},
    {"du", "df,memory,--bigkeys,--memkeys"},
    {"sessions", "session,client,clients,cons,lease list"},
    {"sessions close", "kill,destroy,client kill,lease revoke"},
    {"member list", "nodes,peers,cluster,operator,catalog nodes"},
    {"member add", "join"},
    {"member remove", "leave,force-leave"},
    {"member transfer-leader", "move-leader,failover"},
    {"recipe list", "plugins,mounts,api-resources"},
    {"user grant", "grant-role"},
    {"user revoke", "revoke-role"},
    {"role grant", "grant-permission,role add,role create,acl policy"},
    {"role revoke", "revoke-permission"},
    {"token create", "passwd,acl token"},
    {"token revoke", "token delete,token remove"},
    {"auth explain", "can-i"},
    {"whoami", "auth whoami"},
    {"init-security", "tls,keygen"},
    {"setacl", "chmod,acl set"},
    {"backup save", "snapshot,bgsave,backup create,snapshot save"},
    {"backup restore", "snapshot restore"},
    {"backup verify", "snapshot status,snapshot inspect"},
    {"changes", "events,history,get --rev"},
    {"tree-export", "dump,kv export"},
    {"tree-import", "kv import"},
    {"shell", "cli,repl,connect,close,redo,printwatches,removewatches,quit"},
    {"version", "-v,-V,-version"},
    {"help", "man,usage"},
};

constexpr std::string_view synonym_groups[] = {
    "list ls keys all",
    "show get status describe info inspect stat stats view read cat",
    "delete remove del rm drop destroy unset",
    "create add define set new register",
    "set put update configure write edit",
    "purge clear flush empty truncate",
    "pause suspend disable stop",
    "resume unpause enable continue",
    "cancel abort stop kill terminate",
    "watch follow tail monitor",
    "wait await block",
    "--recursive -r -R -recurse --recurse",
    "--count --limit -n --max --max-messages --tail",
    "--wait --block -w",
    "--file --filename --from-file -f",
    "--follow --watch -f -w",
    "--force --yes -f -y",
    "--all --all-namespaces -A",
    "--label --tag --selector -l",
    "--state --status --field-selector",
    "--from --since --after --since-time",
    "--concurrency --slots --parallel -j",
    "--dry-run --check --diff",
};

}  // namespace

std::vector<suggestion_info> built_in_suggestions() {
  std::vector<suggestion_info> all;
  for (const auto& [form, list] : words_of_other_tools) {
    const auto words = split(list, ",");
    all.push_back({std::string{form}, std::vector<std::string>(words.begin(), words.end())});
  }
  return all;
}

std::vector<std::string_view> synonyms_of(std::string_view word) {
  std::vector<std::string_view> all;
  for (const auto group : synonym_groups)
    if (const auto words = split(group, " "); std::ranges::count(words, word) > 0)
      all.insert(all.end(), words.begin(), words.end());
  return all;
}

}  // namespace troupe::cli
