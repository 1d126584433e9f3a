package rebuild

// SetConsumers replaces the source of the backlog.
func (b *Rebuilder) SetConsumers(c Consumers) { b.consumers = c }
