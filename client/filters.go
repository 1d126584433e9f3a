package client

import (
	"hash/crc32"
	"hash/maphash"
	"sync"
	"sync/atomic"
)

const idFilterWords = 1024

// idFilter is a set of reservation ids in constant space. It has false positives, but no false negatives.
type idFilter struct {
	words atomic.Pointer[[idFilterWords]atomic.Uint64] // nil while it is empty
}

func bitOf(id string) (word uint32, mask uint64) {
	hash := crc32.ChecksumIEEE([]byte(id))
	return hash / 64 % idFilterWords, 1 << (hash % 64)
}

func (f *idFilter) add(id string) {
	if f.words.Load() == nil {
		f.words.CompareAndSwap(nil, new([idFilterWords]atomic.Uint64))
	}
	word, mask := bitOf(id)
	f.words.Load()[word].Or(mask)
}

func (f *idFilter) mayContain(id string) bool {
	words := f.words.Load()
	if words == nil {
		return false
	}
	word, mask := bitOf(id)
	return words[word].Load()&mask != 0
}

// A generation of a [refusedFilter] takes 1 MiB. Two full ones mistake about 1% of other requests for their own.
const (
	generationWords    = 1 << 17
	generationRequests = 4 * generationWords
)

// refusedFilter is a Bloom filter of the requests that got a local SOLD_OUT, at least the last generationRequests.
// It only chooses between the retry check and the script, so a mistake makes no answer false.
//
// It forgets by count and not by age, because a repeat may visit every other gateway before it comes back.
type refusedFilter struct {
	allocate   sync.Once
	added      atomic.Uint64
	young, old atomic.Pointer[generation]
}

type generation [generationWords]atomic.Uint64

var refusedSeed = maphash.MakeSeed()

// bitsOf chooses four bits of one word.
func bitsOf(r *Request) (word, mask uint64) {
	hash := maphash.Comparable(refusedSeed, [...]string{r.ActivityID, r.SKUID, r.RequestID})
	for range 4 {
		mask |= 1 << (hash % 64)
		hash /= 64
	}

	return hash % generationWords, mask
}

func (f *refusedFilter) add(r *Request) {
	f.allocate.Do(func() { f.young.Store(new(generation)) })

	word, mask := bitsOf(r)
	f.young.Load()[word].Or(mask)

	if f.added.Add(1)%generationRequests == 0 {
		f.old.Store(f.young.Load())
		f.young.Store(new(generation))
	}
}

func (f *refusedFilter) mayContain(r *Request) bool {
	word, mask := bitsOf(r)
	has := func(g *generation) bool { return g != nil && g[word].Load()&mask == mask }

	return has(f.young.Load()) || has(f.old.Load())
}
