package troupe

import (
	"path"
	"sort"

	"troupe.example/troupe/api"
)

// MirroredZnode is a znode in a Mirror. Do not modify Data. A change of the znode's children does
// not update Stat.
type MirroredZnode struct {
	Data []byte
	Stat api.Stat
}

// subtree has the contents of a mirror, by path.
type subtree map[string]MirroredZnode

// subtreeUpdate has the new states by path, and nil for a deleted znode.
type subtreeUpdate map[string]*MirroredZnode

// stage returns the effect of a transaction, or nil if only a new read can tell it.
func (s subtree) stage(root string, events []Event) subtreeUpdate {
	update := subtreeUpdate{}
	current := func(path string) *MirroredZnode {
		if staged, ok := update[path]; ok {
			return staged
		} else if known, ok := s[path]; ok {
			return &known
		}
		return nil
	}
	for _, event := range events {
		known := current(event.Path)
		switch event.Type {
		case "skipped":
			if known != nil { // The caller has lost access.
				return nil
			}
		case "acl_changed":
			// A stream omits the changes of a znode while the caller may not read it.
			if known == nil || event.Stat.Aversion != known.Stat.Aversion+1 {
				return nil
			}
			update[event.Path] = &MirroredZnode{known.Data, *event.Stat}
		default:
			fits := known != nil
			if event.Type == "created" {
				fits = known == nil && (event.Path == root || current(path.Dir(event.Path)) != nil)
			}
			if !fits {
				return nil
			}
			if update[event.Path] = nil; event.Stat != nil {
				update[event.Path] = &MirroredZnode{event.Data, *event.Stat}
			}
		}
	}
	return update
}

// commit returns the differences: deletions with children first, then the rest with parents first.
func (s subtree) commit(update subtreeUpdate, zxid uint64) (events []Event) {
	paths := make([]string, 0, len(update))
	for path := range update {
		paths = append(paths, path)
	}
	sort.Strings(paths)
	for i := len(paths) - 1; i >= 0; i-- {
		next := update[paths[i]]
		if old, ok := s[paths[i]]; ok && (next == nil || next.Stat.Czxid != old.Stat.Czxid) {
			delete(s, paths[i])
			events = append(events, Event{Type: "deleted", Path: paths[i], Zxid: zxid})
		}
	}
	for _, path := range paths {
		if next := update[path]; next != nil {
			if old, ok := s[path]; !ok {
				events = append(events, Event{"created", path, zxid, next.Data, api.Ptr(next.Stat)})
			} else if old.Stat.Mzxid != next.Stat.Mzxid {
				events = append(events, Event{"data_changed", path, zxid, next.Data, api.Ptr(next.Stat)})
			}
			s[path] = *next
		}
	}
	return events
}
