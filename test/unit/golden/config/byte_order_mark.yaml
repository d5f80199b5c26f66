trope: 1
