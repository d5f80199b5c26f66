troupe: 2
node: { anything: else }
