troupe: one
