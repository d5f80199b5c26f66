@0xc4b1f0a86d2e7953;
# The native protocol of clients (docs/internals/native-protocol.md). Rules of evolution: README.md.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("troupe::api");

# What a connection begins with.
interface Coordination {
  # With `diagnose`, it also answers as `Session.memberReports` does for a session with these
  # credentials. That works while the server can give no session, as without a leader.
  hello @0 (client :Text, diagnose :Bool, credentials :List(Credential))
      -> (server :ServerFacts, refused :Error, json :Data);
  openSession @1 (wish :SessionWish) -> (opening :Opening);
  # Goes on with a session in a new connection. `seen` is the newest zxid that the client was told;
  # a server that is behind it refuses with `behind`. A session that is gone, or a wrong password,
  # is `sessionExpired`: the client never gets another session instead. If a restore has lost
  # `seen`, the session expires.
  resumeSession @2 (id :UInt64, password :Data, seen :UInt64, wish :SessionWish) -> (opening :Opening);
  # Applies this server's edited deployment file (docs/operate/reload.md), for administrators. It
  # needs no session, so a server without a quorum takes it as the first call of a connection.
  reload @3 (dryRun :Bool, credentials :List(Credential)) -> (refused :Error, report :ReloadReport);
}

# The fields are those of `reload_report` in troupe/base/reload_report.hpp.
struct ReloadReport {
  outcome @0 :Outcome;
  server @1 :UInt32;
  file @2 :Text;
  dryRun @3 :Bool;
  changes @4 :List(Change);
  diagnostics @5 :Text;

  enum Outcome {
    done @0;
    invalid @1;
    unavailable @2;
  }
  struct Change {
    kind @0 :Kind;
    subject @1 :Text;
    detail @2 :Text;
  }
  enum Kind {
    added @0;
    removed @1;
    changed @2;
    restarted @3;
    needsRestart @4;
    failed @5;
  }
}

struct ServerFacts {
  leastVersion @0 :UInt16;     # of this protocol; both ends included
  newestVersion @1 :UInt16;
  product @2 :Text;            # for people
  server @3 :UInt32;           # its id
  mode @4 :ServerMode;
  zxid @5 :UInt64;             # everything up to it is applied here
  writable @6 :Bool;           # false while there is no space for writes
  limits @7 :Limits;
  mounts @8 :List(Mount);      # the recipes that this server has mounted
  waitingFor @9 :Text;         # in the mode `starting`: why the server does not serve; for people
  accessMode @10 :Access.Mode;
  featureLevel @11 :UInt8;     # The ensemble's feature level; 0 if it is unknown.
  trial @12 :Trial;            # Null unless the server follows a ZooKeeper ensemble.

  struct Trial {               # The counts begin at the server's start.
    lagMs @0 :UInt64;
    verified @1 :UInt64;       # Transactions that matched ZooKeeper's digest.
    mismatches @2 :UInt64;
    mismatchZxid @3 :UInt64;   # Of the last mismatch.
  }
}

struct Mount {
  path @0 :Text;
  component @1 :Text;          # the component's name in the deployment file
  type @2 :Text;               # the component's type, such as recipe.lock
}

enum ServerMode {
  starting @0;
  standalone @1;
  leader @2;
  follower @3;
  observer @4;
}

# What is refused beyond, with an error that names the limit.
struct Limits {
  messageBytes @0 :UInt64;     # a larger message ends the connection
  operations @1 :UInt32;       # in one submit
  dataBytes @2 :UInt64;        # of one znode
  replyBytes @3 :UInt64;       # of what one submit gives back
  sessions @4 :UInt32;         # of one connection
  streams @5 :UInt32;          # of one connection
  streamBytes @6 :UInt64;      # that a receiver has not taken; the stream waits from then on
}

struct SessionWish {
  timeoutMs @0 :UInt32;        # the server may give another one
  watcher @1 :Watcher;         # null: the session has no watches
  credentials @2 :List(Credential);
}

# A token of `troupe token create` is the scheme "token" with the token as the secret. Over HTTP it is
# `Authorization: Bearer TOKEN`. Both ports also take it as "digest" or Basic with `USER:TOKEN`.
# An unknown, expired or revoked token is refused with `authFailed` (HTTP: 401), and a client must not
# try it again. The server closes a connection whose token stops being valid.
struct Credential {
  scheme @0 :Text;             # "digest" or "token"
  secret @1 :Data;             # of digest: user:password
}

struct Opening {
  union {
    granted @0 :GrantedSession;
    refused @1 :Error;
  }
}

struct GrantedSession {
  session @0 :Session;
  id @1 :UInt64;
  password @2 :Data;           # for resumeSession
  timeoutMs @3 :UInt32;        # silent for longer, the session expires
  zxid @4 :UInt64;
  number @5 :UInt64;           # of the session in its connection
}

# A session in one connection. Dropping the capability does not close the session: it stays until
# its timeout, and can be resumed, here or at another server. Every answer has a zxid: everything up
# to it is applied at this server, and was told to the session as far as it concerns it.
interface Session {
  # Operations in order, each with its outcome. A read sees every earlier write of the session.
  submit @0 (operations :List(Operation)) -> (outcomes :Outcomes);
  # Says only that the client is there; so does every other call. With `released` the answer comes
  # when all that the client dropped before, capabilities of recipes and calls of them, is given
  # back. If that may fail because another server leads now, the connection is ended instead.
  keepAlive @1 (released :Bool) -> (zxid :UInt64);
  # Adds an identity, for everything that is submitted from then on.
  authenticate @2 (credential :Credential) -> (refused :Error, zxid :UInt64);
  identities @3 () -> (all :List(Identity), zxid :UInt64);
  # Ends the session and deletes its ephemeral nodes.
  close @4 () -> (zxid :UInt64, refused :Error);
  # What is mounted at this path, as its own interface, and as a `Recipe`; calls of it are made in
  # the name of this session. Any server takes them; recipes run at the leader's.
  recipe @5 (mount :Text) -> (recipe :Capability, refused :Error, zxid :UInt64);
  # Tells a receiver what is committed at and below a path, with its data, from a zxid on. It begins
  # behind every earlier write of the session.
  stream @6 (wish :StreamWish, receiver :StreamReceiver) -> (opening :StreamOpening);
  # Begins an online backup (docs/operate/backup.md): a snapshot file of `size` bytes with
  # everything up to
  # `zxid`, which includes every write that was acknowledged before this call.
  backup @7 () -> (refused :Error, file :BackupFile, zxid :UInt64, size :UInt64);
  # Returns the busiest clients and mounts of this server, as `GET /v1/top` does
  # (docs/operate/monitoring.md).
  top @8 () -> (refused :Error, json :Data);
  # Begins a transfer of retained history, with the permission and the limits of `backup`. `file`
  # has the bytes of the manifest's files, one after another. `timeMs` counts if it is not 0.
  history @9 (zxid :UInt64, timeMs :Int64, withSnapshot :Bool)
      -> (refused :Error, file :BackupFile, manifest :HistoryManifest);
  # Lists the quarantines that this server enforces, as `GET /v1/quarantines` does
  # (docs/extend/plugin-faults.md).
  quarantines @10 () -> (refused :Error, json :Data);
  # Ends the quarantines of one recipe on all members, as `POST /v1/quarantines/resume` does.
  # `name` is a component's name or a mount. Only for administrators.
  resumeRecipe @11 (name :Text) -> (refused :Error, json :Data);
  # Returns every member's report and their differences, as `GET /v1/members/reports` does
  # (docs/operate/health.md).
  memberReports @12 () -> (refused :Error, json :Data);
  # Returns a page of the sessions with ids above `after`, as `GET /v1/sessions` does, without the
  # watches. Only administrators get the users.
  listSessions @13 (after :UInt64) -> (refused :Error, json :Data);
  # Ends another session, as `DELETE /v1/sessions/ID` does. Only for administrators. `json` is empty.
  closeSession @14 (id :UInt64) -> (refused :Error, json :Data);
  # Counts a page of a mount's timers by handler, and deletes those of the handler `drop`. Only for
  # administrators. client::session::recipe_timers describes the JSON.
  recipeTimers @15 (mount :Text, after :Text, drop :Text) -> (refused :Error, json :Data);
  # Counts the znodes of a mount that no member serves, and with `apply` deletes a batch of them.
  # Only for administrators. client::session::purge_mount describes the JSON.
  purgeMount @16 (mount :Text, apply :Bool, force :Bool) -> (refused :Error, json :Data);
  # Returns what `top` returns for every member, as `GET /v1/members/top` does.
  topOfMembers @17 () -> (refused :Error, json :Data);
  # Returns the znodes, bytes and watches below the largest children of `path`, as `GET /v1/du/PATH`
  # does (docs/operate/monitoring.md). Only for administrators.
  du @18 (path :Data, limit :UInt32) -> (refused :Error, json :Data);
}

# The fields are those of `history_manifest` in troupe/base/history_transfer.hpp.
struct HistoryManifest {
  outcome @0 :Outcome;
  point @1 :UInt64;
  pointTimeMs @2 :Int64;
  newest @3 :UInt64;
  files @4 :List(File);
  instance @5 :UInt64;
  ensemble @6 :UInt64;

  enum Outcome {
    found @0;
    tooOld @1;
    inFuture @2;
    noSuchZxid @3;
  }
  struct File {
    path @0 :Text;
    size @1 :UInt64;
  }
}

# Dropping it ends the backup. So does a pause of 20 seconds between two calls.
interface BackupFile {
  # Returns the next bytes. Call it again after it has returned, until `size` bytes have come.
  next @0 () -> (refused :Error, chunk :Data);
}

# Whom the server tells about watches. Given by the client.
interface Watcher {
  # The return says that they were taken; a client that takes too few of them is disconnected.
  happened @0 (events :List(Event)) -> ();
  # The session is gone, or goes on in another connection; nothing more comes.
  ended @1 (cause :SessionEnd) -> ();
}

enum SessionEnd {
  client @0;
  expired @1;
  administrator @2;
  moved @3;                    # to another connection
}

struct Event {
  kind @0 :EventKind;
  path @1 :Text;
  zxid @2 :UInt64;             # of the change; 0 if that is not known
}

enum EventKind {
  unknown @0;
  created @1;
  deleted @2;
  dataChanged @3;
  childrenChanged @4;
}

# --------------------------------------------------------------------- recipes

# What every capability of a recipe is beside its own interface, those in its answers included: cast
# it to this one. The same calls, with what an answer of Cap'n Proto has no place for.
interface Recipe {
  # `method` is its ordinal, `params` and `results` are the structs of that method.
  # `repeated` says that an earlier attempt with the same request id may still arrive. Once this
  # attempt is answered, that one has no effect. Servers below feature level 9 ignore it.
  call @0 (interface :UInt64, method :UInt16, params :AnyPointer, repeated :Bool)
      -> (outcome :CallOutcome);
}

struct CallOutcome {
  zxid @0 :UInt64;             # the state that it shows, which is applied at this server
  events @1 :UInt64;           # as in `Outcomes`
  union {
    results @2 :AnyPointer;
    refused @3 :Error;         # what fails a call of the recipe's own interface, with its fields
  }
}

# --------------------------------------------------------------------- streams

struct StreamWish {
  path @0 :Text;               # need not exist
  begin :union {
    now @1 :Void;              # with what is committed from now on
    # With everything that is there, all of one zxid; `tooLarge` if that is more than `replyBytes`,
    # and then the client lists it page by page, and follows what came after the first page.
    contents @2 :Void;
    # With what was committed after this zxid, at whatever server that was seen; `overrun` if it is
    # not kept any more, or is not in the deployment's history, as after a restore.
    after @3 :UInt64;
  }
  withoutData @4 :Bool;
  reportsClosed @5 :Bool;      # A znode that an ACL closes to the client arrives as `skipped`.
}

struct StreamOpening {
  union {
    opened @0 :OpenedStream;
    refused @1 :Error;
  }
}

struct OpenedStream {
  stream @0 :Stream;
  zxid @1 :UInt64;             # everything after it is told; of `contents`: what they show
}

# Dropping it ends the stream, without a word to the receiver.
interface Stream {
}

# Whom a stream tells. Given by the client.
interface StreamReceiver {
  # The return says that they were taken. While `streamBytes` are not, the stream waits; what it has
  # to tell meanwhile is kept by the tree, as far as its window goes.
  happened @0 (told :ChangeBatch) -> ();
  # Nothing more comes.
  ended @1 (end :StreamEnd) -> ();
}

# Whole transactions, in the order of the history; or a part of the contents, parents before their
# children.
struct ChangeBatch {
  changes @0 :List(Change);    # may be empty
  # Everything at and below the path is told up to this zxid: whoever begins again, begins after it.
  # 0: the contents are not complete; go on with them or begin anew.
  through @1 :UInt64;
}

# What the client could not read then or cannot now is left out; so it does not hear of what is taken
# away from it, and hears `aclChanged` of what is opened to it, without data.
struct Change {
  kind @0 :ChangeKind;
  path @1 :Text;
  zxid @2 :UInt64;             # of the transaction; of `present` the mzxid
  timeMs @3 :Int64;            # of the transaction; of `present` the mtime
  data @4 :Data;               # of present, created and dataChanged; a null pointer is null data
  # Of that moment; null of `deleted`. That a parent's Stat changes with its children is not told.
  stat @5 :Stat;
  last @6 :Bool;               # of those that this stream tells of the transaction
}

enum ChangeKind {
  unknown @0;
  present @1;                  # a part of the contents
  created @2;
  deleted @3;
  dataChanged @4;
  aclChanged @5;
  skipped @6;                  # Only a path: the client may not list it, so its subtree is left out.
}

struct StreamEnd {
  union {
    session @0 :SessionEnd;    # the stream ends with it
    # What comes after `through` is not kept any more.
    overrun @1 :Overrun;
    failed @2 :Error;
  }
}

struct Overrun {
  through @0 :UInt64;          # told up to here
  oldest @1 :UInt64;           # a stream can begin after this zxid, or a later one
}

# ------------------------------------------------------------------ operations

struct Operation {
  union {
    create @0 :Create;
    remove @1 :VersionedPath;
    setData @2 :SetData;
    setAcl @3 :SetAcl;
    check @4 :VersionedPath;           # only in a multi
    # All or nothing, each upon what those before it did: create, remove, setData, setAcl, check, and
    # what stands behind `restoreWatches`.
    multi @5 :List(Operation);
    sync @6 :Void;                     # everything that the leader has committed is applied here
    get @7 :WatchablePath;
    exists @8 :WatchablePath;
    getAcl @9 :Text;
    children @10 :WatchablePath;       # all names, in no order
    list @11 :ListChildren;            # a page of them, in order
    countDescendants @12 :Text;        # without the node itself
    ephemerals @13 :Text;              # paths of this session's, with this prefix
    readTogether @14 :List(Operation); # get and children without watches, all at one zxid
    addWatch @15 :AddWatch;
    checkWatches @16 :WatchChoice;
    removeWatches @17 :WatchChoice;
    restoreWatches @18 :RestoreWatches;
    # Alone or in a multi.
    checkAbsent @23 :Text;             # there is no such node; else `nodeExists`
    createIfAbsent @24 :Create;        # gives the node that is there, or makes it
    createWithParents @25 :CreateWithParents;
    removeTree @26 :RemoveTree;        # with everything below
    add @27 :Add;                      # to the number that is the data
    guard @28 :Guard;                  # the holder of a lock is still the same; else `fenced`
    choose @29 :Choose;                # if, then, else
    sessions @31 :ListSessions;        # a page of those of the whole deployment
    revert @32 :Revert;                # Only alone, and only for administrators.
    access @33 :Access;                # Only alone, and only for administrators.
  }
  # Of a write: a higher number for each in its session, so that asking again, with the same
  # operation, gives the first answer instead of doing it twice. A session remembers its last 128
  # writes that changed something, or as many of them as have answers of 64 KiB together. Another
  # one with a number below the newest of them is `outcomeUnknown`. 0: nothing is remembered.
  requestId @30 :UInt64;
  # How new what a read sees must be.
  freshness :union {
    local @19 :Void;             # what this server has applied
    atLeast @20 :UInt64;         # this zxid; `behind` if the whole deployment has not reached it
    linearizable @21 :Void;      # everything that was answered before this was sent
    maxLagMs @22 :UInt32;        # everything that was answered so long before
  }
}

enum NodeKind {
  persistent @0;
  ephemeral @1;
  container @2;
  ttl @3;
}

struct Create {
  path @0 :Text;               # of a sequential node the beginning of the final path
  data @1 :Data;               # a null pointer is null data, which is not empty data
  acl @2 :List(AclEntry);      # a null pointer: everything is allowed to everybody
  kind @3 :NodeKind;
  sequential @4 :Bool;
  ttlMs @5 :Int64 = -1;
}

struct AclEntry {
  permissions @0 :Int32;       # read 1, write 2, create 4, delete 8, admin 16
  who @1 :Identity;
}

struct Identity {
  scheme @0 :Data;             # Data, not Text: identities need not be UTF-8
  id @1 :Data;
}

struct VersionedPath {
  path @0 :Text;
  version @1 :Int32 = -1;      # -1: any
}

struct SetData {
  path @0 :Text;
  data @1 :Data;               # as in Create
  version @2 :Int32 = -1;
}

struct SetAcl {
  path @0 :Text;
  acl @1 :List(AclEntry);
  version @2 :Int32 = -1;      # compared with aversion
}

struct WatchablePath {
  path @0 :Text;
  watch @1 :Bool;              # fires once
}

struct ListChildren {
  path @0 :Text;
  prefix @1 :Text;             # of the names
  after @2 :Text;              # names behind this one; empty: from the beginning
  limit @3 :UInt32;            # at most so many; 0: as many as the server gives
  stats @4 :Bool;
  data @5 :Bool;
}

struct ListSessions {
  after @0 :UInt64;            # ids behind this one; 0: from the beginning
  limit @1 :UInt32;            # at most so many; 0: as many as the server gives
}

struct AddWatch {
  path @0 :Text;
  recursive @1 :Bool;          # the whole subtree; persistent either way
}

enum WatchKind {
  any @0;
  data @1;
  children @2;
  persistent @3;
  recursive @4;
}

struct WatchChoice {
  path @0 :Text;
  kind @1 :WatchKind;
}

struct CreateWithParents {
  node @0 :Create;
  parentsAcl @1 :List(AclEntry);  # of those that are made; null: everything is allowed to everybody
}

struct RemoveTree {
  path @0 :Text;
  most @1 :UInt32;             # nodes; if there are more, `limitExceeded`, and none is deleted
}

struct Add {
  path @0 :Text;               # its data is a decimal number of 64 bits, or empty, which is 0
  amount @1 :Int64;
}

struct Guard {
  # Below a mount of recipe.lock: of the lock or semaphore, or of the holder's node. Elsewhere: of the
  # holder's node.
  path @0 :Text;
  token @1 :UInt64;            # of the grant, which is the czxid of the holder's node
}

# If every operation of `when` (check, checkAbsent, guard) passes, `then` is done, else `otherwise`.
struct Choose {
  when @0 :List(Operation);
  then @1 :List(Operation);
  otherwise @2 :List(Operation);
}

# One atomic batch of `troupe undo` (docs/operate/undo.md), which ignores ACLs. Without steps, it
# makes the leader track the subtree for this session. A batch fails with `fenced` if another
# session has changed the subtree after `since`, or if this leader has not tracked it since then.
struct Revert {
  path @0 :Text;
  since @1 :UInt64;            # zxid
  steps @2 :List(Step);
  untracked @3 :List(Text);    # Without steps: subtrees whose changes do not count.

  struct Step {
    action @0 :Action;
    node @1 :Create;           # The path, and the fields that the action writes.
    version @2 :Int32 = -1;    # The znode must have it; for setAcl it is the aversion.
    # The highest values that any znode at this path has had. What the step writes gets higher ones.
    lastVersion @3 :Int32;
    lastAversion @4 :Int32;
    # For a creation: the counters of sequential names go on above these.
    lastSequence @5 :Int32;
    parentLastSequence @6 :Int32;
  }

  enum Action {
    create @0;
    createAncestor @1;         # Creates an ancestor of `path`, unless it exists.
    setData @2;
    setAcl @3;
    remove @4;                 # Also succeeds if the znode is gone.
  }
}

# Changes or shows users, roles, grants and tokens. The fields, the actions and their answers are those
# of `access_op` in troupe/base/operation.hpp.
struct Access {
  action @0 :Action;
  user @1 :Text;
  role @2 :Text;
  identities @3 :List(Identity);
  path @4 :Text;
  permissions @5 :Int32;       # read 1, write 14, admin 16
  token @6 :Text;              # createToken: the token's SHA-256 in hexadecimal; revokeToken: its id
  lifetimeMs @7 :Int64;        # 0: the token never expires
  mode @8 :Mode;
  document @9 :Text;           # plan, apply: JSON

  enum Action {
    status @0;
    listUsers @1;
    listRoles @2;
    explain @3;
    addUser @4;
    removeUser @5;
    removeIdentities @6;
    assignRole @7;
    unassignRole @8;
    createToken @9;
    revokeToken @10;
    grant @11;
    revoke @12;
    removeRole @13;
    setMode @14;
    exportDocument @15;
    plan @16;
    apply @17;
    listQuotas @18;
  }
  enum Mode {
    off @0;
    auditOnly @1;
    on @2;
  }
}

# Sets watches again in a new connection. What changed after `seen` fires at once.
struct RestoreWatches {
  seen @0 :UInt64;             # zxid
  data @1 :List(Text);
  exists @2 :List(Text);
  children @3 :List(Text);
  persistent @4 :List(Text);
  recursive @5 :List(Text);
}

# -------------------------------------------------------------------- outcomes

struct Outcomes {
  zxid @0 :UInt64;             # the newest of all
  # So many events were sent to the session's watcher before this. Whoever shows an outcome to an
  # application must have shown these to it before.
  events @1 :UInt64;
  union {
    each @2 :List(Outcome);    # one for each operation, in order
    refused @3 :Error;         # nothing of it was done
  }
}

struct Outcome {
  zxid @0 :UInt64;             # the state that it shows
  union {
    error @1 :Error;
    done @2 :Void;
    created @3 :Created;       # create
    stat @4 :Stat;             # setData, setAcl, exists
    node @5 :Node;             # get
    acl @6 :Acl;
    children @7 :Children;
    page @8 :Page;             # list
    number @9 :Int32;          # countDescendants
    paths @10 :List(Text);     # ephemerals
    # One for each operation of a multi or readTogether. If a multi fails, nothing of it is done:
    # the operation that failed says why, those before it `rolledBack`, those behind `notTried`.
    several @11 :List(Outcome);
    sum @12 :Sum;              # add
    removed @13 :UInt32;       # removeTree: nodes
    chosen @14 :Chosen;        # choose
    sessions @15 :SessionPage;
    json @16 :Text;            # access: the answer to a query; empty after a change
  }
}

struct Created {
  path @0 :Text;               # final
  stat @1 :Stat;
  parents @2 :UInt32;          # createWithParents: how many were made
}

struct Sum {
  value @0 :Int64;
  stat @1 :Stat;
}

struct Chosen {
  then @0 :Bool;               # or `otherwise`
  each @1 :List(Outcome);      # for each operation of it
}

struct Node {
  data @0 :Data;               # a null pointer is null data
  stat @1 :Stat;
}

struct Acl {
  entries @0 :List(AclEntry);
  stat @1 :Stat;
  reportsKind @2 :Bool;        # An older server leaves this and the next two fields unset.
  kind @3 :NodeKind;
  ttlMs @4 :Int64 = -1;        # Only of a TTL znode.
}

struct Children {
  names @0 :List(Text);
  stat @1 :Stat;               # of the parent
}

struct Page {
  entries @0 :List(Entry);
  more @1 :Bool;               # go on with `after` the last entry
  stat @2 :Stat;               # of the parent
}

# Stat and data are of `Outcome.zxid` or later; what was deleted meanwhile is left out.
struct Entry {
  name @0 :Text;
  stat @1 :Stat;               # null unless asked for
  data @2 :Data;               # null unless asked for
  denied @3 :Bool;             # this client may not read it
}

struct SessionPage {
  entries @0 :List(SessionFacts);
  more @1 :Bool;               # go on with `after` the last entry
}

struct SessionFacts {
  id @0 :UInt64;
  timeoutMs @1 :UInt32;
  ephemerals @2 :UInt32;       # how many nodes end with it
  server @3 :UInt32;           # through which it wrote last; 0: none is known
  wrote @4 :UInt64;            # the zxid of that
}

struct Stat {
  czxid @0 :UInt64;
  mzxid @1 :UInt64;
  ctimeMs @2 :Int64;
  mtimeMs @3 :Int64;
  version @4 :Int32;
  cversion @5 :Int32;
  aversion @6 :Int32;
  ephemeralOwner @7 :UInt64;
  dataLength @8 :Int32;
  numChildren @9 :Int32;
  pzxid @10 :UInt64;
}

# ---------------------------------------------------------------------- errors

# An error that a client does not know is to be taken as "it failed".
enum ErrorCode {
  unknown @0;
  systemError @1;
  badArguments @2;             # the message says what is wrong
  unimplemented @3;
  noNode @4;
  noAuth @5;
  badVersion @6;
  noChildrenForEphemerals @7;
  nodeExists @8;
  notEmpty @9;
  sessionExpired @10;
  sessionMoved @11;            # it goes on in another connection
  invalidAcl @12;
  authFailed @13;
  noWatcher @14;               # no such watch
  quotaExceeded @15;
  throttled @16;
  notWritable @17;             # writes are refused now; reads are served
  tooLarge @18;                # `size` bytes, over `limit`
  tooMany @19;                 # `size` of them, over `limit`
  behind @20;                  # this server has not got so far; `limit` is what it has
  rolledBack @21;              # would have been done, but for another operation of the multi
  notTried @22;                # stands behind the one that failed
  limitExceeded @23;           # of removeTree, add, a recipe, or of what a multi looks at: `limit`
  fenced @24;                  # the guard's token is not the holder's any more
  notLeader @25;               # only the leader does this
  decisionFailed @26;          # a recipe threw; the server's log says what
  overrun @27;                 # of a stream: the oldest zxid after which it can begin is `limit`
  callAgain @28;               # of a recipe that has begun anew: with the same request id
  outcomeUnknown @29;          # asked again too late: not done now, but perhaps before
  quarantined @30;             # The handler has crashed, hung or stalled. Do not retry.
  keyTaken @31;                # The key names other work, whose znode is `path`.
  incompleteResult @32;        # The stored result was cut or masked, so it cannot be read.
}

struct Error {
  code @0 :ErrorCode;
  path @1 :Text;               # which znode, if it is about one
  limit @2 :UInt64;
  size @3 :UInt64;
  message @4 :Text;            # for people; empty if the code says it all
  recipeCode @5 :Text;         # A recipe's own name for the error, such as job_full, if it has one.
}
