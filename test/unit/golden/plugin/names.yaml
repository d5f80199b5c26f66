troupe: 1
node: { id: 1, data_dir: ./data }
plugins:
  - goood
  - nothing
  - ./libmine.so
  - libmine.so
  - "\e[31m"
components:
  log: { type: storage.wal }
