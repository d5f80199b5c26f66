/// The released path of the envelope, which is part of the CAF adapter.
#pragma once

#include <troupe/adapter/messages.hpp>
