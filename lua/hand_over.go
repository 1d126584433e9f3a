package lua

import "slices"

var handOver = load("hand_over")

// HandOver makes one call of hand_over.lua out of the calls that add puts into the batch. The first of them frees
// units, and the others, all of the same scope, take them. Each has its own result as usual.
//
// The result reports whether the first call was run. It is not if no taker lacks a unit, and its own result is
// then [ErrNotRun].
func (b *Batch) HandOver(add func()) *Result[bool] {
	before := len(b.calls)
	add()
	parts := slices.Clone(b.calls[before:])
	b.calls = b.calls[:before]
	var keys []string
	var argv []any
	for _, c := range parts {
		own := c.args[3+len(c.keys):]
		keys = append(keys, c.keys...)
		argv = append(append(argv, c.script.name, len(c.keys), len(own)), own...)
	}
	result := enqueue(b, handOver, parts[0].scope, keys, argv, len(parts), func(v *values) bool {
		freed := false
		for i, reply := range v.all {
			if values, _ := reply.([]any); len(values) > 0 {
				parts[i].finish(reply, nil)
				freed = freed || i == 0
			}
		}
		return freed
	})
	whole := b.calls[before]
	settle := whole.settle
	whole.settle = func(reply any, err error) {
		if settle(reply, err); result.err != nil {
			for _, c := range parts {
				c.finish(nil, result.err)
			}
		}
	}
	return result
}
