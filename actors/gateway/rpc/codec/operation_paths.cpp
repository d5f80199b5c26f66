// Which znode an operation is about.
#include "actors/gateway/rpc/codec/operations.hpp"
#include "actors/gateway/rpc/codec/values.hpp"

namespace troupe::rpc::codec {

std::string_view path_of(api::Operation::Reader from) {
  using op = api::Operation;
  switch (from.which()) {
  case op::CREATE:
    return view_of(from.getCreate().getPath());
  case op::REMOVE:
    return view_of(from.getRemove().getPath());
  case op::SET_DATA:
    return view_of(from.getSetData().getPath());
  case op::SET_ACL:
    return view_of(from.getSetAcl().getPath());
  case op::CHECK:
    return view_of(from.getCheck().getPath());
  case op::GET:
    return view_of(from.getGet().getPath());
  case op::EXISTS:
    return view_of(from.getExists().getPath());
  case op::GET_ACL:
    return view_of(from.getGetAcl());
  case op::CHILDREN:
    return view_of(from.getChildren().getPath());
  case op::LIST:
    return view_of(from.getList().getPath());
  case op::COUNT_DESCENDANTS:
    return view_of(from.getCountDescendants());
  case op::ADD_WATCH:
    return view_of(from.getAddWatch().getPath());
  case op::CHECK_WATCHES:
    return view_of(from.getCheckWatches().getPath());
  case op::REMOVE_WATCHES:
    return view_of(from.getRemoveWatches().getPath());
  case op::CHECK_ABSENT:
    return view_of(from.getCheckAbsent());
  case op::CREATE_IF_ABSENT:
    return view_of(from.getCreateIfAbsent().getPath());
  case op::CREATE_WITH_PARENTS:
    return view_of(from.getCreateWithParents().getNode().getPath());
  case op::REMOVE_TREE:
    return view_of(from.getRemoveTree().getPath());
  case op::ADD:
    return view_of(from.getAdd().getPath());
  case op::GUARD:
    return view_of(from.getGuard().getPath());
  case op::REVERT:
    return view_of(from.getRevert().getPath());
  default:
    return {};
  }
}

}  // namespace troupe::rpc::codec
