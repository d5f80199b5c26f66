/// A library that the plugin `needy` finds beside itself, through `$ORIGIN`.

extern "C" __attribute__((visibility("default"))) const char* neighbour_type() {
  return "variant.neighbour";
}
