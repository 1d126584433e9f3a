package timeline

import "github.com/seckill/reconciler/internal/texts"

// After is how long the SKU took to sell out, in the words of the events.
func (s SoldOut) After() texts.Text { return elapsed(s.Opened, s.At) }
