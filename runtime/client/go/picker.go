package troupe

// Local load balancing. It follows plugins/discovery/core/picker.hpp, key for key.

import (
	"hash/fnv"
	"math"
	"math/rand"
	"sort"

	"troupe.example/troupe/api"
)

// Strategy is the rule by which a pick chooses among the matching instances.
type Strategy = api.ServicesPickParamsStrategy

// The strategies.
const (
	Weighted    Strategy = "weighted"     // Smooth round robin, in proportion to the weights.
	Random      Strategy = "random"       // Uniform.
	RoundRobin  Strategy = "round_robin"  // Each instance in turn.
	LeastLoaded Strategy = "least_loaded" // Of two random instances, the lower load per weight.
	Hash        Strategy = "hash"         // The same instance for the same Key, unless it is overloaded.
)

// PickOptions configure Balancer.Pick. The zero value picks by weight among all available instances.
type PickOptions struct {
	Strategy Strategy
	Key      string   // For the strategy Hash, or to keep a key on one side of a canary or a zone.
	Zone     string   // Preferred, unless it is empty or overloaded.
	Tag      string   // Only instances with this tag match.
	Exclude  []string // The ids of instances that do not match.

	CanaryTag     string
	CanaryPercent int // The share of the picks for the instances with CanaryTag.
}

func (o PickOptions) validate() error {
	switch {
	case !contains([]Strategy{"", Weighted, Random, RoundRobin, LeastLoaded, Hash}, o.Strategy):
		return newError(ErrBadRequest, "the strategy %q is unknown; use Weighted, Random, RoundRobin, "+
			"LeastLoaded or Hash", o.Strategy)
	case o.Strategy == Hash && o.Key == "":
		return newError(ErrBadRequest, "the strategy Hash needs a Key")
	case o.Strategy != Hash && o.Key != "" && o.CanaryTag == "" && o.Zone == "":
		return newError(ErrBadRequest, "a Key needs the strategy Hash, a CanaryTag or a Zone")
	case o.CanaryPercent < 0 || o.CanaryPercent > 100 || o.CanaryPercent > 0 && o.CanaryTag == "":
		return newError(ErrBadRequest, "CanaryPercent must be from 0 to 100, and needs a CanaryTag")
	}
	return nil
}

type pickEntry struct {
	ListedInstance
	hash     uint64
	credit   int64 // Of smooth weighted round robin.
	lastTurn int64 // When round robin chose it last.
}

// picker never blocks, and is not safe for concurrent use.
type picker struct {
	entries pickEntries // In the order of their ids.
	turns   int64
	random  *rand.Rand // Before Go 1.20, the global source is the same in every process.
}

func newPicker(seed int64) *picker { return &picker{random: rand.New(rand.NewSource(seed))} }

// apply takes a complete list or the changes. An instance that stays available keeps its turn.
func (p *picker) apply(list api.ServicesListResult) {
	old, current := map[string]*pickEntry{}, map[string]*pickEntry{}
	for _, entry := range p.entries {
		old[entry.ID] = entry
	}
	if !list.Complete {
		current = old
	}
	for _, id := range list.Removed {
		delete(current, id)
	}
	for _, instance := range list.Instances {
		entry := old[instance.ID]
		if entry == nil || entry.State != instance.State {
			entry = &pickEntry{hash: hashText(instance.ID)}
		}
		entry.ListedInstance, current[instance.ID] = ListedInstance(instance), entry
	}
	p.entries = make(pickEntries, 0, len(current))
	for _, entry := range current {
		p.entries = append(p.entries, entry)
	}
	sort.Slice(p.entries, func(i, j int) bool { return p.entries[i].ID < p.entries[j].ID })
}

// pick returns nil if no instance matches. The options must be valid.
func (p *picker) pick(o PickOptions) *pickEntry {
	const canarySalt, zoneSalt = 1, 2
	entries := p.entries.filter(func(e *pickEntry) bool {
		return e.State == api.ServicesInstanceStateAvailable && !contains(o.Exclude, e.ID) &&
			(o.Tag == "" || contains(e.Tags, o.Tag))
	})
	if len(entries) == 0 {
		return nil
	}
	if o.CanaryTag != "" {
		isCanary := p.draw(o.Key, canarySalt)*100 < float64(o.CanaryPercent)
		entries = entries.prefer(func(e *pickEntry) bool { return contains(e.Tags, o.CanaryTag) == isCanary })
	}
	if o.Zone != "" {
		local := entries.filter(func(e *pickEntry) bool { return e.Zone == o.Zone }).totals()
		stays := p.draw(o.Key, zoneSalt)*float64(local.load) <= entries.totals().maxLoad(local.weight)
		entries = entries.prefer(func(e *pickEntry) bool { return (e.Zone == o.Zone) == stays })
	}
	switch o.Strategy {
	case Hash:
		return entries.byHash(hashText(o.Key))
	case LeastLoaded:
		return p.byLoad(entries)
	case RoundRobin:
		return p.byTurn(entries)
	case Random:
		return entries[p.random.Intn(len(entries))]
	}
	return entries.byWeight()
}

func (p *picker) draw(key string, salt uint64) float64 {
	if key == "" {
		return p.random.Float64()
	}
	return fraction(mix(hashText(key) + salt))
}

func (p *picker) byLoad(entries pickEntries) *pickEntry {
	if len(entries) == 1 {
		return entries[0]
	}
	index := p.random.Intn(len(entries))
	first, second := entries[index], entries[(index+1+p.random.Intn(len(entries)-1))%len(entries)]
	if float64(second.Load)/float64(second.Weight) < float64(first.Load)/float64(first.Weight) {
		return second
	}
	return first
}

func (p *picker) byTurn(entries pickEntries) *pickEntry {
	best := entries[p.random.Intn(len(entries))] // New clients must not all begin with one instance.
	for _, entry := range entries {
		if entry.lastTurn < best.lastTurn {
			best = entry
		}
	}
	p.turns++
	best.lastTurn = p.turns
	return best
}

type pickEntries []*pickEntry

func (entries pickEntries) byWeight() *pickEntry {
	best := entries[0]
	for _, entry := range entries {
		if entry.credit += entry.Weight; entry.credit > best.credit {
			best = entry
		}
	}
	best.credit -= entries.totals().weight
	return best
}

// byHash is weighted rendezvous hashing. At least one instance is always below its maximum load.
func (entries pickEntries) byHash(key uint64) (best *pickEntry) {
	totals, bestScore := entries.totals(), 0.0
	for _, entry := range entries {
		score := float64(entry.Weight) / -math.Log(fraction(mix(entry.hash^key)))
		if score > bestScore && float64(entry.Load) < totals.maxLoad(entry.Weight) {
			best, bestScore = entry, score
		}
	}
	return best
}

func (entries pickEntries) filter(matches func(*pickEntry) bool) pickEntries {
	kept := make(pickEntries, 0, len(entries))
	for _, entry := range entries {
		if matches(entry) {
			kept = append(kept, entry)
		}
	}
	return kept
}

// prefer is like filter, but keeps all entries if none matches.
func (entries pickEntries) prefer(matches func(*pickEntry) bool) pickEntries {
	if kept := entries.filter(matches); len(kept) > 0 {
		return kept
	}
	return entries
}

type pickTotals struct{ weight, load int64 }

func (entries pickEntries) totals() (sum pickTotals) {
	for _, entry := range entries {
		sum.weight += entry.Weight
		sum.load += entry.Load
	}
	return sum
}

// maxLoad returns the load that a part with this weight may carry: a quarter above its share.
func (t pickTotals) maxLoad(weight int64) float64 {
	return math.Ceil(1.25 * float64(t.load+1) * float64(weight) / float64(t.weight))
}

func hashText(text string) uint64 {
	hash := fnv.New64a()
	hash.Write([]byte(text))
	return mix(hash.Sum64())
}

// mix is the finalizer of SplitMix64.
func mix(bits uint64) uint64 {
	bits = (bits ^ (bits >> 30)) * 0xbf58476d1ce4e5b9
	bits = (bits ^ (bits >> 27)) * 0x94d049bb133111eb
	return bits ^ (bits >> 31)
}

// fraction returns a number strictly between 0 and 1.
func fraction(bits uint64) float64 { return (float64(bits>>12) + 0.5) / (1 << 52) }

func contains[T comparable](values []T, wanted T) bool {
	for _, value := range values {
		if value == wanted {
			return true
		}
	}
	return false
}
